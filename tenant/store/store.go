package store

import (
	"cmp"
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry"
)

// Store is a database of objects. It is safe for concurrent use.
type Store struct {
	pool       *pool
	db         *sql.DB      // of the pool
	release    func() error // gives the pool up, once
	postgres   bool
	log        *slog.Logger
	file       string      // with the last known objects; "": none
	wakeup     wait.Signal // something has changed
	probeNow   wait.Signal // a change has failed
	changed    func(Entry, []Object)
	lost       func([]LostChange)
	took       func(time.Duration)
	giveUp     func() // Options.Unavailable
	errors     atomic.Uint64
	retired    atomic.Bool // see Retire
	health     health
	unsaved    telemetry.Recent // the file could not be written
	schema     atomic.Int64     // accepted version of the schema; 0: none
	schemaSeen atomic.Bool      // a schema was accepted before
	postponed  atomic.Pointer[postponement]
	clock      atomic.Pointer[serverTime]
	pruning    pruning

	sqliteFile   string
	othersDiffer func(context.Context) bool

	lostCopy           atomic.Pointer[lostCopy] // nil: none; only Follow replaces it
	lostCopyUnsaved    atomic.Bool              // lostFile is outdated
	lostFile           string                   // "": none
	reportLostPolicies func(*LostPolicies)

	compareInterval time.Duration
	slowAfter       time.Duration
	downAfter       time.Duration
	migrationRetry  time.Duration
	timeout         time.Duration // of one call

	written, followed atomic.Int64 // transactions of this process: all, and those that Follow has tried to read since

	mu        sync.RWMutex         // guards the fields below
	lastKnown knownObjects         // as reported by Follow; nil: nothing is known
	database  string               // the name of the database that has them; "": unknown
	revoked   map[string]Object    // the deletions of keys, by id
	newest    changeID             // the last change among these
	held      map[[2]string]Object // the database's versions of the objects of which it has lost a restriction
	following bool
	confirmed []Object // restrictions that this process has committed, and Follow may not have read
}

// Options of [Open].
type Options struct {
	// URL is sqlite://FILE or postgres://…. Without one, every call fails with [ErrNoDatabase].
	URL string
	// Pools has the connections, which stores with the same URL share. Default: the store has its own.
	Pools *Pools
	// File keeps the last known objects, for a start without the database. Empty: none.
	File string
	// LostFile keeps the policies of a database that was replaced: see [LostPolicies]. Empty: only memory keeps them.
	LostFile string
	// Changed is called after an operator's change, with its objects. It may be nil.
	Changed func(by Entry, objects []Object)
	// State is called while Follow runs: with nil when the database works, otherwise with what is wrong. It
	// must not block. It may be nil.
	State func(error)
	// Lost is called while Follow runs, when the result of [Store.LostChanges] has changed. It must not block. It may
	// be nil.
	Lost func([]LostChange)
	// LostPolicies is called while Follow runs: when the node has set policies aside, and with nil when it has deleted
	// them. It must not block. It may be nil.
	LostPolicies func(*LostPolicies)
	// Unavailable is called at most once while Follow runs: when the database is down, and there is no file of last
	// known objects either. It must not block. It may be nil.
	Unavailable func()
	// OthersDiffer reports whether another node has another [Identity]: see [Store.CheckShared]. It may block briefly.
	// It may be nil.
	OthersDiffer func(context.Context) bool
	// Took is called with the duration of each call. It must not block. It may be nil.
	Took func(time.Duration)
	// Timeout limits one call. Default: 5 seconds
	Timeout time.Duration
	Log     *slog.Logger
}

// Open prepares a store. It does not connect yet, so that a node can start while the database is down. Close
// ends the store.
func Open(o Options) (*Store, error) {
	s := &Store{
		log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), file: o.File, took: o.Took, changed: o.Changed,
		timeout: cmp.Or(o.Timeout, callTimeout), compareInterval: compareInterval, migrationRetry: migrationRetry,
		wakeup: wait.NewSignal(), probeNow: wait.NewSignal(), lost: o.Lost,
		lostFile: o.LostFile, reportLostPolicies: o.LostPolicies, othersDiffer: o.OthersDiffer,
		giveUp: func() {}, slowAfter: slowAfter, downAfter: downAfter,
	}
	if o.Unavailable != nil {
		s.giveUp = sync.OnceFunc(o.Unavailable)
	}
	if s.took == nil {
		s.took = func(time.Duration) {}
	}
	if s.changed == nil {
		s.changed = func(Entry, []Object) {}
	}
	if s.lost == nil {
		s.lost = func([]LostChange) {}
	}
	if s.reportLostPolicies == nil {
		s.reportLostPolicies = func(*LostPolicies) {}
	}
	if o.URL == "" {
		return s, nil
	}
	pools := cmp.Or(o.Pools, new(Pools))
	p, err := pools.open(o.URL)
	if err != nil {
		return nil, err
	}
	s.pool = p
	s.db, s.postgres = p.db, p.postgres
	if !s.postgres {
		s.sqliteFile = strings.TrimPrefix(o.URL, "sqlite://")
	}
	s.release = sync.OnceValue(func() error { return pools.release(p) })
	s.health.log, s.health.onChange = s.log.With("engine", s.Dialect()), o.State
	return s, nil
}

// Close ends the connections, unless another store shares them.
func (s *Store) Close() error { return s.release() }

// Configured reports whether there is a database.
func (s *Store) Configured() bool { return s.db != nil }

// Up reports whether policies could be read and changed at the last try.
func (s *Store) Up() bool {
	h := &s.health
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.reads.tried && h.reads.wrong == "" && h.changes.wrong == ""
}

// Errors returns how many calls the database refused or did not respond.
func (s *Store) Errors() uint64 { return s.errors.Load() }

// Dialect returns sqlite or postgres.
func (s *Store) Dialect() string { return s.byDialect("sqlite", "postgres") }
