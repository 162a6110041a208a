package redact

import "sync/atomic"

// Source has the redactor in force. Its users ask for each line, so that a reload reaches them. Current never blocks.
type Source interface {
	Current() *Redactor
}

// None is the source of a nil Redactor.
var None Source = (*Redactor)(nil)

// Current makes a Redactor a [Source] that never changes.
func (r *Redactor) Current() *Redactor { return r }

// Switch is a [Source] whose redactor can be replaced at any time. Call Use before anything else.
type Switch struct {
	current atomic.Pointer[Redactor]
}

// Use puts r in force.
func (s *Switch) Use(r *Redactor) { s.current.Store(r) }

// Current implements [Source].
func (s *Switch) Current() *Redactor { return s.current.Load() }
