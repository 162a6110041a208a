package series

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/internal/must"
)

// Kind is the kind of a series.
type Kind byte

// The kinds of series.
const (
	Total  Kind = 't' // all requests; its name is empty
	Route  Kind = 'r' // those of one route
	Tenant Kind = 'n' // those of one tenant

	Operation   Kind = 'o' // those of one operation of a service; see [Joined]
	TenantRoute Kind = 'b' // those of one tenant to one route; see [Joined]

	// GaveUp has the requests whose clients left before the first byte of the response's body. Its name is empty. The
	// other series count these requests too, as 4xx.
	GaveUp Kind = 'g'
)

// kinds are in the order in which they are encoded: version 1 had the first three, and its readers stop at others.
var kinds = [...]Kind{Total, Route, Tenant, Operation, TenantRoute, GaveUp}

// Joined returns the name of a series with two parts: a tenant and a route, or a service and its operation.
func Joined(a, b string) string { return a + "\x00" + b }

// Parts returns the two parts of a name from [Joined].
func Parts(name string) (a, b string) {
	a, b, _ = strings.Cut(name, "\x00")
	return a, b
}

// Key identifies a series.
type Key struct {
	Kind Kind
	Name string
}

// Options bound a [Store]. Zero fields take the defaults.
type Options struct {
	MaxRoutes  int // series of routes. Default: 100
	MaxTenants int // series of tenants. Default: 200
	MaxJoined  int // series of each kind with two-part names. Default: 400
}

// Defaults are the default bounds.
var Defaults = Options{MaxRoutes: 100, MaxTenants: 200, MaxJoined: 400}

// other is the name of the series for everything over a maximum.
const other = "other"

// Store keeps series.
type Store struct {
	o Options

	mu     sync.Mutex
	series map[Key]*rings // guarded by mu, like the fields below
	count  map[Kind]int
	since  int64  // since when the store has data, in Unix seconds
	later  *Store // what was added since [Store.HandOver]; nil: no handover
}

// New returns an empty store.
func New(o Options) *Store {
	o.MaxRoutes = cmp.Or(o.MaxRoutes, Defaults.MaxRoutes)
	o.MaxTenants = cmp.Or(o.MaxTenants, Defaults.MaxTenants)
	o.MaxJoined = cmp.Or(o.MaxJoined, Defaults.MaxJoined)
	return &Store{o: o, series: map[Key]*rings{}, count: map[Kind]int{}}
}

// Add adds the traffic of the second t, in Unix seconds. Calls must be in the order of time; a t before the
// last one counts as the last.
func (s *Store) Add(t int64, k Key, p *Point) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginLocked(t)
	s.ringsLocked(k).add(t, p)
	if s.later != nil {
		s.later.Add(t, k, p)
	}
}

// Begin declares that the store has all traffic since the second t. Without this call, that is the first
// second that was added.
func (s *Store) Begin(t int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginLocked(t)
}

func (s *Store) beginLocked(t int64) {
	if s.since == 0 || t < s.since {
		s.since = t
	}
}

func (s *Store) ringsLocked(k Key) *rings {
	if l := s.series[k]; l != nil {
		return l
	}
	limit := cmp.Or(map[Kind]int{Total: 1, Route: s.o.MaxRoutes, Tenant: s.o.MaxTenants}[k.Kind], s.o.MaxJoined)
	if s.count[k.Kind] >= limit {
		k.Name = other
	} else if k.Name != other {
		s.count[k.Kind]++
	}
	if s.series[k] == nil {
		s.series[k] = new(rings)
	}
	return s.series[k]
}

// Forget removes a series. The traffic of a tenant moves to "other", so that the sum over all tenants stays.
func (s *Store) Forget(k Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from := s.series[k]
	if from == nil || k.Name == other {
		return
	}
	s.count[k.Kind]--
	delete(s.series, k)
	if k.Kind != Tenant {
		return
	}
	to := s.ringsLocked(Key{Tenant, other})
	for level, steps := range from {
		for _, step := range steps {
			var p Point
			must.Do(p.Add(step.Point))
			to[level].add(level, step.Start, p)
		}
	}
}

// Keys returns the sorted names of the series of a kind.
func (s *Store) Keys(kind Kind) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for k := range s.series {
		if k.Kind == kind {
			names = append(names, k.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Window merges the traffic of the period d before now into p. The period is rounded to the steps of the
// finest level that covers it. Window returns the time for which there is data: d, or less when the store is
// younger.
func (s *Store) Window(p *Point, k Key, now time.Time, d time.Duration) time.Duration {
	return s.window(p, k, now, d, 0)
}

// window is Window without the steps that began within the time skip before now.
func (s *Store) window(p *Point, k Key, now time.Time, d, skip time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.series[k]; l != nil {
		level := levelFor(d)
		from, until := now.Add(-d).Unix(), now.Add(-skip).Unix()
		for _, step := range l[level].since(level, from) {
			if skip <= 0 || step.Start < until {
				must.Do(p.Add(step.Point))
			}
		}
	}
	return s.coveredLocked(now, d)
}

// Covered returns the part of the period d before now for which there is data.
func (s *Store) Covered(now time.Time, d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.coveredLocked(now, d)
}

func (s *Store) coveredLocked(now time.Time, d time.Duration) time.Duration {
	if s.since == 0 {
		return 0
	}
	return max(0, min(d, now.Sub(time.Unix(s.since, 0))))
}

// Step is one step of a history.
type Step struct {
	Start int64 // Unix seconds
	Point []byte
}

// StepFor returns the length of the steps in a history of the period d.
func StepFor(d time.Duration) time.Duration {
	return time.Duration(levels[levelFor(d)].step) * time.Second
}

// History returns the steps with traffic in the period d before now, oldest first. The last one may be
// incomplete.
func (s *Store) History(k Key, now time.Time, d time.Duration) []Step {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.series[k]
	if l == nil {
		return nil
	}
	return slices.Clone(l[levelFor(d)].since(levelFor(d), now.Add(-d).Unix()))
}
