package auth

import (
	"cmp"
	"crypto/subtle"
	"iter"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/netset"
	"sluice/internal/shardmap"
)

// Keyring holds the API keys. It is immutable except for the times of their last use, and safe for concurrent use. The
// zero Keyring is empty.
type Keyring struct {
	keys     shardmap.Map[*KeyEntry]
	imported int // how many of them are
	pending  bool
	unsaved  *sync.Map // of time.Time, by id; the uses that SaveUses has not passed on. Changed keyrings share it
}

// KeyEntry is a key in a keyring. Among very many keys most are idle, and an entry is a sixth of the size of a [Key].
type KeyEntry struct {
	Tenant   string
	remake   func() *Key
	key      atomic.Pointer[Key] // nil: remake has not been called
	used     atomic.Int64        // Unix seconds, to the minute
	imported bool
}

// PendingKeyring returns the keyring for the time before the keys are loaded. It verifies no key, and reports
// that the keys are not at fault.
func PendingKeyring() Keyring { return Keyring{pending: true} }

// With returns a keyring with keys added or replaced, by id. A nil key removes its id. The keyring then owns the keys.
func (r *Keyring) With(changes iter.Seq2[string, *Key]) Keyring {
	keys, imported := r.keys.Edit(), r.imported
	for id, k := range changes {
		was, _ := keys.Get(id)
		if was != nil && was.imported {
			imported--
		}
		if k == nil {
			keys.Delete(id)
			continue
		}
		e := &KeyEntry{Tenant: k.Identity.Tenant, remake: k.Remake, imported: k.isImported()}
		if k.Remake == nil {
			e.hold(k)
		}
		if was != nil {
			e.used.Store(was.used.Load())
		}
		if e.imported {
			imported++
		}
		keys.Set(id, e)
	}
	return Keyring{keys: keys.Map, imported: imported, unsaved: cmp.Or(r.unsaved, new(sync.Map))}
}

func (e *KeyEntry) hold(k *Key) {
	k.networks = netset.New(k.Networks)
	k.used = &e.used
	e.key.CompareAndSwap(nil, k)
}

// key returns the key with an id, or nil.
func (r *Keyring) key(id string) *Key {
	e, _ := r.keys.Get(id)
	if e == nil {
		return nil
	}
	if e.key.Load() == nil {
		e.hold(e.remake())
	}
	return e.key.Load()
}

// Len returns the number of keys.
func (r *Keyring) Len() int { return r.keys.Len() }

// Entries returns the keys by id.
func (r *Keyring) Entries() *shardmap.Map[*KeyEntry] { return &r.keys }

// usedEvery is the precision of the time of the last use, in seconds. It limits writes to a key that all cores
// use.
const usedEvery = 60

func (r *Keyring) touch(k *Key, now time.Time) {
	if s := now.Unix(); s-k.used.Load() >= usedEvery {
		k.used.Store(s)
		r.unsaved.Store(k.ID, time.Unix(s, 0).UTC())
	}
}

// Used returns when a key was last used in this process, to the minute, or the zero time.
func (r *Keyring) Used(id string) time.Time {
	if e, _ := r.keys.Get(id); e != nil && e.used.Load() != 0 {
		return time.Unix(e.used.Load(), 0).UTC()
	}
	return time.Time{}
}

// SaveUses calls save with the last use of each key that was used since save last succeeded.
func (r *Keyring) SaveUses(save func(used map[string]time.Time) error) {
	if r.unsaved == nil {
		return
	}
	used := map[string]time.Time{}
	for id, at := range r.unsaved.Range {
		used[id.(string)] = at.(time.Time)
	}
	if save(used) != nil {
		return
	}
	for id, at := range used {
		r.unsaved.CompareAndDelete(id, at)
	}
}

// noKey is compared with when an id is unknown, so that the check takes as long as for a known one.
var noKey = new(Key)

// Verify returns the key with this text if it may be used from this address now, and records its use. Errors
// are *Error.
func (r *Keyring) Verify(prefix, text string, from netip.Addr, now time.Time) (*Key, error) {
	k, err := r.Check(prefix, text, from, now)
	if err == nil {
		r.touch(k, now)
	}
	return k, err
}

// Check is like Verify but records no use. It is for open streams, whose key was verified before.
func (r *Keyring) Check(prefix, text string, from netip.Addr, now time.Time) (*Key, error) {
	id := ParseKey(prefix, text)
	if id == "" && !r.HasImported() {
		return nil, invalidToken(ReasonMalformed, "The API key is mistyped", nil)
	}
	if r.pending {
		return nil, &Error{
			Code:        CodeUnavailable,
			Description: "API keys cannot be verified yet; try again",
			Reason:      ReasonKeysUnavailable,
		}
	}
	k := r.key(id)
	given := HashKey(text)
	if k == nil && r.imported > 0 {
		k, given = r.findImported(text)
	}
	known := k != nil
	if !known {
		k = noKey
	}
	current := subtle.ConstantTimeCompare(given[:], k.Hash[:])
	previous := subtle.ConstantTimeCompare(given[:], k.Previous[:])
	if !now.Before(k.PreviousUntil) {
		previous = 0
	}
	switch {
	case !known || current|previous == 0:
		return nil, invalidToken(ReasonUnknownAPIKey, "The API key is not known, or no longer", nil)
	case k.hasExpired(now):
		expired := invalidToken(ReasonExpired, "The API key has expired", nil)
		expired.ExpiredKey = k.ID
		return nil, expired
	case !k.allowsAddress(from):
		return nil, errKeyAddress
	case k.Maker.Key != "":
		if err := r.checkMaker(k, from, now); err != nil {
			return nil, err
		}
	}
	return k, nil
}
