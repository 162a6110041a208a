package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"sluice/internal/testkit/long"
)

// outputDir has the output of failed suites, beside that of .ci/run. make clean removes it.
const outputDir = "bin/test-output"

// playAndKeep plays the suite, and copies its output to a file, which stays if the suite fails or is interrupted. The
// error of a failed suite names the file. Each run has its own, so that repeating a seed does not overwrite a failure.
func (s suite) playAndKeep(terminal io.Writer, seed uint64) error {
	if err := os.MkdirAll(outputDir, 0o755); err != nil {
		return fmt.Errorf("keep the output: %w", err)
	}
	file, err := os.CreateTemp(outputDir, fmt.Sprintf("long-%s-%d-*.txt", s.name, seed))
	if err != nil {
		return fmt.Errorf("keep the output: %w", err)
	}
	out := io.MultiWriter(file, terminal)
	fmt.Fprintf(out, "\n=== %s\n", s.command(seed))
	if err := errors.Join(s.play(out, seed), file.Close()); err != nil {
		return fmt.Errorf("%w\nthe output is in %s", err, file.Name())
	}
	return os.Remove(file.Name())
}

// play makes what the suite needs, and then runs each step alone, also after one has failed.
func (s suite) play(out io.Writer, seed uint64) error {
	if len(s.needs) > 0 {
		if err := run(out, nil, "make", s.needs...); err != nil {
			return fmt.Errorf("make %v: %w", s.needs, err)
		}
	}
	switch s.name {
	case "fuzz":
		return fuzz(out, seed, s.length())
	case "shuffle":
		return run(out, nil, "go", "test", "-vet=off", "-p=4", "-timeout=30m", fmt.Sprint("-shuffle=", seed), "./...")
	}
	option := fmt.Sprintf("%s=seed=%d,minutes=%.0f", long.Env, seed, s.length().Minutes())
	// A test that hangs prints its goroutines before the workflow ends the job.
	timeout := 2*s.length() + 25*time.Minute
	var errs []error
	for _, step := range s.steps {
		args := []string{"test", "-C", step.dir, "-v", "-vet=off", "-parallel=3", "-timeout=" + timeout.String(),
			"-run=" + step.run, "-skip=" + step.skip}
		if err := run(out, append([]string{option}, step.env...), "go", args...); err != nil {
			errs = append(errs, fmt.Errorf("the tests in %s: %w", step.dir, err))
		}
	}
	return errors.Join(errs...)
}

// run runs a program with further variables, in whose values $PWD stands for the root of the checkout.
func run(out io.Writer, env []string, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.WaitDelay = time.Minute // a process that a test has left behind may keep the output's pipe open for good
	cmd.Env = os.Environ()
	for _, variable := range env {
		cmd.Env = append(cmd.Env, os.ExpandEnv(variable))
	}
	return cmd.Run()
}
