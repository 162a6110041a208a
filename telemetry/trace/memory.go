package trace

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry"
)

// Memory holds 4,096 requests in about 6 MiB.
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
	next     int          // guarded by mu
	requests [slots]*slot // guarded by mu; allocated as needed
	_        [64]byte     // keeps the next shard's lock on another cache line
}

// slot is one request. The client's texts are stored one after another in text.
type slot struct {
	record telemetry.Record
	ends   [9]int // end of each of clientTexts in text
	text   []byte
	trace  Request // without what only spans need
}

// NewMemory returns an empty memory.
func NewMemory() *Memory { return new(Memory) }

// clientTexts returns the fields of a record that may point into the request's buffers.
func clientTexts(r *telemetry.Record) [9]*string {
	return [...]*string{
		&r.RequestID, &r.ServiceID, &r.Method, &r.Host, &r.Path, &r.UserAgent, &r.Tenant, &r.Subject, &r.Error,
	}
}

// Add stores a request that has ended, unless it is unremarkable and there are too many. It keeps no
// reference to r and j. It allocates only until the memory is full, and for findings of the firewall.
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
	s := sh.requests[sh.next]
	if s == nil {
		s = new(slot)
		sh.requests[sh.next] = s
	}
	sh.next = (sh.next + 1) % slots
	s.record, s.text = *r, s.text[:0]
	s.record.WAF, s.record.WAFResponse = cloneWAF(r.WAF), cloneWAF(r.WAFResponse)
	for i, field := range clientTexts(&s.record) {
		text := *field
		s.text = append(s.text, text[:min(len(text), 2<<10)]...)
		s.ends[i], *field = len(s.text), ""
	}
	s.trace = Request{
		Charges: append(s.trace.Charges[:0], j.Charges...), Tries: append(s.trace.Tries[:0], j.Tries...),
		ServiceReason: j.ServiceReason, UnknownTier: j.UnknownTier, Queued: j.Queued, Decision: j.Decision,
	}
	if oldest := sh.requests[sh.next]; oldest != nil {
		sh.nextFree.Store(oldest.record.Time.Add(minRetention).UnixNano())
	}
}

// unremarkable reports whether a request succeeded at the first try and the firewall found nothing.
func unremarkable(r *telemetry.Record, j *Request) bool {
	return r.Status < 400 && r.Error == "" && r.WAF == nil && r.WAFResponse == nil && len(j.Tries) < 2
}

// cloneWAF copies the firewall's findings, which refer to texts of the request.
func cloneWAF(w *telemetry.WAFRecord) *telemetry.WAFRecord {
	if w == nil {
		return nil
	}
	c := *w
	c.Rules, c.Parts, c.MaskedMatches = slices.Clone(w.Rules), slices.Clone(w.Parts), slices.Clone(w.MaskedMatches)
	for _, texts := range [][]string{c.Parts, c.MaskedMatches} {
		for i := range texts {
			texts[i] = strings.Clone(texts[i])
		}
	}
	return &c
}

// Find returns the newest request with this id, the gateway's or the service's.
func (m *Memory) Find(id string) (r *telemetry.Record, j *Request, ok bool) {
	for i := range m.shards {
		for _, s := range m.shards[i].copies(func(s *slot) bool { return s.has(id) }) {
			if !ok || !s.record.Time.Before(r.Time) {
				r, j, ok = &s.record, &s.trace, true
			}
		}
	}
	return r, j, ok
}

// Each calls f with every stored request, in no order. f may keep the record.
func (m *Memory) Each(f func(*telemetry.Record)) {
	for i := range m.shards {
		for _, s := range m.shards[i].copies(func(*slot) bool { return true }) {
			f(&s.record)
		}
	}
}

// copies returns copies of the wanted requests, with the client's texts in their records.
func (s *shard) copies(wanted func(*slot) bool) (list []*slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.requests {
		if one == nil || !wanted(one) {
			continue
		}
		c, begin := &slot{record: one.record, trace: one.trace}, 0
		c.trace.Charges, c.trace.Tries = slices.Clone(c.trace.Charges), slices.Clone(c.trace.Tries)
		for i, field := range clientTexts(&c.record) {
			*field, begin = string(one.text[begin:one.ends[i]]), one.ends[i]
		}
		list = append(list, c)
	}
	return list
}

// has reports whether the slot's request has this id.
func (s *slot) has(id string) bool {
	return id != "" && (string(s.text[:s.ends[0]]) == id || string(s.text[s.ends[0]:s.ends[1]]) == id)
}
