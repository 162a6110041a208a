package trace

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/fields"
	"sluice/telemetry"
)

// Memory holds 4,096 requests in about 2 MiB.
const (
	shards = 64
	slots  = 64
)

// minRetention is how long a request is kept before unremarkable ones may replace it.
const minRetention = 10 * time.Second

// Memory keeps the last requests. It is safe for concurrent use.
//
// An operator needs some seconds to ask about a request. When more than 400 requests per second arrive, only
// some of the successful ones are therefore kept, for at least minRetention. Others, such as refused and
// failed ones, are always kept until later requests need their slots.
//
// Each request goes to a random shard. A common counter would be written by every core. So locks are rarely
// contended, and the replaced requests are still about the oldest.
type Memory struct{ shards [shards]shard }

type shard struct {
	nextFree atomic.Int64 // from when a successful request may use the next slot, in Unix nanoseconds
	mu       sync.Mutex
	next     int      // guarded by mu
	requests []slot   // guarded by mu; grows to slots
	codec    codec    // guarded by mu
	_        [64]byte // keeps the next shard's lock on another cache line
}

// slot is one request.
type slot struct {
	time             time.Time
	traceID          telemetry.TraceID
	spanID           telemetry.SpanID
	client, peer     netip.Addr
	amount, held     float64
	waf, wafResponse *telemetry.WAFRecord
	rule             string // may be long, and is shared with the configuration
	encoded          []byte // the rest, see [codec.request]
}

// NewMemory returns an empty memory.
func NewMemory() *Memory { return new(Memory) }

// Add stores a request that has ended, unless it is unremarkable and there are too many. It keeps no
// reference to r and j. Once the memory is full, it allocates only for a request that has findings of the firewall,
// or a size that does not suit its slot.
func (m *Memory) Add(r *telemetry.Record, j *Request) {
	sh := &m.shards[rand.Uint32()%shards]
	if unremarkable(r, j) {
		// When the clock was set back, the wait may be longer than minRetention; ignore it then.
		if wait := time.Duration(sh.nextFree.Load() - r.Time.UnixNano()); wait > 0 && wait <= minRetention {
			return
		}
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.next == len(sh.requests) {
		sh.requests = append(slices.Grow(sh.requests, slots-sh.next), slot{})
	}
	s := &sh.requests[sh.next]
	sh.next = (sh.next + 1) % slots
	c := &sh.codec
	c.out = c.out[:0]
	c.request(r, j)
	if room := cap(s.encoded); room < len(c.out) || room > len(c.out)+maxText {
		s.encoded = nil // append would double a small buffer, and keep a large one
	}
	*s = slot{
		time: r.Time, traceID: r.TraceID, spanID: r.SpanID, client: r.Client, peer: r.Peer, amount: r.Amount,
		held: r.Held, waf: cloneWAF(r.WAF), wafResponse: cloneWAF(r.WAFResponse), rule: j.Decision.Rule,
		encoded: append(s.encoded[:0], c.out...),
	}
	if len(sh.requests) == slots {
		sh.nextFree.Store(sh.requests[sh.next].time.Add(minRetention).UnixNano())
	}
}

// noticeableWait is the time in a service's queue about which a customer may ask.
const noticeableWait = 100 * time.Millisecond

// unremarkable reports whether a request succeeded promptly at the first try, and the firewall found nothing.
func unremarkable(r *telemetry.Record, j *Request) bool {
	prompt := len(j.Tries) < 2 && j.Queued < noticeableWait
	return prompt && r.Status < 400 && r.Error == "" && r.WAF == nil && r.WAFResponse == nil
}

// cloneWAF copies the firewall's findings, which refer to texts of the request.
func cloneWAF(w *telemetry.WAFRecord) *telemetry.WAFRecord {
	if w == nil {
		return nil
	}
	c := *w
	c.Rules = slices.Clone(w.Rules)
	c.Parts = slices.Clone(w.Parts)
	c.MaskedMatches = slices.Clone(w.MaskedMatches)
	for _, texts := range [][]string{c.Parts, c.MaskedMatches} {
		for i := range texts {
			texts[i] = strings.Clone(texts[i])
		}
	}
	return &c
}

// Find returns the newest request with this id, the gateway's or the service's.
func (m *Memory) Find(id string) (r *telemetry.Record, j *Request, ok bool) {
	return m.FindAt(id, time.Time{})
}

// FindAt is [Memory.Find] among the requests that began in the millisecond of at, unless that is zero.
func (m *Memory) FindAt(id string, at time.Time) (r *telemetry.Record, j *Request, ok bool) {
	wanted := func(s *slot) bool { return (at.IsZero() || s.time.UnixMilli() == at.UnixMilli()) && s.has(id) }
	for i := range m.shards {
		for _, s := range m.shards[i].copies(wanted) {
			if !ok || !s.time.Before(r.Time) {
				r, j = s.decode()
				ok = true
			}
		}
	}
	return r, j, ok
}

// Each calls f with every stored request, in no order. f may keep the record.
func (m *Memory) Each(f func(*telemetry.Record)) {
	for i := range m.shards {
		for _, s := range m.shards[i].copies(func(*slot) bool { return true }) {
			r, _ := s.decode()
			f(r)
		}
	}
}

// copies returns copies of the wanted requests.
func (s *shard) copies(wanted func(*slot) bool) (list []slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.requests {
		if one := &s.requests[i]; wanted(one) {
			c := *one
			c.encoded = slices.Clone(c.encoded)
			list = append(list, c)
		}
	}
	return list
}

func (s *slot) decode() (*telemetry.Record, *Request) {
	r := &telemetry.Record{
		Time: s.time, TraceID: s.traceID, SpanID: s.spanID, Client: s.client, Peer: s.peer, Amount: s.amount,
		Held: s.held, WAF: s.waf, WAFResponse: s.wafResponse,
	}
	j := &Request{Decision: Decision{Rule: s.rule}}
	c := codec{in: fields.Of(s.encoded), decoding: true}
	c.request(r, j)
	return r, j
}

// has reports whether the slot's request has this id, as the gateway's or the service's.
func (s *slot) has(id string) bool {
	c := codec{in: fields.Of(s.encoded)}
	own, service := c.nextText(), c.nextText()
	return id != "" && (string(own) == id || string(service) == id)
}
