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
//     removed. While there are none, new tenants are not recorded, and [Tenants.Trouble] says so.
//
// # Concurrency
//
// Everything is safe for concurrent use. A map is never changed, but replaced under one lock by a copy with
// one more tenant.
package lastseen

import (
	"cmp"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/must"
	"sluice/internal/shardmap"
)

// Parts is the number of parts into which the tenants are divided.
const Parts = shardmap.Shards

// MaxTenants is the maximum number of recorded tenants.
const MaxTenants = 250_000

// idleTime is how long a tenant must have been idle before it may be removed.
const idleTime = 24 * time.Hour

// Tenants holds the tenants that have sent requests. The zero value is empty.
type Tenants struct {
	byName atomic.Pointer[shardmap.Map[*tenant]] // nil: there are none
	most   int                                   // for tests; 0: MaxTenants

	mu    sync.Mutex // locked while byName is replaced
	swept int64      // guarded by mu; when idle tenants were last removed, in Unix seconds
	full  int64      // guarded by mu; when a tenant last found no room, likewise
}

// Tenant is one tenant that has sent requests.
type Tenant struct {
	Name    string `json:"n"`
	LastSec int64  `json:"l"`           // time of its last request, in Unix seconds
	JWTSec  int64  `json:"j,omitempty"` // time of its last request with a JWT; 0: none had one
	Tier    string `json:"t,omitempty"` // tier in its last token that had one; "": none had
	Limited int64  `json:"r,omitempty"` // number of requests in the last hour that were refused with 429
}

type tenant struct {
	last    atomic.Int64
	lastJWT atomic.Int64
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

var none shardmap.Map[*tenant]

func (t *Tenants) load() *shardmap.Map[*tenant] { return cmp.Or(t.byName.Load(), &none) }

// Names returns the names of the tenants.
func (t *Tenants) Names() shardmap.Keys { return t.load() }

// Note records a request of the tenant at this time. tier is the tier in its token. An empty tier leaves the
// last one unchanged, since API keys have none.
func (t *Tenants) Note(name, tier string, at time.Time, limited bool) {
	t.note(name, tier, at.Unix(), limited)
}

// NoteJWT is [Tenants.Note] for a request that a JWT, a login session or an authorizer has authenticated.
func (t *Tenants) NoteJWT(name, tier string, at time.Time, limited bool) {
	now := at.Unix()
	known := t.note(name, tier, now, limited)
	if known != nil && known.lastJWT.Load() < now {
		known.lastJWT.Store(now)
	}
}

// note returns the tenant, or nil when there is no room.
func (t *Tenants) note(name, tier string, now int64, limited bool) *tenant {
	known := t.find(name, now)
	if known == nil {
		return nil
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
	return known
}

// SentJWT reports whether a tenant has sent a JWT since a time.
func (t *Tenants) SentJWT(name string, since time.Time) bool {
	known, ok := t.load().Get(name)
	return ok && known.lastJWT.Load() >= since.Unix()
}

// Last returns the time of a tenant's last request, or the zero time if it is not recorded.
func (t *Tenants) Last(name string) time.Time {
	if known, ok := t.load().Get(name); ok {
		return time.Unix(known.last.Load(), 0)
	}
	return time.Time{}
}

func (t *tenant) refused() *counts {
	if c := t.limited.Load(); c != nil {
		return c
	}
	t.limited.CompareAndSwap(nil, new(counts))
	return t.limited.Load()
}

// find returns the tenant and creates it if necessary. It returns nil when there is no room.
func (t *Tenants) find(name string, now int64) *tenant {
	if known, ok := t.load().Get(name); ok {
		return known
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.load().Get(name); ok {
		return known
	}
	if !t.makeRoomLocked(now) {
		t.full = now
		return nil
	}
	added := new(tenant)
	t.byName.Store(new(t.load().With(map[string]*tenant{name: added})))
	return added
}

// makeRoomLocked reports whether there is room for a tenant. To make some, it removes idle ones at most once a minute.
func (t *Tenants) makeRoomLocked(now int64) bool {
	most := cmp.Or(t.most, MaxTenants)
	if t.load().Len() >= most && now-t.swept >= 60 {
		t.swept = now
		active := t.load().Edit()
		for name, one := range t.load().All() {
			if now-one.last.Load() > int64(idleTime/time.Second) {
				active.Delete(name)
			}
		}
		t.byName.Store(&active.Map)
	}
	return t.load().Len() < most
}

// troubleTime is how long a tenant that has found no room is reported.
const troubleTime = 10 * time.Minute

// Trouble returns an error if a tenant has lately found no room.
func (t *Tenants) Trouble(now time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(time.Unix(t.full, 0)) > troubleTime {
		return nil
	}
	return fmt.Errorf("over %d tenants have sent requests within a day; further ones are served and limited, but "+
		"get no notices about their limits, and lists do not show their last request", MaxTenants)
}

// Part returns the tenants of part i, from 0 to Parts-1, in no order.
func (t *Tenants) Part(i int, now time.Time) (list []Tenant) {
	all := t.load()
	names, _ := all.Shard(i)
	for name := range names {
		one, _ := all.Get(name)
		s := Tenant{Name: name, LastSec: one.last.Load(), JWTSec: one.lastJWT.Load()}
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
		if s.JWTSec > 0 {
			t.NoteJWT(s.Name, "", time.Unix(s.JWTSec, 0), false)
		}
		known := t.note(s.Name, s.Tier, s.LastSec, false)
		if known != nil && s.Limited > 0 {
			known.refused().add(time.Now().Unix(), uint64(s.Limited))
		}
	}
	return nil
}
