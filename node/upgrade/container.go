package upgrade

import (
	"os"
	"slices"
	"strings"
)

// initialPIDNamespace is the first PID namespace of the kernel (PROC_PID_INIT_INO in
// include/linux/proc_ns.h).
const initialPIDNamespace = "pid:[4026531836]"

// containerEnds reports whether the container ends when this process ends. That is the case when this is
// process 1, a child of a process outside the container, or a child of an init such as tini or a shell,
// which ends with its child. Call it when the process starts, because process 1 is later also the parent of
// orphans.
func containerEnds() bool {
	switch parent := os.Getppid(); {
	case parent == 0:
		return true
	case parent != 1:
		return false
	}
	if space, err := os.Readlink("/proc/self/ns/pid"); err != nil || space == initialPIDNamespace {
		return false
	}
	// If the file cannot be read, this is not a container: a systemd unit may hide process 1 (ProtectProc=).
	first, err := os.ReadFile("/proc/1/comm")
	// These run a whole system, in LXC and WSL for example, and continue when a child ends.
	return err == nil && !slices.Contains([]string{"systemd", "init"}, strings.TrimSpace(string(first)))
}
