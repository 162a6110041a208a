package pgtest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Freeze suspends the server and its sessions, as if its machine hung: connections stay open, and get no response. The
// test must call thaw before it ends.
func (s *Server) Freeze() (thaw func()) {
	s.t.Helper()
	server := s.cmd.Process.Pid
	if err := syscall.Kill(server, syscall.SIGSTOP); err != nil {
		s.t.Fatal(err)
	}
	// Each child leads a process group of its own. The suspended server cannot wait for one, so their ids stay theirs.
	children := childrenOf(server)
	for _, child := range children {
		_ = syscall.Kill(child, syscall.SIGSTOP) // it may have ended
	}
	return func() {
		for _, pid := range append(children, server) {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
}

func childrenOf(parent int) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		status, _ := os.ReadFile(file) // empty if the process has ended
		if strings.Contains(string(status), "\nPPid:\t"+strconv.Itoa(parent)+"\n") {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			pids = append(pids, pid)
		}
	}
	return pids
}
