// Package step runs the steps of a change: of a start, a reload, an upgrade, or of the policies. A bug that valid data
// triggers in one of them must reject that change, because all nodes get the same data, also after a restart.
package step

import (
	"fmt"
	"log/slog"
	"runtime/debug"
)

// Fault is set only by tests, which make each step fail in turn. An error takes the place of the step with that name.
var Fault func(name string) error

// Run calls f, and returns its panic as an error. f must release its locks and resources with defer. Only the log has
// the panic's value, which may quote what viewers of the error must not read.
func Run(name string, f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			stack := string(debug.Stack())
			slog.Error("a change has met a bug; please report it", "step", name, "panic", cause, "stack", stack)
			err = fmt.Errorf("a bug of sluice has stopped the step %q; the log has the details", name)
		}
	}()
	if Fault != nil {
		if err := Fault(name); err != nil {
			return err
		}
	}
	return f()
}

// Do is [Run] for a step that only a bug can stop.
func Do(name string, f func()) error {
	return Run(name, func() error { f(); return nil })
}
