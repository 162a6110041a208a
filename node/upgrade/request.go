package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
)

// successorFilesTimeout is how long after the end of a process its successor may take to write its files.
// The successor writes them shortly after the takeover, and a process without open requests ends at once.
const successorFilesTimeout = 3 * time.Second

// pollInterval is how often a command reads the files of the gateway while it waits.
const pollInterval = 20 * time.Millisecond

// Request makes the gateway with the process id pid upgrade itself, and waits for the result. It writes the progress
// to w.
func Request(ctx context.Context, w io.Writer, doc *conf.Document, pid int) (*Attempt, error) {
	file := historyFile(doc.Node.DataDir)
	before, err := readHistory(file)
	if err != nil {
		return nil, fmt.Errorf("read the record of upgrades: %w", err)
	}
	// Another upgrade may have ended the process since its id was read. The loop then finds its successor.
	if err := signalGateway(pid, syscall.SIGHUP); err != nil && !errors.Is(err, syscall.ESRCH) {
		return nil, err
	}
	reported := ""
	var ended time.Time // when pid was first found to have ended; zero: it runs
	for ticket := 0; ; {
		now, err := readHistory(file)
		if err != nil {
			return nil, fmt.Errorf("read the record of upgrades: %w", err)
		}
		if ticket == 0 && now.Requested > before.Requested {
			ticket = now.Requested // this request, or one that arrived at the same moment
		}
		if ticket > 0 {
			if a, done := now.attemptFor(ticket); done {
				return &a, a.report(w)
			}
			if now.Queued != "" && now.Queued != reported {
				reported = now.Queued
				fmt.Fprintf(w, "queued: %s\n", reported)
			}
		}
		if wait.Sleep(ctx, pollInterval) != nil {
			return nil, errors.New("no result yet; it will be in " + file + " and in the gateway's log")
		}
		switch {
		case syscall.Kill(pid, 0) == nil:
			ended = time.Time{}
		case ended.IsZero():
			ended = time.Now()
		case time.Since(ended) > successorFilesTimeout:
			other, err := RunningPID(doc)
			if err != nil || other == pid {
				return nil, fmt.Errorf("process %d has ended, and no other serves; its log says why", pid)
			}
			pid, ended = other, time.Time{}
			if ticket == 0 { // the signal reached the old process too late, and the new one does not know about it
				if err := signalGateway(pid, syscall.SIGHUP); err != nil {
					return nil, err
				}
			}
		}
	}
}

// VariablesOf looks up environment variables of the process pid, which its successor inherits. Where they
// cannot be read, it uses this process's variables.
func VariablesOf(pid int) func(string) (string, bool) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	if err != nil {
		return os.LookupEnv
	}
	return func(name string) (string, bool) {
		for pair := range strings.SplitSeq(string(text), "\x00") {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value, true
			}
		}
		return "", false
	}
}

// report prints the result of an attempt, or returns it as an error.
func (a Attempt) report(w io.Writer) error {
	if !a.OK && a.Reason == reasonStopping {
		return fmt.Errorf("upgrade rejected: process %d (%s) is stopping", a.From, a.FromVersion)
	}
	if !a.OK {
		return fmt.Errorf("upgrade failed: %s\nprocess %d (%s) goes on", a.Reason, a.From, a.FromVersion)
	}
	fmt.Fprintf(w, "upgraded: process %d (%s) serves as generation %d, ready after %d ms; process %d (%s) finishes what it has\n",
		a.To, a.ToVersion, a.Generation, a.TookMS, a.From, a.FromVersion)
	return nil
}
