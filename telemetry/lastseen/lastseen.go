// Package lastseen records which tenants have sent requests to this node: the time of the last request, the
// tier in the tenant's token, and the number of requests that a limit refused. With it, operators find
// tenants for which there are no policies yet.
//
//	end of a request ──► Note ──► Part, a 256th of the tenants at a time
//	                               Encode ──► Restore in the next process
//
// # Invariants
//
//  1. Note takes no lock and allocates nothing for a known tenant. It writes only what has changed, and times
//     to the second.
//  2. Memory is bounded by [MaxTenants]. When there are more, tenants that have been idle for a day are
//     removed. While there are none, new tenants are not recorded.
//
// # Concurrency
//
// Everything is safe for concurrent use. A map is never changed, but replaced under one lock by a copy with
// one more tenant.
package lastseen

import (
	"encoding/json"
	"hash/maphash"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/must"
)

// Parts is the number of parts into which the tenants are divided.
const Parts = 256

// MaxTenants is the maximum number of recorded tenants.
const MaxTenants = 250_000

// idleTime is how long a tenant must have been idle before it may be removed.
const idleTime = 24 * time.Hour

// Tenants holds the tenants that have sent requests. The zero value is empty.
type Tenants struct {
	parts [Parts]atomic.Pointer[map[string]*tenant]

	mu    sync.Mutex // locked while a part is replaced
	count int        // guarded by mu
	swept int64      // guarded by mu; when idle tenants were last removed, in Unix seconds
}

// Tenant is one tenant that has sent requests.
type Tenant struct {
	Name    string `json:"n"`
	LastSec int64  `json:"l"`           // time of its last request, in Unix seconds
	Tier    string `json:"t,omitempty"` // tier in its last token that had one; "": none had
	Limited int64  `json:"r,omitempty"` // number of requests in the last hour that were refused with 429
}

type tenant struct {
	last    atomic.Int64
	tier    atomic.Pointer[string]
	limited atomic.Pointer[counts] // nil: no request has been refused
}

// counts has the refused requests of the last hour in steps of five minutes. The upper half of each value is
// the number of the step, the lower half the count.
type counts [13]atomic.Uint64

const step = int64(5 * time.Minute / time.Second)

func (c *counts) add(now int64, n uint64) {
	at := uint64(uint32(now/step)) << 32
	slot := &c[(now/step)%int64(len(c))]
	for {
		was := slot.Load()
		next := was + n
		if was&^0xffffffff != at {
			next = at + n
		}
		if slot.CompareAndSwap(was, next) {
			return
		}
	}
}

func (c *counts) lastHour(now int64) (n int64) {
	for i := range c {
		v := c[i].Load()
		if age := uint32(now/step) - uint32(v>>32); age < uint32(len(c)-1) {
			n += int64(v & 0xffffffff)
		}
	}
	return n
}

var seed = maphash.MakeSeed()

// load returns the tenants of part i.
func (t *Tenants) load(i int) map[string]*tenant {
	if m := t.parts[i].Load(); m != nil {
		return *m
	}
	return nil
}

// Note records a request of the tenant at this time. tier is the tier in its token. An empty tier leaves the
// last one unchanged, since API keys have none.
func (t *Tenants) Note(name, tier string, at time.Time, limited bool) {
	now := at.Unix()
	known := t.find(name, now)
	if known == nil {
		return
	}
	if known.last.Load() < now {
		known.last.Store(now)
	}
	if tier != "" {
		if was := known.tier.Load(); was == nil || *was != tier {
			own := tier // so that only this copy escapes to the heap
			known.tier.Store(&own)
		}
	}
	if limited {
		known.refused().add(now, 1)
	}
}

// Has reports whether the tenant is recorded.
func (t *Tenants) Has(name string) bool { return t.load(partOf(name))[name] != nil }

func partOf(name string) int { return int(maphash.String(seed, name) % Parts) }

func (t *tenant) refused() *counts {
	if c := t.limited.Load(); c != nil {
		return c
	}
	t.limited.CompareAndSwap(nil, new(counts))
	return t.limited.Load()
}

// find returns the tenant and creates it if necessary. It returns nil when there is no room.
func (t *Tenants) find(name string, now int64) *tenant {
	i := partOf(name)
	if known := t.load(i)[name]; known != nil {
		return known
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.load(i)[name]; known != nil {
		return known
	}
	if t.count >= MaxTenants && !t.makeRoomLocked(now) {
		return nil
	}
	next := maps.Clone(t.load(i))
	if next == nil {
		next = map[string]*tenant{}
	}
	added := new(tenant)
	next[name] = added
	t.parts[i].Store(&next)
	t.count++
	return added
}

// makeRoomLocked removes idle tenants, at most once a minute, and reports whether there is room.
func (t *Tenants) makeRoomLocked(now int64) bool {
	if now-t.swept < 60 {
		return false
	}
	t.swept = now
	for i := range t.parts {
		next := maps.Clone(t.load(i))
		maps.DeleteFunc(next, func(_ string, one *tenant) bool {
			return now-one.last.Load() > int64(idleTime/time.Second)
		})
		t.count -= len(t.load(i)) - len(next)
		t.parts[i].Store(&next)
	}
	return t.count < MaxTenants
}

// Part returns the tenants of part i, from 0 to Parts-1, in no order.
func (t *Tenants) Part(i int, now time.Time) (list []Tenant) {
	for name, one := range t.load(i) {
		s := Tenant{Name: name, LastSec: one.last.Load()}
		if tier := one.tier.Load(); tier != nil {
			s.Tier = *tier
		}
		if c := one.limited.Load(); c != nil {
			s.Limited = c.lastHour(now.Unix())
		}
		list = append(list, s)
	}
	return list
}

// Encode returns all tenants, for [Tenants.Restore] in the process that replaces this one.
func (t *Tenants) Encode() []byte {
	all := []Tenant{}
	for i := range Parts {
		all = append(all, t.Part(i, time.Now())...)
	}
	return must.JSON(all)
}

// Restore adds the encoded tenants of the previous process. Requests that were refused in the last hour count
// as refused now.
func (t *Tenants) Restore(text []byte) error {
	var all []Tenant
	if err := json.Unmarshal(text, &all); err != nil {
		return err
	}
	for _, s := range all {
		at := time.Unix(s.LastSec, 0)
		t.Note(s.Name, s.Tier, at, false)
		if known := t.find(s.Name, s.LastSec); known != nil && s.Limited > 0 {
			known.refused().add(time.Now().Unix(), uint64(s.Limited))
		}
	}
	return nil
}
