package cli

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"sluice/conf"
	"sluice/node/upgrade"
)

// restartHint says how the variables of the service get into force.
const restartHint = "a reload or an upgrade does not read this file: run systemctl restart sluice"

// outdatedVariables returns the names of the service's variables that the running gateway has with other values, or
// not at all. It returns none if config is not the service's file, or if this user may not know.
func outdatedVariables(config string) []string {
	if path, err := filepath.Abs(config); err != nil || path != systemConfig {
		return nil
	}
	text, err := os.ReadFile(serviceEnvironment)
	if err != nil {
		return nil
	}
	doc, _ := conf.LoadSettings(config, "node.data_dir")
	if doc == nil {
		return nil
	}
	pid, err := upgrade.RunningPID(doc)
	if err != nil {
		return nil
	}
	environ := fmt.Sprintf("/proc/%d/environ", pid)
	running, err := os.ReadFile(environ)
	if err != nil {
		return nil
	}
	return differingVariables(parseEnvironment(string(text)), running, hasReadFile(environ, upgrade.PIDFile(doc)))
}

// hasReadFile reports whether the gateway has read the service's variables itself, as one does that root has started by
// hand. They are then not in the environment with which it began.
func hasReadFile(environ, pidFile string) bool {
	process, err1 := os.Stat(environ)
	started, err2 := os.Stat(pidFile)
	file, err3 := os.Stat(serviceEnvironment)
	if err1 != nil || err2 != nil || err3 != nil {
		return false
	}
	return process.Sys().(*syscall.Stat_t).Uid == 0 && file.ModTime().Before(started.ModTime())
}

// differingVariables compares variables with the content of /proc/PID/environ.
func differingVariables(wanted map[string]string, environ []byte, absentAreSet bool) (names []string) {
	running := map[string]string{}
	for pair := range strings.SplitSeq(string(environ), "\x00") {
		name, value, _ := strings.Cut(pair, "=")
		running[name] = value
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		value, set := running[name]
		if (set && value != wanted[name]) || (!set && !absentAreSet) {
			names = append(names, name)
		}
	}
	return names
}

// withRestartWarning adds a warning of outdated variables to the problems of a configuration, and corrects the hints
// of those that ask to set one of them.
func withRestartWarning(problems conf.Problems, outdated []string) conf.Problems {
	if len(outdated) == 0 {
		return problems
	}
	for i, p := range problems {
		isAbout := func(name string) bool { return strings.Contains(p.Message, "variable "+name+" is not set") }
		if slices.ContainsFunc(outdated, isAbout) {
			problems[i].Hint = "it is in " + serviceEnvironment + ", and needs a restart of the service"
		}
	}
	return append(problems, conf.Problem{
		Position: conf.Position{File: serviceEnvironment}, Severity: conf.SeverityWarning, Hint: restartHint,
		Message: "the running gateway was started with other values of " + strings.Join(outdated, ", "),
	})
}
