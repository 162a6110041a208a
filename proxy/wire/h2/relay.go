package h2

import (
	"time"

	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/serving"
)

// These methods let a gateway pass messages on as they came. Package httpserver has the same, and describes them.

// RequestLayout returns the order of the request's fields, with names as HTTP/1.1 spells them.
func (r *response) RequestLayout() *h1.Layout {
	r.s.Head.Layout.Respell()
	return &r.s.Head.Layout
}

// Slot returns the place for what lasts as long as the client's connection.
func (r *response) Slot() *serving.Slot { return &r.s.conn.Slot }

// ReadBefore is like Read, but returns without an error when nothing has come before the deadline.
func (b *requestBody) ReadBefore(p []byte, deadline time.Time) (int, error) {
	return b.read(p, deadline)
}

// awaitBody waits until something happens to the body, or until the deadline unless that is zero. It returns false
// when the deadline has passed. The caller holds c.mu.
func (s *stream) awaitBody(deadline time.Time) bool {
	if !deadline.IsZero() {
		left := time.Until(deadline)
		if left <= 0 {
			return false
		}
		c, id := s.conn, s.id // s may serve another request when the timer's function runs
		defer time.AfterFunc(left, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			if s := c.streams[id]; s != nil {
				s.readable.Signal()
			}
		}).Stop()
	}
	s.sendContinue()
	s.reading = true
	s.readable.Wait()
	s.reading = false
	return true
}
