//go:build !linux

package filewatch

// Watcher watches nothing on this system.
type Watcher struct{}

// Open returns ErrUnsupported.
func Open(Paths) (*Watcher, error) { return nil, ErrUnsupported }

// Replace does nothing.
func (*Watcher) Replace(Paths) {}

// Saved returns nil, a channel that never delivers.
func (*Watcher) Saved() <-chan struct{} { return nil }

// State always returns the zero State.
func (*Watcher) State() State { return State{} }

// Close does nothing.
func (*Watcher) Close() error { return nil }
