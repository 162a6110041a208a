package serving

import (
	"io"
	"sync/atomic"
)

// Slot holds what a handler keeps for as long as a client's connection lasts. The zero value is empty. It is safe
// for concurrent use.
type Slot struct {
	value atomic.Value

	// HadHealthCheck is set by the handler that serves the connection's first health check.
	HadHealthCheck atomic.Bool
}

// Get returns what the slot holds, or nil.
func (s *Slot) Get() any { return s.value.Load() }

// Fill puts c into the slot, unless another request has filled it. It returns what the slot holds then.
func (s *Slot) Fill(c io.Closer) any {
	s.value.CompareAndSwap(nil, c)
	return s.Get()
}

// Close closes what the slot holds. The server calls it after the last handler of the connection has returned.
func (s *Slot) Close() {
	if c, ok := s.Get().(io.Closer); ok {
		_ = c.Close() // an error concerns nobody any more
	}
}
