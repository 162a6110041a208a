package firewall

import (
	"io"
	"sync/atomic"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/wire/envelope"
	"sluice/telemetry"
	"sluice/waf/crs"
)

// rpcInspection filters the body of a call of gRPC or Connect in block mode. It passes a message on when that is known
// to have no attack, and a body without envelopes when all of it is.
type rpcInspection struct {
	firewall *Firewall
	policy   *RequestPolicy
	request  crs.Request

	source   io.Reader
	client   memory.Client
	messages messages
	unsent   []byte             // read and not passed on
	cleared  int                // how much of unsent may pass
	err      error              // of source, or errRejectedBody
	memory   memory.Reservation // for messages and unsent

	// Read may still run in another goroutine when these are needed.
	worst     atomic.Pointer[crs.Verdict] // nil: nothing was found
	rejection atomic.Pointer[Rejection]
}

// inspectMessages has the body of a call inspected from now on, for whichever stage reads it.
func (f *Firewall) inspectMessages(p *RequestPolicy, req *Request) *rpcInspection {
	c := &rpcInspection{firewall: f, policy: p, request: req.head(), messages: newMessages(req.HTTP.Header)}
	c.memory, c.client = req.Body.Account().Reservation(), req.Body.Client()
	req.Body.FilterSource(c)
	return c
}

// SetSource implements body.Filter.
func (c *rpcInspection) SetSource(r io.Reader) { c.source = r }

// Read implements body.Filter.
func (c *rpcInspection) Read(b []byte) (int, error) {
	for c.cleared == 0 && c.err == nil && len(b) > 0 {
		var n int
		n, c.err = c.memory.Read(c.source, b, c.client)
		c.messages.add(b[:n])
		if len(c.unsent) == 0 && len(c.messages.copied) == 0 {
			return n, c.err // nothing to inspect, as with Protobuf
		}
		c.unsent = append(c.unsent, b[:n]...)
		if c.inspectReady() && c.reserve() {
			c.cleared = len(c.unsent) - len(c.messages.copied)
		} else {
			c.unsent, c.err = nil, errRejectedBody
		}
	}
	n := copy(b, c.unsent[:c.cleared])
	c.unsent = c.unsent[n:]
	c.cleared -= n
	if c.cleared > 0 {
		return n, nil
	}
	if len(c.unsent) == 0 { // the next message may come in an hour
		c.unsent, c.messages.copied = nil, nil
		c.memory.Release()
	}
	return n, c.err
}

// reserve reserves the memory of what is held, and reports whether the body may go on.
func (c *rpcInspection) reserve() bool {
	m := &c.messages
	size := int64(len(c.unsent) + len(m.copied))
	if len(m.copied) == 0 { // all is about to pass
		c.memory.Set(size)
		return true
	}
	if c.memory.Await(size, memory.Required) == nil {
		return true
	}
	v := withoutMemory()
	c.worst.Store(&v)
	if c.policy.rejects(&v) {
		c.rejection.Store(&Rejection{Reason: Overload, InStream: true, NotRPC: m.form != envelope.Messages})
		return false
	}
	if m.form != envelope.Messages || len(m.copied) >= envelope.Size { // else the size of the message is not known yet
		m.dropIncomplete()
	}
	return true
}

// inspectReady inspects what has become complete or too large, and reports whether the body may go on.
func (c *rpcInspection) inspectReady() bool {
	m, limit := &c.messages, c.policy.bodyLimit()
	for rest := m.copied[:m.complete]; len(rest) > 0; {
		n := batchSize(rest, limit)
		if !c.passes(rest[:n]) {
			return false
		}
		rest = rest[n:]
	}
	m.dropComplete()

	ended := len(m.copied) > 0 && c.err == io.EOF
	if !ended && len(m.copied) <= limit+envelope.Size {
		return true // the rest of the message is still to come
	}
	passes := c.passes(m.copied)
	if ended {
		m.copied = nil
	} else {
		m.dropIncomplete()
	}
	return passes
}

// batchSize returns the size of the first of some complete messages and of those behind it that are inspected with
// it. The size of a compressed one says nothing about its text, so it stays alone.
func batchSize(complete []byte, limit int) (n int) {
	for n < len(complete) {
		size := int(envelope.MessageSize(complete[n:]))
		compressed := (complete[0]|complete[n])&envelope.Compressed != 0
		if n > 0 && (compressed || n+size > limit) {
			break
		}
		n += size
	}
	return n
}

// passes inspects some messages, and reports whether they may be forwarded.
func (c *rpcInspection) passes(copied []byte) bool {
	began := time.Now()
	v := c.policy.runMessages(c.request, c.messages.form, copied)
	c.firewall.Metrics.Inspected(time.Since(began))
	if c.policy.rejects(&v) {
		hasEnvelopes := c.messages.form == envelope.Messages || fromWebText(c.request.Header, copied) != nil
		c.worst.Store(&v)
		rejection := c.policy.rejection(&v)
		rejection.InStream = true
		rejection.NotRPC = !hasEnvelopes
		c.rejection.Store(rejection)
		return false
	}
	if worst := c.worst.Load(); isNotable(&v) && (worst == nil || v.Score > worst.Score) {
		c.worst.Store(&v)
	}
	return true
}

// Rejection implements [Inspection].
func (c *rpcInspection) Rejection() *Rejection { return c.rejection.Load() }

// Hasten implements [Inspection]. Nothing is postponed.
func (c *rpcInspection) Hasten(Exchange) Inspection { return c }

// End implements [Inspection].
func (c *rpcInspection) End(x Exchange) PendingVerdict {
	c.memory.Release()
	v := c.worst.Load()
	switch {
	case v == nil:
	case c.Rejection() != nil:
		c.firewall.recordFindings(x, c.policy, v, telemetry.WAFBlock)
	case x.AccessRecord().WAF == nil: // otherwise the findings are those of the head again
		c.firewall.recordFindings(x, c.policy, v, telemetry.WAFDetect)
	}
	return nil
}
