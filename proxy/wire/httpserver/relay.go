package httpserver

import (
	"errors"
	"os"
	"time"

	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/serving"
)

// These methods let a gateway pass messages on as they came, which the interfaces of net/http cannot express.
// Package h2 has the same.

// RequestLayout returns the order and the spelling of the request's fields.
func (r *response) RequestLayout() *h1.Layout { return &r.x.Head.Layout }

// Slot returns the place for what lasts as long as the client's connection.
func (r *response) Slot() *serving.Slot { return &r.x.conn.Slot }

// ReadBefore is like Read, but returns without an error when nothing has come before the deadline.
func (b *requestBody) ReadBefore(p []byte, deadline time.Time) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed || b.x == nil {
		return b.read(p)
	}
	c := b.x.conn
	_ = c.Sock.SetReadDeadline(deadline) // if it cannot be set, the read fails, too
	n, err := b.read(p)
	_ = c.Sock.SetReadDeadline(time.Time{})
	if c.timedOut.Load() { // the sweeper's deadline was overwritten
		c.stopReading()
	} else if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil
	}
	return n, err
}
