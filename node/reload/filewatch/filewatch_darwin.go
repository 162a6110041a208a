package filewatch

// Watcher reports nothing on macOS, whose kqueue does not say when a writer closes a file. Callers poll.
type Watcher struct{}

// Open returns a Watcher that reports nothing.
func Open(Paths) (*Watcher, error) { return &Watcher{}, nil }

// Replace does nothing.
func (*Watcher) Replace(Paths) {}

// Close does nothing.
func (*Watcher) Close() error { return nil }

// Saved returns a channel that never delivers a value.
func (*Watcher) Saved() <-chan struct{} { return nil }

// State returns the state of files that nobody writes.
func (*Watcher) State() State { return State{} }
