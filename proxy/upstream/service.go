package upstream

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
)

// Service is a compiled group of endpoints. Only its list of upstreams can change. Services compiled under the same
// name before and after share its endpoints and its group.
type Service struct {
	name    string
	balance balance
	affine  bool                     // the requests of one caller go to one endpoint, by a hash or a cookie
	members atomic.Pointer[[]member] // see listed
	group   *group
	health  *conf.Health
	breaker *breaker // nil: circuits never open
	conns   int
	idle    int
	keep    time.Duration // 0: as the upstream announces, or the default
	host    string        // Host field of health checks; "": the URL's host

	discovered bool     // its endpoints are pods, of which there may be thousands
	identity   identity // of its endpoints, without a URL

	mu    sync.Mutex // held while a table is built
	table atomic.Pointer[table]
}

// member is an endpoint with its weight in one service.
type member struct {
	*Endpoint
	weight int
	backup bool
}

// group is what services of the same name share across reloads.
type group struct {
	budget Budget
	next   atomic.Uint32 // turn of round_robin and least_request
}

// table is what Pick chooses from. It is rebuilt whenever an endpoint comes, goes or changes its state.
type table struct {
	members        []member
	turns          []uint16  // indexes into members, in smooth weighted order
	backups        *table    // for requests that have tried all members; nil: none, or they are the members
	trials         []member  // half-open: they get a few requests, before any member does
	panic          bool      // no endpoint was available
	allOpen        bool      // there are no members: no endpoint is listed, or a breaker has opened all circuits
	retryAt        time.Time // with allOpen: when the next trial begins
	allUnreachable bool      // no endpoint responded to its last health check
	allDrained     bool      // the members are drained, too
}

func newService(name string, c conf.Service, g *group, endpoint func(identity) (*Endpoint, error)) (*Service, error) {
	if len(c.Upstreams) == 0 && !c.Discovered {
		return nil, fmt.Errorf("service %s has no upstreams", name)
	}
	b := slices.Index(balanceWords[:], cmp.Or(c.Balance, leastRequest.String()))
	if b < 0 {
		return nil, fmt.Errorf("service %s: unknown balance %q", name, c.Balance)
	}
	s := &Service{
		name: name, balance: balance(b), affine: balance(b) == hashed || c.Sticky != nil, group: g,
		health: c.Health, breaker: compileBreaker(&c),
		conns: c.MaxConns, idle: c.MaxIdle, keep: c.Timeout.Keepalive.Std(), host: c.Host,
		discovered: c.Discovered, identity: identity{service: name, protocol: c.Protocol},
	}
	if c.TLS != nil {
		s.identity.tls = *c.TLS
	}
	if err := s.list(c.Upstreams, endpoint); err != nil {
		return nil, err
	}
	s.rebuild()
	return s, nil
}

// Name returns the service's name.
func (s *Service) Name() string { return s.name }

// Budget returns the service's retry budget, which survives reloads.
func (s *Service) Budget() *Budget { return &s.group.budget }

// commonMultiple is divisible by most numbers of addresses that a name can have.
const commonMultiple = 720720

// endpoints returns the members. A member with a DNS name is replaced by the endpoints of its addresses, which
// share its weight.
func (s *Service) endpoints() []member {
	listed := s.listed()
	if !slices.ContainsFunc(listed, func(m member) bool { return m.addresses.Load() != nil }) {
		return listed
	}
	var all []member
	for _, m := range listed {
		list := m.addressEndpoints()
		weight := max(1, m.weight*commonMultiple/len(list))
		for _, e := range list {
			all = append(all, member{e, weight, m.backup})
		}
	}
	return all
}

// rebuild builds the table from the state of the endpoints.
//
// Endpoints with a half-open circuit get trial requests. With outlier detection, only those with a closed circuit are
// members, so the service fails fast when all are open. The following is about these, or else about all.
//
// An endpoint is available when it is healthy, not ejected and accepts connections. One that joins the service is
// so only after its first health check, unless there is no other. When none is available, the table has
// those that responded to their last health check: an ejected one may work again, and an unexpected HTTP status is
// more often a wrong path than a service that is down. When there are none of those either, the table has all
// endpoints, so that one that has just recovered need not wait for its next check. (Envoy's panic threshold,
// nginx and most cloud load balancers fail open in the same way.) Of each of these groups, backups are members
// only when it has no others.
func (s *Service) rebuild() {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := new(table)
	all := withoutDrained(s.endpoints(), t)
	if len(all) == 0 {
		s.table.Store(&table{allOpen: true})
		return
	}
	for _, m := range all {
		if m.state.is(circuitHalfOpen) {
			t.trials = append(t.trials, m)
		}
	}
	if s.detectsOutliers() {
		all = s.withClosedCircuit(all, t)
		if len(all) == 0 {
			s.table.Store(t)
			return
		}
	}
	var ranked [down + 1][]member
	for _, m := range all {
		r := m.state.rank()
		ranked[r] = append(ranked[r], m)
	}
	t.members = ranked[available]
	if len(t.members) == 0 {
		t.members = ranked[joining]
	}
	if len(t.members) == 0 {
		t.members = ranked[reachable]
		t.panic = true
	}
	if len(t.members) == 0 {
		t.members = all
		t.allUnreachable = !slices.ContainsFunc(all, func(m member) bool { return m.state.responds() })
	}
	t.preferPrimaries()
	t.turns = turns(t.members)
	s.table.Store(t)
}

// withClosedCircuit returns the members with a closed circuit, and notes in t when there are none.
func (s *Service) withClosedCircuit(all []member, t *table) []member {
	var fit []member
	for _, m := range all {
		if m.state.is(circuitClosed) {
			fit = append(fit, m)
		}
	}
	if len(fit) > 0 {
		return fit
	}
	t.allOpen = true
	now := time.Now()
	for _, m := range all {
		// With no endpoint left, there is nobody to protect by waiting longer each time.
		if at := m.state.hasten(now, s.breaker.openFor); t.retryAt.IsZero() || at.Before(t.retryAt) {
			t.retryAt = at
		}
	}
	return nil
}

// Pick chooses the endpoint for a try. hash decides with balance: hash. It is any well-mixed 64-bit hash of the
// key whose requests should go to the same endpoint. tried, which may be nil, has the endpoints that already
// failed for this request. They are chosen again only when no other is left.
//
// When no endpoint is available, Pick chooses from those that responded to their last health check or were only
// ejected. When there are none of those, it chooses from all. With outlier detection it returns nil when the
// circuits of all endpoints are open; RetryAfter then says for how long. The caller must call Do with the result.
func (s *Service) Pick(hash uint64, tried *Tried) *Endpoint {
	t := s.table.Load()
	for _, m := range t.trials {
		if !tried.has(m.Endpoint) && m.state.admit() {
			return m.Endpoint
		}
	}
	if t.allOpen {
		return nil
	}
	if t.backups != nil && tried.all(t.members) && !tried.all(t.backups.members) {
		t = t.backups
	}
	if len(t.members) == 1 {
		return t.members[0].Endpoint
	}
	if tried != nil && tried.n >= len(t.members) && tried.all(t.members) {
		tried = nil
	}
	return t.pick(s.balance, s.group, hash, tried)
}

// Find returns the endpoint with this [Endpoint.ID] if it gets requests now and was not tried yet, else nil.
func (s *Service) Find(id uint64, tried *Tried) *Endpoint {
	for _, m := range s.table.Load().members {
		if m.ID() == id && !tried.has(m.Endpoint) {
			return m.Endpoint
		}
	}
	return nil
}

// FindReachable is Find for a request that no other endpoint can serve. It also returns one that is drained, ejected
// or fails its health checks, but none that is down.
func (s *Service) FindReachable(id uint64) *Endpoint {
	if e := s.Find(id, nil); e != nil {
		return e
	}
	for _, m := range s.endpoints() {
		if m.ID() == id && m.state.rank() != down {
			return m.Endpoint
		}
	}
	return nil
}

// ID identifies e among the endpoints of its service. It is the same on every node.
func (e *Endpoint) ID() uint64 { return e.seed }

// CanTryAnother reports whether a request of which nothing was sent should go to another endpoint immediately,
// one that has not been tried yet. err is the error of the last try. The result is false after eight tries, and
// when no endpoint is known to work and the last try timed out while connecting.
func (s *Service) CanTryAnother(tried *Tried, err error) bool {
	f, ok := errors.AsType[*Error](err)
	if !ok || f.Sent || f.BodyRead || tried.n >= len(tried.list) {
		return false
	}
	t := s.table.Load()
	return !(t.panic && f.Kind == ConnectTimeout) && !t.allTried(tried)
}

// RetryAfter returns how long clients should wait when Pick has found no endpoint: at least until the next trial. It
// differs from call to call, so that they do not all come back at once.
func (s *Service) RetryAfter() time.Duration {
	wait := max(time.Second, time.Until(s.table.Load().retryAt))
	return wait + rand.N(wait+2*time.Second)
}

// AllTried reports whether tried has every endpoint that Pick may choose.
func (s *Service) AllTried(tried *Tried) bool { return s.table.Load().allTried(tried) }

// AllOpen reports whether the breaker has opened the circuits of all endpoints.
func (s *Service) AllOpen() bool { return s.table.Load().allOpen }

// AllUnreachable reports whether no endpoint responded to its last health check.
func (s *Service) AllUnreachable() bool { return s.health != nil && s.table.Load().allUnreachable }

// Tried remembers the endpoints to which one request has been sent. The zero value is empty. It holds eight
// endpoints, and a further one replaces the oldest.
type Tried struct {
	list [8]*Endpoint
	n    int
}

// Add records e.
func (t *Tried) Add(e *Endpoint) {
	t.list[t.n%len(t.list)] = e
	t.n++
}

func (t *Tried) has(e *Endpoint) bool {
	return t != nil && slices.Contains(t.list[:min(t.n, len(t.list))], e)
}

func (t *Tried) all(members []member) bool {
	return !slices.ContainsFunc(members, func(m member) bool { return !t.has(m.Endpoint) })
}
