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
	record  telemetry.Record
	ends    [9]int // end of each of clientTexts in text
	text    []byte
	charges []Charge
	tries   []Try

	serviceReason string
	unknownTier   string
	queued        time.Duration
	decision      Decision
}

// NewMemory returns an empty memory.
func NewMemory() *Memory { return new(Memory) }

// clientTexts returns the fields of a record that may point into the request's buffers.
func clientTexts(r *telemetry.Record) [9]*string {
	return [...]*string{&r.RequestID, &r.ServiceID, &r.Method, &r.Host, &r.Path, &r.UserAgent, &r.Tenant, &r.Subject, &r.Error}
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
	s.charges = append(s.charges[:0], j.Charges...)
	s.tries = append(s.tries[:0], j.Tries...)
	s.serviceReason, s.unknownTier, s.queued = j.ServiceReason, j.UnknownTier, j.Queued
	s.decision = j.Decision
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
		sh := &m.shards[i]
		sh.mu.Lock()
		for _, s := range sh.requests {
			if s == nil || !s.has(id) || ok && s.record.Time.Before(r.Time) {
				continue
			}
			r, j, ok = s.read()
		}
		sh.mu.Unlock()
	}
	return r, j, ok
}

// Each calls f with every stored request, in no order. f may keep the record.
func (m *Memory) Each(f func(*telemetry.Record)) {
	for i := range m.shards {
		sh := &m.shards[i]
		records := make([]*telemetry.Record, 0, slots)
		sh.mu.Lock()
		for _, s := range sh.requests {
			if s != nil {
				r, _, _ := s.read()
				records = append(records, r)
			}
		}
		sh.mu.Unlock() // unlock before f, which may take long
		for _, r := range records {
			f(r)
		}
	}
}

// has reports whether the slot's request has this id.
func (s *slot) has(id string) bool {
	return id != "" && (string(s.text[:s.ends[0]]) == id || string(s.text[s.ends[0]:s.ends[1]]) == id)
}

// read returns copies of the slot's content.
func (s *slot) read() (*telemetry.Record, *Request, bool) {
	r := s.record
	begin := 0
	for i, field := range clientTexts(&r) {
		*field = string(s.text[begin:s.ends[i]])
		begin = s.ends[i]
	}
	return &r, &Request{
		Charges: slices.Clone(s.charges), Tries: slices.Clone(s.tries),
		ServiceReason: s.serviceReason, UnknownTier: s.unknownTier, Queued: s.queued, Decision: s.decision,
	}, true
}
