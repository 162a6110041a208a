package proxy

import (
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"sluice/telemetry"
	"sluice/waf/crs"
)

// The body of a call of gRPC, gRPC-Web or Connect is a series of messages, each behind an envelope: a byte of flags
// and four bytes of length. A client may wait for an answer before any message, so nothing here waits for more than
// the end of a message that has begun.
const (
	envelope       = 5
	compressedFlag = 0x01
	knownFlags     = compressedFlag | 0x02 | 0x80 // with the end of a stream in Connect, and trailers in gRPC-Web
)

// messageSize returns the size of the message that b begins with, with its envelope.
func messageSize(b []byte) int64 { return envelope + int64(binary.BigEndian.Uint32(b[1:])) }

// isCall reports whether the media type says that the body is that of a call.
func isCall(h http.Header) bool {
	media := crs.MediaOf(single(h["Content-Type"]))
	return strings.HasPrefix(media, "application/grpc") || strings.HasPrefix(media, "application/connect+")
}

// callForm is what a body with the media type of a call has turned out to be.
type callForm uint8

const (
	formUnknown callForm = iota // too early to tell
	formMessages
	formOther // no call; a service that ignores the type reads it like any other body
)

// callFormOf returns the form of a body by its beginning. JSON in UTF-16 and UTF-32 may begin with a zero like an
// envelope. That would announce more than 2,000 bytes, so some more may be awaited to tell them apart.
func callFormOf(b []byte) callForm {
	const units = 8
	switch {
	case len(b) > 0 && b[0]&^knownFlags != 0:
		return formOther
	case len(b) < envelope:
		return formUnknown
	case b[0] != 0 || !crs.MayBeJSON(b[:4]):
		return formMessages
	case b[1] != 0: // UTF-16
		return formOther
	}
	for i := range units {
		if len(b) < 4*i+4 {
			return formUnknown
		}
		if r := binary.BigEndian.Uint32(b[4*i:]); r < '\t' || r > 0x10ffff {
			return formMessages
		}
	}
	return formOther
}

// messages follows the body of a call, and keeps what is inspected: messages that may be JSON, with their envelopes,
// or all of a body that is no call.
type messages struct {
	namesJSON bool // the media type does
	form      callForm
	kept      []byte
	whole     int   // how much of kept is complete messages
	skip      int64 // bytes to come that are not kept
}

func newMessages(h http.Header) messages {
	return messages{namesJSON: crs.KindOf(single(h["Content-Type"])) == crs.KindJSON}
}

// add takes the next bytes of the body.
func (m *messages) add(b []byte) {
	n := min(m.skip, int64(len(b)))
	m.skip -= n
	m.kept = append(m.kept, b[n:]...)
	if m.form == formUnknown {
		m.form = callFormOf(m.kept)
	}
	if m.form != formMessages {
		return
	}
	rest := m.kept[m.whole:]
	for len(rest) >= envelope {
		size := messageSize(rest)
		have := min(size, int64(len(rest)))
		if size == envelope || !m.mayBeJSON(rest[0], rest[envelope:min(have, sniffBytes)]) {
			m.skip, rest = size-have, rest[have:]
			continue
		}
		if have < size {
			break
		}
		m.whole += copy(m.kept[m.whole:], rest[:size])
		rest = rest[size:]
	}
	m.kept = m.kept[:m.whole+copy(m.kept[m.whole:], rest)]
}

// mayBeJSON reports whether a message with these flags and this beginning is inspected.
func (m *messages) mayBeJSON(flags byte, begin []byte) bool {
	return m.namesJSON || flags&compressedFlag == 0 && crs.MayBeJSON(begin)
}

// dropWhole forgets the complete messages.
func (m *messages) dropWhole() {
	if m.whole > 0 {
		m.kept, m.whole = m.kept[:copy(m.kept, m.kept[m.whole:])], 0
	}
}

// dropOpen forgets the message that has begun, or a body that is no call, and will not keep its rest.
func (m *messages) dropOpen() {
	m.skip = math.MaxInt64
	if open := m.kept[m.whole:]; m.form == formMessages {
		m.skip = messageSize(open) - int64(len(open))
	}
	m.kept = m.kept[:m.whole]
}

// runCall inspects a request with what was kept of a call. The last message may be incomplete.
func (i *inspection) runCall(r crs.Request, form callForm, kept []byte) crs.Verdict {
	limit := i.settings.Limits.Body
	if form != formMessages {
		plain := fromWebText(r.Header, kept)
		if plain == nil {
			return i.runBody(&r, kept)
		}
		kept = plain
	}
	texts := newCallTexts(r.Header, limit)
	for rest := kept; len(rest) >= envelope && texts.excess == ""; {
		size := messageSize(rest)
		have := min(size, int64(len(rest)))
		texts.add(rest[0], rest[envelope:have], have == size)
		rest = rest[have:]
	}
	r.Header = maps.Clone(r.Header)
	r.Header["Content-Type"] = []string{"application/json"}
	delete(r.Header, "Content-Encoding") // it does not apply to a body that begins with an envelope
	if texts.unreadable {
		r.Header["Content-Encoding"] = []string{"compress"} // a rule refuses it, as it does a body that hides its text
	}
	if r.Body = texts.sequence; texts.packed {
		r.Packed = len(kept)
	}
	return i.run(&r, nil, texts.excess)
}

// callInspection is the body of a call where the firewall blocks. It passes a message on when that is known to have
// no attack, and a body that is no call when all of it is.
type callInspection struct {
	g        *Gateway
	p        *inspection
	r        crs.Request
	src      io.ReadCloser
	messages messages
	unsent   []byte // read and not passed on
	free     int    // how much of unsent may pass
	err      error  // of src, or errRefusedBody

	// The reader may run in a goroutine of its own.
	worst   atomic.Pointer[crs.Verdict] // nil: nothing was found
	refusal atomic.Pointer[refusal]
}

// errRefusedBody ends a body whose rest is not forwarded.
var errRefusedBody = errors.New("the firewall refuses the body")

// inspectCall has the body of a call inspected from now on, for whichever stage reads it.
func (g *Gateway) inspectCall(req *request, p *inspection, r *crs.Request) {
	c := &callInspection{g: g, p: p, r: *r, src: req.r.Body, messages: newMessages(r.Header)}
	req.r.Body, req.buffered.call = c, c
}

// Close implements [io.Closer].
func (c *callInspection) Close() error { return c.src.Close() }

// Read implements [io.Reader].
func (c *callInspection) Read(b []byte) (int, error) {
	for c.free == 0 && c.err == nil && len(b) > 0 {
		var n int
		n, c.err = c.src.Read(b)
		if c.messages.add(b[:n]); len(c.unsent) == 0 && len(c.messages.kept) == 0 {
			return n, c.err // nothing to inspect, as with Protobuf
		}
		c.unsent = append(c.unsent, b[:n]...)
		if c.judge() {
			c.free = len(c.unsent) - len(c.messages.kept)
		} else {
			c.unsent, c.err = nil, errRefusedBody
		}
	}
	n := copy(b, c.unsent[:c.free])
	c.unsent, c.free = c.unsent[n:], c.free-n
	if c.free > 0 {
		return n, nil
	}
	return n, c.err
}

// judge inspects what has become complete or too large, and reports whether the body may go on.
func (c *callInspection) judge() bool {
	m := &c.messages
	for rest := m.kept[:m.whole]; len(rest) > 0; {
		n := batchSize(rest, c.p.settings.Limits.Body)
		if !c.passes(rest[:n]) {
			return false
		}
		rest = rest[n:]
	}
	m.dropWhole()
	switch {
	case len(m.kept) > 0 && c.err == io.EOF:
		defer func() { m.kept = nil }()
	case len(m.kept) > c.p.settings.Limits.Body+envelope:
		defer m.dropOpen()
	default:
		return true
	}
	return c.passes(m.kept)
}

// batchSize returns the size of the first of some complete messages and of those behind it that are inspected with
// it. The size of a compressed one says nothing about its text, so it stays alone.
func batchSize(whole []byte, limit int) (n int) {
	for n < len(whole) {
		size := int(messageSize(whole[n:]))
		if n > 0 && (n+size > limit || (whole[0]|whole[n])&compressedFlag != 0) {
			break
		}
		n += size
	}
	return n
}

func (c *callInspection) passes(kept []byte) bool {
	begin := time.Now()
	v := c.p.runCall(c.r, c.messages.form, kept)
	c.g.deps.Metrics.Inspected(time.Since(begin))
	refused := c.p.refuses(&v)
	if worst := c.worst.Load(); refused || isNotable(&v) && (worst == nil || v.Score > worst.Score) {
		c.worst.Store(&v)
	}
	if refused {
		ref := *refusalOf(&v)
		ref.notCall = c.messages.form != formMessages && fromWebText(c.r.Header, kept) == nil
		c.refusal.Store(&ref)
	}
	return !refused
}

// endCallInspection records what was found in the body of a call.
func (g *Gateway) endCallInspection(req *request, c *callInspection) {
	v := c.worst.Load()
	if v == nil {
		return
	}
	switch ref := c.refusal.Load(); {
	case ref != nil:
		row := ref.code
		req.record.Status, req.record.Origin = row.status, row.word // also when the answer had begun
		g.recordFindings(req, c.p, v, telemetry.WAFBlock)
	case req.record.WAF == nil: // otherwise the findings are those of the head again
		g.recordFindings(req, c.p, v, telemetry.WAFDetect)
	}
}

// bodyRefusal returns why the firewall has ended the body while it was read, or nil.
func (req *request) bodyRefusal() *refusal {
	switch b := &req.buffered; {
	case b.call != nil:
		return b.call.refusal.Load()
	case b.async != nil:
		return b.async.refusal
	}
	return nil
}
