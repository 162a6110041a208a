package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"sluice/internal/testkit/long"
)

// play makes what the suite needs, and then runs each step alone, also after one has failed.
func (s suite) play(seed uint64) error {
	if len(s.needs) > 0 {
		if err := run(nil, "make", s.needs...); err != nil {
			return fmt.Errorf("make %v: %w", s.needs, err)
		}
	}
	switch s.name {
	case "fuzz":
		return fuzz(seed, s.length())
	case "shuffle":
		return run(nil, "go", "test", "-vet=off", "-p=4", "-timeout=30m", fmt.Sprint("-shuffle=", seed), "./...")
	}
	option := fmt.Sprintf("%s=seed=%d,minutes=%.0f", long.Env, seed, s.length().Minutes())
	// A test that hangs prints its goroutines before the workflow ends the job.
	timeout := 2*s.length() + 25*time.Minute
	var errs []error
	for _, step := range s.steps {
		args := []string{"test", "-C", step.dir, "-v", "-vet=off", "-parallel=3", "-timeout=" + timeout.String(),
			"-run=" + step.run, "-skip=" + step.skip}
		if err := run(append([]string{option}, step.env...), "go", args...); err != nil {
			errs = append(errs, fmt.Errorf("the tests in %s: %w", step.dir, err))
		}
	}
	return errors.Join(errs...)
}

// run runs a program with further variables, in whose values $PWD stands for the root of the checkout.
func run(env []string, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = os.Environ()
	for _, variable := range env {
		cmd.Env = append(cmd.Env, os.ExpandEnv(variable))
	}
	return cmd.Run()
}
