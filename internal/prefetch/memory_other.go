//go:build !amd64

package prefetch

// memory does nothing on processors for which no gain was measured.
func memory(_, _ uintptr) {}
