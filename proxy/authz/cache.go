package authz

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/internal/fieldname"
	"sluice/telemetry"
)

// Bounds of a cache.
const (
	cacheSets      = 8 << 10
	cacheWays      = 4
	maxCachedBytes = 4 << 10 // bytes of the headers and the body of one result
)

// Cache has the results of one authorizer. It is safe for concurrent use and takes no lock. A key selects a set of
// slots; a new result replaces the one in its set that ends first.
type Cache struct {
	sets [cacheSets][cacheWays]atomic.Pointer[entry]
}

type entry struct {
	key    Key
	result *Result
	until  time.Time
}

// Key identifies the requests for which a result holds. It is a SHA-256, so no client can find another's.
type Key [sha256.Size]byte

// ChangingFields are fields that differ in each request, and say nothing about it.
var ChangingFields = fieldname.Patterns{
	"X-Request-Id", "Traceparent", "Tracestate", "Baggage", "Sentry-Trace", "B3", "X-B3-*", "X-Amzn-Trace-Id",
	"X-Cloud-Trace-Context", "X-Datadog-*", "Cf-Ray",
}

// MayDecideBy reports whether the authorizer's result may depend on a field of the client.
func (p *Protocol) MayDecideBy(name string) bool { return p.Sends(name) && !ChangingFields.Has(name) }

// Key returns the key for a subrequest about r with the header h. caller has the texts that identify the verified
// caller and the route.
func (p *Protocol) Key(r *Request, h http.Header, caller ...string) Key {
	b := make([]byte, 0, 4<<10)
	add := func(texts ...string) {
		b = binary.AppendUvarint(b, uint64(len(texts)))
		for _, text := range texts {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
	}
	add(caller...)
	if p.Cache.By == "caller" {
		return sha256.Sum256(b)
	}
	body := sha256.Sum256(r.Body)
	add(r.Method, r.Scheme, r.Host, r.Path, r.Query, r.Client, string(body[:]))
	names := make([]string, 0, 32)
	for name := range h {
		if !ChangingFields.Has(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		add(name)
		add(h[name]...)
	}
	return sha256.Sum256(b)
}

func (c *Cache) set(key *Key) *[cacheWays]atomic.Pointer[entry] {
	return &c.sets[binary.LittleEndian.Uint32(key[:])%cacheSets]
}

// Get returns the result that is cached for the key, or nil.
func (c *Cache) Get(key Key, now time.Time) *Result {
	set := c.set(&key)
	for i := range set {
		if e := set[i].Load(); e != nil && e.key == key && now.Before(e.until) {
			return e.result
		}
	}
	return nil
}

// Put caches a result, unless it is a failure, is large, sets a cookie or forbids it.
func (c *Cache) Put(key Key, r *Result, until time.Time) {
	if r.Verdict == telemetry.Failed || r.uncacheable || r.size() > maxCachedBytes {
		return
	}
	set := c.set(&key)
	var slot *atomic.Pointer[entry]
	var first time.Time
	for i := range set {
		e := set[i].Load()
		if e == nil || e.key == key {
			slot = &set[i]
			break
		}
		if slot == nil || e.until.Before(first) {
			slot, first = &set[i], e.until
		}
	}
	slot.Store(&entry{key, r, until})
}

// detached returns a copy whose texts are its own. Those of a response are parts of its whole header.
func (r *Result) detached() *Result {
	own := *r
	own.Copied, own.Challenges = cloneHeader(r.Copied), cloneTexts(r.Challenges)
	own.Location = strings.Clone(r.Location)
	if d := r.Denial; d != nil {
		own.Denial = &Denial{Status: d.Status, Header: cloneHeader(d.Header), Body: bytes.Clone(d.Body)}
	}
	return &own
}

func cloneHeader(h http.Header) http.Header {
	if h == nil {
		return nil
	}
	own := make(http.Header, len(h))
	for name, values := range h {
		own[strings.Clone(name)] = cloneTexts(values)
	}
	return own
}

func cloneTexts(texts []string) []string {
	own := slices.Clip(slices.Clone(texts))
	for i, text := range own {
		own[i] = strings.Clone(text)
	}
	return own
}

func (r *Result) size() (n int) {
	n = len(r.Location)
	headers := []http.Header{r.Copied, {"": r.Challenges}}
	if d := r.Denial; d != nil {
		n += len(d.Body)
		headers = append(headers, d.Header)
	}
	for _, h := range headers {
		for name, values := range h {
			for _, v := range values {
				n += len(name) + len(v)
			}
		}
	}
	return n
}
