package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
)

// Stop drains the process that serves with doc, and waits until it has ended. It writes the progress to w, and returns
// the process id.
func Stop(ctx context.Context, w io.Writer, doc *conf.Document) (int, error) {
	pid, err := RunningPID(doc)
	if err != nil {
		return 0, err
	}
	if err := signalGateway(pid, syscall.SIGTERM); err != nil {
		return 0, err
	}
	began := time.Now()
	takes := "takes no new connections"
	if delay := doc.Node.DrainDelay.Std(); delay > 0 {
		takes = fmt.Sprintf("reports that it is not ready, accepts connections for another %v,", delay)
	}
	fmt.Fprintf(w, "process %d %s and finishes what it has, at most %v\n", pid, takes, doc.Node.DrainTimeout.Std())
	for changed := false; ; {
		// The process removes the pid file when it has finished. Its pid may exist longer, until its parent
		// has waited for it.
		now, err := RunningPID(doc)
		switch {
		case err == nil && now == pid:
		case err == nil && successorPID(doc, pid) == now: // an upgrade succeeded at the same time
			pid = now
			if err := syscall.Kill(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
				return 0, fmt.Errorf("signal process %d: %w", pid, err)
			}
		case err == nil && !changed: // the upgrade is recorded shortly after the pid changes
			changed = true
		default:
			fmt.Fprintf(w, "drained: process %d has ended after %v\n", pid, time.Since(began).Round(10*time.Millisecond))
			return pid, nil
		}
		if wait.Sleep(ctx, pollInterval) != nil {
			return 0, fmt.Errorf("process %d has not ended yet and continues to drain", pid)
		}
	}
}

// successorPID returns the process that replaced pid in the last upgrade, or 0.
func successorPID(doc *conf.Document, pid int) int {
	l, err := readHistory(historyFile(doc.Node.DataDir))
	if err != nil || len(l.Attempts) == 0 {
		return 0
	}
	if last := l.Attempts[len(l.Attempts)-1]; last.OK && last.From == pid {
		return last.To
	}
	return 0
}
