package session

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"sluice/internal/digest"
	"sluice/internal/journal"
	"sluice/internal/wait"
)

// Limits of a store.
const (
	// MaxSessions is how many sessions of users there can be. Operators can sign in whatever the number.
	MaxSessions = 100_000
	// MaxPerPerson is how many sessions of one subject in one application are kept, ended ones included. A further one
	// replaces the oldest. All nodes keep the same ones, so a forgotten session does not come back.
	MaxPerPerson = 200
)

// Options of [New]. The zero value is a store for one process.
type Options struct {
	Path  string // of the file; "": sessions end with the process
	Node  string // this node's name
	Peers Peers  // nil: the node is in no cluster
	// Successor says that another process writes the file until [Store.TakeOver].
	Successor bool
	// Watch is called twice a second while there are sessions. It may be nil.
	Watch func(context.Context)
	Log   *slog.Logger
}

// Store has the sessions of a cluster. It is safe for concurrent use. Without sessions it keeps no goroutine.
type Store struct {
	o       Options
	journal *journal.Journal[*Record]
	started time.Time

	byID            sync.Map     // of *Session; changed under mu
	caughtUp        atomic.Bool  // the records of the file have been compared with the cluster's
	askedForSecrets atomic.Int64 // when, in Unix milliseconds
	ends            atomic.Uint64
	fetches         singleflight.Group
	relayed         sync.Map    // of *Response, by holder: locks of the predecessor
	wake            wait.Signal // there is something in unsent

	life    context.Context
	stop    context.CancelFunc
	workers sync.WaitGroup // Add is called only under mu, while life lasts

	mu      sync.Mutex                   // guards the fields below
	people  map[person][]*Session        // oldest first
	bySID   map[issuerSession][]*Session // those that have not been ended
	digest  *digest.Digest
	count   int // records
	users   int // records of users' sessions that have not been ended
	unsent  []*Record
	unsaved unsaved
	working bool
	route   *route
	// inherited are the records that the predecessor could not write, until this process may.
	inherited []*Record
}

type (
	person        struct{ app, subject string }
	issuerSession struct{ app, sid string }
)

// New returns a store with the sessions in its file. [Store.Stop] ends it.
func New(o Options) (*Store, error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &Store{
		o:       o,
		journal: journal.New[*Record](o.Path),
		started: time.Now(),
		wake:    wait.NewSignal(),
		people:  map[person][]*Session{},
		bySID:   map[issuerSession][]*Session{},
		digest:  digest.New(digestBuckets),
		route:   &route{peers: o.Peers},
	}
	s.life, s.stop = context.WithCancel(context.Background())
	s.journal.Freeze()
	if err := s.readJournal(); err != nil {
		return nil, err
	}
	s.caughtUp.Store(o.Peers == nil || s.count == 0)
	if !o.Successor {
		s.journal.Thaw(false)
	}
	return s, nil
}

// Start lets the store work in the background.
func (s *Store) Start(context.Context) error {
	if s.o.Peers != nil {
		s.Go(s.join)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workLocked()
	return nil
}

// Stop waits for the work in the background and closes the file.
func (s *Store) Stop(ctx context.Context) error {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	done := make(chan struct{})
	go func() {
		s.workers.Wait()
		close(done)
	}()
	if err := wait.For(ctx, done); err != nil {
		return err
	}
	s.sendUnsent(ctx)
	return s.closeJournal()
}

// Go runs f in a goroutine for which [Store.Stop] waits after it has ended the context.
// It reports false if the store has stopped.
func (s *Store) Go(f func(context.Context)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return false
	}
	s.workers.Go(func() { f(s.life) })
	return true
}

// workLocked starts the goroutines, once there is something for them to do.
func (s *Store) workLocked() {
	if s.working || s.count == 0 || s.life.Err() != nil {
		return
	}
	s.working = true
	turn := 0
	s.every(time.Second, func(ctx context.Context) {
		turn++
		s.compare(ctx, turn)
	})
	s.workers.Go(func() {
		for wait.For(s.life, s.wake) == nil {
			s.sendUnsent(s.life)
		}
	})
	s.every(time.Second, func(context.Context) { s.journal.Sync() })
	s.every(time.Minute, func(context.Context) { s.sweep() })
	if s.o.Watch != nil {
		s.every(time.Second/2, s.o.Watch)
	}
}

func (s *Store) every(period time.Duration, f func(context.Context)) {
	s.workers.Go(func() {
		for range wait.Ticks(s.life, period) {
			f(s.life)
		}
	})
}

func (s *Store) session(id string) *Session {
	found, _ := s.byID.Load(id)
	x, _ := found.(*Session)
	return x
}

// records returns the records for which match is true. They may have ended.
func (s *Store) records(match func(*Record) bool) (list []*Record) {
	for _, x := range s.byID.Range {
		if r := x.(*Session).Record(); match(r) {
			list = append(list, r)
		}
	}
	return list
}

// List returns the live sessions and links that match, as this node knows them. See [Store.CatchUp].
func (s *Store) List(match func(*Record) bool) []*Record {
	now := time.Now()
	return s.records(func(r *Record) bool { return r.App != secrets && r.Live(now) && match(r) })
}

// OfPerson returns the records of a subject in an application, those of idle and ended sessions included.
func (s *Store) OfPerson(app, subject string) []*Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return recordsOf(s.people[person{app, subject}])
}

// OfIssuerSession returns the sessions of an application that have come from one session at the provider.
func (s *Store) OfIssuerSession(app, sid string) []*Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return recordsOf(s.bySID[issuerSession{app, sid}])
}

func recordsOf(sessions []*Session) (list []*Record) {
	for _, x := range sessions {
		list = append(list, x.Record())
	}
	return list
}

// End ends sessions on all nodes. It returns the members that did not confirm it; they follow when they are back.
func (s *Store) End(ctx context.Context, list []*Record) (missing []string) {
	ends := make([]*Record, len(list))
	for i, r := range list {
		ends[i] = r.ended()
	}
	return s.put(ctx, ends...)
}

// Ends returns a number that changes when a session is ended.
func (s *Store) Ends() uint64 { return s.ends.Load() }

// nearlyFull is the number of sessions from which on operators are told.
const nearlyFull = MaxSessions / 10 * 9

// Full returns an error if there is little or no room for further sessions of users.
func (s *Store) Full() error {
	s.mu.Lock()
	users := s.users
	s.mu.Unlock()
	if users < nearlyFull {
		return nil
	}
	return fullness(len(s.List((*Record).OfUser))) // without the idle ones, which give way
}

func fullness(live int) error {
	const advice = "shorten idle_timeout, or end sessions"
	switch {
	case live >= MaxSessions:
		return fmt.Errorf("the store of sessions is full with %d, so log-ins fail with 503; %s", MaxSessions, advice)
	case live >= nearlyFull:
		return fmt.Errorf("the store of sessions is nearly full, with at least %d of %d; %s",
			nearlyFull, MaxSessions, advice)
	}
	return nil
}

// makeRoom reports whether a further user can have a session. If need be, it ends those that are idle.
func (s *Store) makeRoom(ctx context.Context) bool {
	hasRoom := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.users < MaxSessions
	}
	if hasRoom() {
		return true
	}
	now := time.Now()
	idle := s.records(func(r *Record) bool { return r.OfUser() && !r.Ended && !r.Live(now) })
	s.End(ctx, idle)
	return hasRoom()
}

// store merges records and writes those that are news to the file.
func (s *Store) store(list []*Record) {
	list = slices.DeleteFunc(slices.Clone(list), func(r *Record) bool { return r == nil || !s.merge(r) })
	if len(list) == 0 {
		return
	}
	s.appendToJournal(list)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workLocked()
}

// merge merges a record into the memory, and reports whether that has changed anything.
func (s *Store) merge(r *Record) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mergeLocked(r) {
		return false
	}
	if r.App == secrets && r.Ended {
		for _, sealed := range s.records(func(other *Record) bool { return other.Secret == r.ID }) {
			s.setLocked(s.session(sealed.ID), sealed.ended())
		}
	}
	return true
}

func (s *Store) mergeLocked(r *Record) bool {
	x := s.session(r.ID)
	if x == nil {
		return s.addLocked(r)
	}
	next := merged(x.Record(), r)
	if next == x.Record() {
		return false
	}
	s.setLocked(x, next)
	return true
}

// addLocked adds the record of an unknown session, and reports whether it has kept it.
func (s *Store) addLocked(r *Record) bool {
	onlyReportsUse := r.Version == 0
	if onlyReportsUse || !time.Now().Before(r.Until) {
		return false
	}
	if secret := s.session(r.Secret); secret != nil && secret.Record().Ended {
		r = r.ended()
	}
	who := person{r.App, r.Subject}
	own := s.people[who]
	at, _ := slices.BinarySearchFunc(own, r, func(x *Session, r *Record) int { return byAge(x.Record(), r) })
	full := len(own) >= MaxPerPerson
	if full && at == 0 {
		return false // it is the oldest, which would be forgotten
	}
	x := &Session{store: s}
	s.setLocked(x, r)
	s.byID.Store(r.ID, x)
	s.count++
	s.people[who] = slices.Insert(own, at, x)
	if full {
		s.forgetLocked(s.people[who][0])
	}
	return true
}

func (s *Store) setLocked(x *Session, r *Record) {
	was := x.record.Swap(r)
	if was != nil {
		s.accountLocked(was, -1)
	}
	s.accountLocked(r, +1)
	if was == nil && !r.Ended && r.IssuerSession != "" {
		key := issuerSession{r.App, r.IssuerSession}
		s.bySID[key] = append(s.bySID[key], x)
	}
	if r.Ended && was != nil && !was.Ended {
		s.ends.Add(1)
		x.memo.Store(nil)
		remove(s.bySID, issuerSession{was.App, was.IssuerSession}, x)
	}
}

// remove takes a session out of an index.
func remove[K comparable](index map[K][]*Session, key K, x *Session) {
	index[key] = slices.DeleteFunc(index[key], func(y *Session) bool { return y == x })
	if len(index[key]) == 0 {
		delete(index, key)
	}
}

// accountLocked adds a record to the digest and the number of users' sessions, or takes it out.
func (s *Store) accountLocked(r *Record, sign int) {
	s.digest.Toggle(int(bucketOf(r.ID)), r.hash())
	if r.OfUser() && !r.Ended {
		s.users += sign
	}
}

// forgetLocked removes a session. Whoever still has it sees that it has ended.
func (s *Store) forgetLocked(x *Session) {
	r := x.Record()
	s.setLocked(x, r.ended())
	s.accountLocked(x.Record(), -1)
	s.byID.Delete(r.ID)
	delete(s.unsaved.ids, r.ID)
	s.count--
	remove(s.people, person{r.App, r.Subject}, x)
}

// sweep forgets the sessions whose latest end has passed, drops the memos of those that rest, and keeps the file small.
func (s *Store) sweep() {
	now := time.Now()
	for _, value := range s.byID.Range {
		if x := value.(*Session); now.Sub(x.Record().Seen) > memoTime {
			x.memo.Store(nil)
		}
	}
	over := s.records(func(r *Record) bool { return !now.Before(r.Until) })
	s.mu.Lock()
	for _, r := range over {
		if x := s.session(r.ID); x != nil {
			s.forgetLocked(x)
		}
	}
	count := s.count
	s.mu.Unlock()
	s.compactJournal(count)
}
