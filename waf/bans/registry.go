package bans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry"
)

// ReplicatedStore keeps entries on this node and sends them to the other nodes. Set and Delete must pass the
// change to [Registry.Apply] before or soon after they return.
type ReplicatedStore interface {
	Set(kind, key string, value []byte, expires time.Time) error
	Delete(kind, key string) error
}

// maxPatterns bounds the path patterns, the user agents and the combinations of each list: every
// request is compared with all of them.
const maxPatterns = 256

// Registry holds the lists of this node.
type Registry struct {
	store ReplicatedStore
	log   *slog.Logger
	now   func() time.Time

	mu          sync.Mutex
	hits        map[Target]*Hits // of entries in force; guarded by mu
	current     atomic.Pointer[lists]
	subscribers []func(*Entry, bool)
	warn        telemetry.Throttle
	unread      map[string]error // guarded by mu; entries that do not apply here, by kind and key
}

// Trouble returns which entries of other nodes do not apply here, or nil.
func (r *Registry) Trouble() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return telemetry.Troubles(slices.Collect(maps.Values(r.unread))...)
}

// NewRegistry returns an empty registry. Connect it with [Registry.Apply] before use.
func NewRegistry(store ReplicatedStore, log *slog.Logger) *Registry {
	log = cmp.Or(log, slog.New(slog.DiscardHandler))
	b := &Registry{store: store, log: log, now: time.Now, hits: map[Target]*Hits{}, unread: map[string]error{}}
	b.current.Store(new(lists))
	return b
}

// Subscribe registers f, which is called for every entry that is added or changed, and with gone for every
// entry that ends, on this node or another. Calls come one at a time, in order, and f must not block.
// Subscribe must be called before the first Apply.
func (r *Registry) Subscribe(f func(e *Entry, gone bool)) {
	r.subscribers = append(r.subscribers, f)
}

// Apply takes stored entries that have changed. The store's watcher calls it.
func (r *Registry) Apply(changes []StoredEntry) {
	type change struct {
		e    *Entry
		gone bool
	}
	var updates []change
	r.mu.Lock()
	next := *r.current.Load()
	for _, f := range changes {
		l := List(slices.Index(StoreKinds(), f.Kind))
		if l >= numLists {
			continue
		}
		delete(r.unread, f.Kind+" "+f.Key)
		if f.Gone {
			t, err := parseKey(f.Key) // the deletion concerns the key, whatever the value was
			if e := next[l].find(t); err == nil && e != nil {
				next[l] = next[l].changed(t, nil)
				if !slices.ContainsFunc(next[:], func(s *Set) bool { return s.find(t) != nil }) {
					delete(r.hits, t)
				}
				updates = append(updates, change{e, true})
			}
			continue
		}
		e, err := decode(l, f)
		if err == nil && next[l].find(e.Target) == nil && next[l].compared(e.Target) >= 2*maxPatterns {
			err = fmt.Errorf("too many patterns")
		}
		if err != nil {
			r.unread[f.Kind+" "+f.Key] = fmt.Errorf("the entry %q of another node does not apply here: %w", f.Key, err)
			r.warn.Warn(r.log, "a ban from another node cannot be read and does not apply here",
				slog.String("key", f.Key), slog.Any(telemetry.KeyError, err))
			continue
		}
		e.hits = cmp.Or(r.hits[e.Target], new(Hits))
		r.hits[e.Target] = e.hits
		next[l] = next[l].changed(e.Target, e)
		updates = append(updates, change{e, false})
	}
	r.current.Store(&next)
	r.mu.Unlock()
	for _, c := range updates {
		for _, f := range r.subscribers {
			f(c.e, c.gone)
		}
	}
}

// compared returns the number of entries like t with which every request is compared.
func (s *Set) compared(t Target) int {
	if s == nil || !t.Kind.isCompared() || t.isMember() {
		return 0
	}
	return len(s.names[t.Kind])
}

// ErrFull is returned for a pattern when the list has no room for more.
var ErrFull = errors.New("the list is full")

// Check returns the entry that Add would write, or what is wrong with e.
func (r *Registry) Check(e Entry) (Entry, error) {
	now := r.now()
	if err := e.check(now); err != nil {
		return e, err
	}
	if r.Find(e.List, e.Target) == nil && r.current.Load()[e.List].compared(e.Target) >= maxPatterns {
		return e, fmt.Errorf("%w: it holds %d patterns of kind %s, and every request is compared with each",
			ErrFull, maxPatterns, e.Kind)
	}
	e.Since = now.UTC().Truncate(time.Second)
	// The store keeps whole milliseconds.
	e.Until = e.Until.UTC().Truncate(time.Millisecond)
	return e, nil
}

// Add writes e. It replaces the entry that the list has for the same target. The errors are [BadEntry],
// [ErrFull] and the store's.
func (r *Registry) Add(e Entry) (Entry, error) {
	e, err := r.Check(e)
	if err != nil {
		return e, err
	}
	if err := r.store.Set(e.List.StoreKind(), e.Target.key(), e.encode(), e.Until); err != nil {
		return e, fmt.Errorf("keep %s: %w", e.Target, err)
	}
	return e, nil
}

// Remove removes t from the list l, and reports whether it was there.
func (r *Registry) Remove(l List, t Target) (was bool, err error) {
	was = r.Find(l, t) != nil
	if err := r.store.Delete(l.StoreKind(), t.key()); err != nil {
		return was, fmt.Errorf("remove %s: %w", t, err)
	}
	return was, nil
}

// Find returns the list's entry for exactly that target, or nil.
func (r *Registry) Find(l List, t Target) *Entry {
	e := r.current.Load()[l].find(t)
	if e == nil || !e.live(r.now().UnixNano()) {
		return nil
	}
	return e
}

// Entries returns the entries of a list, sorted by kind and value.
func (r *Registry) Entries(l List) []*Entry {
	now := r.now().UnixNano()
	return slices.DeleteFunc(r.current.Load()[l].Entries(), func(e *Entry) bool { return !e.live(now) })
}

// Hits returns to how many requests on this node each target's entries applied, without the zeros. The
// context is for implementations that ask other nodes, too.
func (r *Registry) Hits(context.Context) map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	hits := map[string]uint64{}
	for t, h := range r.hits {
		if n := h.count.Load(); n > 0 {
			hits[t.String()] = n
		}
	}
	return hits
}

// FromConfig returns an entry of the configuration, which applies until its end.
func FromConfig(t Target, action Action, reason string, until time.Time) *Entry {
	return &Entry{
		Target: t, Action: action, Reason: reason, By: "configuration", Until: until, List: configured,
		untilNS: endNS(until), hits: new(Hits),
	}
}
