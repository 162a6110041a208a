package replicated

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/internal/digest"
	"sluice/internal/wait"
	"sluice/telemetry"
)

// Options configure a Store. The zero value is suitable for a single node.
type Options struct {
	// Node is the tie-break of this node's stamps. Each node needs its own.
	Node uint64

	// Path is the file in which the entries are saved. Default: the entries are lost when the process ends.
	Path string

	MaxKinds   int // Default: 64
	MaxPerKind int // entries and tombstones of one kind, beside as many dormant ones. Default: 10,000

	Now    func() time.Time // wall clock. Default: time.Now
	Logger *slog.Logger     // Default: nothing is logged
}

// Errors of Set and Delete.
var (
	ErrFull   = errors.New("replicated: the kind is full")
	ErrSize   = errors.New("replicated: kind, key or value is too long, or empty")
	ErrFrozen = errors.New("replicated: another process of this node writes them now")
)

// Entry is an entry as readers see it.
type Entry struct {
	Kind, Key string
	Value     []byte    // read only
	Expires   time.Time // zero: never
	Written   time.Time // by the writer's clock
	Node      uint64    // the node that wrote it
}

// Change tells a watcher that an entry is new or changed, or that it was deleted or has expired.
type Change struct {
	Entry
	Removed bool
}

// Store holds the entries of one node.
type Store struct {
	o   Options
	log *slog.Logger

	unsaved telemetry.Recent

	saving sync.Mutex // held while the file is written; taken before mu

	mu      sync.RWMutex
	clock   hlc
	kinds   map[string]map[string]*record
	dormant map[string]int // how many records of each kind are dormant
	digest  *digest.Digest
	live    int
	total   int
	due     int64 // when the next record expires, becomes dormant or can be forgotten, in Unix milliseconds
	dirty   bool  // the file does not have the latest changes
	frozen  bool
	refused map[string]uint64

	dueSooner wait.Signal // wakes Run when due is earlier than before

	queue     sync.Mutex // guards the fields below
	written   []*Version // local writes that onChange has yet to get
	notifying bool
	watchers  []*watcher
	onChange  func([]*Version) // nil: changes are not reported
}

type record struct {
	*Version
	hash       uint64
	rangeIndex uint16
	visible    bool // live, as the watchers know it
	dormant    bool // it has ended over a day ago, and is not in the digest
}

// Open returns a store with the entries of the file, if there is one. A damaged file is set aside
// and causes no error; a file that cannot be read does.
func Open(o Options) (*Store, error) {
	o.MaxKinds = cmp.Or(o.MaxKinds, 64)
	o.MaxPerKind = cmp.Or(o.MaxPerKind, MaxPerKind)
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Store{
		o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), kinds: map[string]map[string]*record{},
		refused: map[string]uint64{}, due: never, dueSooner: wait.NewSignal(), digest: digest.New(Ranges),
		dormant: map[string]int{},
	}
	if o.Path != "" {
		if err := s.load(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *Store) nowMS() int64 { return s.o.Now().UnixMilli() }

// Set stores value under kind and key until expires, where the zero time means forever. It copies value.
// The errors are ErrSize, ErrFull and ErrFrozen.
func (s *Store) Set(kind, key string, value []byte, expires time.Time) error {
	e := &Version{Kind: kind, Key: key, Value: bytes.Clone(value), expires: never}
	if !expires.IsZero() {
		e.expires = min(max(expires.UnixMilli(), 0), 1<<48-1)
	}
	e.retainUntil = e.expires
	return s.write(e)
}

// Delete deletes an entry on all nodes. It also works for an entry that is unknown here, because another
// node may have it.
func (s *Store) Delete(kind, key string) error {
	return s.write(&Version{Kind: kind, Key: key, Deleted: true, expires: never, retainUntil: never})
}

func (s *Store) write(e *Version) error {
	if !e.fits() {
		return ErrSize
	}
	e.Kind, e.Key = strings.Clone(e.Kind), strings.Clone(e.Key) // they may be parts of a large buffer
	s.mu.Lock()
	if s.frozen {
		s.mu.Unlock()
		return ErrFrozen
	}
	now := s.nowMS()
	old := s.kinds[e.Kind][e.Key]
	if old == nil && s.full(e.Kind, 1) {
		s.refused["full"]++
		s.mu.Unlock()
		return fmt.Errorf("%w: %s", ErrFull, e.Kind)
	}
	e.Stamp = Stamp{s.clock.next(now), s.o.Node}
	if old != nil {
		if e.Deleted {
			e.retainUntil = 0 // a deletion has no value of its own to outlast
		}
		e.retainUntil = max(e.retainUntil, old.retainUntil)
		if !old.Stamp.ahead(now) && old.Stamp.Time >= e.Stamp.Time {
			// The old stamp is not behind the clock: this happens only within the first millisecond of the
			// process, or after the clock has started again.
			e.Stamp.Time = old.Stamp.Time + 1
			s.clock.observe(e.Stamp.Time)
		}
	}
	s.put(e, now)
	s.queue.Lock()
	s.written = append(s.written, e)
	s.queue.Unlock()
	s.mu.Unlock()
	s.notify()
	return nil
}

// Merge merges versions from another node. It returns those that changed an entry, as they are now stored,
// so that they can be passed on.
func (s *Store) Merge(entries []*Version) (changed []*Version) {
	s.mu.Lock()
	now := s.nowMS()
	for _, e := range entries {
		var known *Version
		if old := s.kinds[e.Kind][e.Key]; old != nil {
			known = old.Version
		}
		switch {
		case e.Stamp.ahead(now):
			s.refused["ahead"]++
			continue
		case !e.fits():
			s.refused["size"]++
			continue
		case known == nil && e.forgetAt() <= now:
			continue // ended before it arrived
		case known == nil && e.dormantAt() <= now && s.dormant[e.Kind] >= s.o.MaxPerKind:
			continue // its sender still has it
		case known == nil && s.full(e.Kind, 2):
			s.refused["full"]++
			continue
		}
		s.clock.observe(e.Stamp.Time)
		if j := mergeVersions(known, e); j != known {
			s.put(j, now)
			changed = append(changed, j)
		}
	}
	s.mu.Unlock()
	s.notify()
	return changed
}

// full reports whether a new key would exceed the limits. The caller holds mu.
func (s *Store) full(kind string, factor int) bool {
	k := s.kinds[kind]
	if k == nil && len(s.kinds) >= s.o.MaxKinds*factor {
		return true
	}
	return len(k)-s.dormant[kind] >= s.o.MaxPerKind*factor
}

// put stores e, which is newer than the stored version. It queues the change for the watchers. The caller
// holds mu.
func (s *Store) put(e *Version, now int64) {
	k := s.kinds[e.Kind]
	if k == nil {
		k = map[string]*record{}
		s.kinds[e.Kind] = k
	}
	r := &record{Version: e, hash: e.hash(), visible: e.live(now), dormant: e.dormantAt() <= now}
	old := k[e.Key]
	if old != nil {
		r.rangeIndex = old.rangeIndex
		s.tally(old, -1)
	} else {
		r.rangeIndex = rangeOf(e.Kind, e.Key)
		s.total++
	}
	k[e.Key] = r
	s.tally(r, 1)
	s.dirty = true
	if at := r.changesAt(); at < s.due {
		s.due = at
		s.dueSooner.Send()
	}

	wasVisible := old != nil && old.visible
	if wasVisible {
		s.live--
	}
	if r.visible {
		s.live++
	}
	replaced := wasVisible && compare(old.Version, e) != 0
	if r.visible != wasVisible || replaced {
		s.enqueue(Change{Entry: e.entry(), Removed: !r.visible})
	}
}

// tally adds a record to the digest or to the dormant ones with n = 1, and removes it with n = -1.
func (s *Store) tally(r *record, n int) {
	if r.dormant {
		s.dormant[r.Kind] += n
	} else {
		s.digest.Toggle(int(r.rangeIndex), r.hash)
	}
}

func (r *record) changesAt() int64 {
	switch {
	case r.visible:
		return r.expires
	case r.dormant:
		return r.forgetAt()
	}
	return r.dormantAt()
}

func (v *Version) entry() Entry {
	return Entry{
		Kind: v.Kind, Key: v.Key, Value: v.Value, Expires: v.Expires(), Written: v.Stamp.Wall(), Node: v.Stamp.Node,
	}
}

// Get returns an entry that is neither deleted nor expired.
func (s *Store) Get(kind, key string) (Entry, bool) {
	s.mu.RLock()
	r := s.kinds[kind][key]
	s.mu.RUnlock()
	if r == nil || !r.live(s.nowMS()) {
		return Entry{}, false
	}
	return r.entry(), true
}

// List returns the live entries of a kind, sorted by key.
func (s *Store) List(kind string) []Entry {
	now := s.nowMS()
	s.mu.RLock()
	all := make([]Entry, 0, len(s.kinds[kind]))
	for _, r := range s.kinds[kind] {
		if r.live(now) {
			all = append(all, r.entry())
		}
	}
	s.mu.RUnlock()
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.Key, b.Key) })
	return all
}

// Sweep reports expired entries to the watchers, and removes versions that can be forgotten. [Store.Run]
// calls it when it is due.
func (s *Store) Sweep() {
	s.mu.Lock()
	now := s.nowMS()
	if s.due <= now {
		s.due = never
		for kind, k := range s.kinds {
			for _, r := range k {
				if r.visible && !r.live(now) {
					r.visible = false
					s.live--
					s.enqueue(Change{Entry: r.entry(), Removed: true})
				}
				if r.forgetAt() <= now {
					s.forget(r)
					continue
				}
				if !r.dormant && r.dormantAt() <= now {
					s.tally(r, -1)
					r.dormant = true
					s.tally(r, 1)
				}
				s.due = min(s.due, r.changesAt())
			}
			s.trimDormant(kind)
			if len(k) == 0 {
				delete(s.kinds, kind)
				delete(s.dormant, kind)
			}
		}
	}
	s.mu.Unlock()
	s.notify()
}

// forget removes a record that is not visible. The caller holds mu.
func (s *Store) forget(r *record) {
	s.tally(r, -1)
	delete(s.kinds[r.Kind], r.Key)
	s.total--
	s.dirty = true
}

// trimDormant forgets the oldest dormant records of a kind that has too many. The caller holds mu.
func (s *Store) trimDormant(kind string) {
	excess := s.dormant[kind] - s.o.MaxPerKind
	if excess <= 0 {
		return
	}
	dormant := slices.Collect(maps.Values(s.kinds[kind]))
	dormant = slices.DeleteFunc(dormant, func(r *record) bool { return !r.dormant })
	slices.SortFunc(dormant, func(a, b *record) int { return a.Stamp.Compare(b.Stamp) })
	for _, r := range dormant[:excess] {
		s.forget(r)
	}
}

// Stats are the statistics of a store.
type Stats struct {
	Live, Tombstones int
	Refused          map[string]uint64 // versions that were not accepted, by reason: ahead, full, size
}

// Stats returns the statistics.
func (s *Store) Stats() Stats {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return Stats{Live: s.live, Tombstones: s.total - s.live, Refused: maps.Clone(s.refused)}
}

// MaxPerKind is the default of [Options].MaxPerKind.
const MaxPerKind = 10_000
