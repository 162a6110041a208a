package upstream

import (
	"cmp"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
)

// circuit says whether an endpoint gets requests.
type circuit uint32

const (
	circuitClosed  circuit = iota // all that the balancing chooses
	circuitOpen                   // none: the endpoint is ejected
	circuitOnTrial                // a few, whose responses decide what comes next
)

// healthState is what is known about an endpoint's health. It changes seldom, so a lock guards it. Pick does
// not read it but the table that is built from it.
type healthState struct {
	circuit     atomic.Uint32 // a circuit; written under mu
	unreachable atomic.Bool   // the last attempt to connect failed; written under mu
	permits     atomic.Int32  // how many more requests the trial admits
	openings    atomic.Uint64
	owner       atomic.Pointer[Service] // whose table is rebuilt on changes; nil: not in use

	mu         sync.Mutex
	healthy    bool // by the health checks; true before the first
	responded  bool // the last check got an HTTP response, or there was no check
	good, bad  int  // consecutive checks
	openUntil  time.Time
	openFor    time.Duration // how long the circuit was last open
	trialAfter uint64        // exchanges up to this number began before the trial
	passed     int           // good responses during the trial
	connectAt  time.Time
	lastError  string
}

func (s *healthState) is(c circuit) bool { return circuit(s.circuit.Load()) == c }

// rank orders endpoints by their health, the best first.
type rank int

const (
	available rank = iota // healthy, not ejected, and accepts connections
	reachable             // accepts connections, and has responded to its last health check
	down
)

func (s *healthState) rank() rank {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.unreachable.Load(), !s.healthy && !s.responded:
		return down
	case s.healthy && s.is(circuitClosed):
		return available
	}
	return reachable
}

// responds reports whether the last health check got a response.
func (s *healthState) responds() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.healthy || s.responded
}

// maxOpenFactor bounds the time that a circuit is open to this many times the configured one.
const maxOpenFactor = 10

// circuitRules are a service's settings for the circuits of its endpoints: its section eject or breaker.
type circuitRules struct {
	errors  int           // failures in a row that open a circuit
	openFor time.Duration // the first time
	maxOpen float64       // eject: the largest share of circuits that may be open
	breaker *breakerRules // nil: eject
}

// compileCircuit returns nil when no circuit ever opens.
func compileCircuit(c *conf.Service) *circuitRules {
	switch {
	case c.Breaker != nil:
		b := c.Breaker
		return &circuitRules{
			errors: cmp.Or(b.Errors, 5), openFor: cmp.Or(b.For.Std(), 5*time.Second),
			breaker: &breakerRules{
				share: cmp.Or(float64(b.Failures), 0.25), requests: cmp.Or(b.Requests, 20),
				window: cmp.Or(b.Window.Std(), 10*time.Second),
			},
		}
	case c.Eject != nil:
		e := c.Eject
		return &circuitRules{
			errors: cmp.Or(e.Errors, 5), openFor: cmp.Or(e.For.Std(), 30*time.Second),
			maxOpen: cmp.Or(float64(e.Max), 0.5),
		}
	}
	return nil
}

// hasBreaker reports whether open circuits get trial requests, and no others. s may be nil.
func (s *Service) hasBreaker() bool { return s != nil && s.circuit != nil && s.circuit.breaker != nil }

// consider opens the circuit of e if its failures call for it.
func (s *Service) consider(e *Endpoint, now time.Time) {
	if s.shouldOpen(e, now) && e.state.open(s.circuit, now, e) {
		s.rebuild()
	}
}

func (s *Service) shouldOpen(e *Endpoint, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !e.state.is(circuitClosed) {
		return false
	}
	all := s.endpoints()
	if s.hasBreaker() {
		return s.breaks(e, all, now)
	}
	out := 1
	for _, m := range all {
		if m.Endpoint != e && !m.state.is(circuitClosed) {
			out++
		}
	}
	return e.streak.hard() >= s.circuit.errors && (out <= int(s.circuit.maxOpen*float64(len(all))) || hasBackupFor(e, all))
}

// open opens a circuit that is not open yet. The time doubles when the endpoint failed again sooner than its
// circuit had been open before.
func (s *healthState) open(c *circuitRules, now time.Time, e *Endpoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.is(circuitOpen) {
		return false
	}
	if s.openFor > 0 && now.Sub(s.openUntil) < s.openFor {
		s.openFor = min(2*s.openFor, maxOpenFactor*c.openFor)
	} else {
		s.openFor = c.openFor
	}
	s.openUntil = now.Add(s.openFor)
	if s.is(circuitClosed) {
		s.openings.Add(1)
		e.log().Warn("upstream ejected", "for", s.openFor, "error", s.lastError)
	}
	s.permits.Store(0)
	s.circuit.Store(uint32(circuitOpen))
	e.streak.n.Or(notClosed)
	return true
}

// checkCircuit ends the time of an open circuit, and looks for endpoints that fail too often. The ticker calls
// it.
func (e *Endpoint) checkCircuit(now time.Time) {
	s := &e.state
	owner := s.owner.Load()
	trial := owner.hasBreaker()
	if s.is(circuitClosed) {
		if trial && e.history.tick(now, e.counts(), owner.circuit.breaker.window) {
			owner.consider(e, now)
		}
		return
	}
	s.mu.Lock()
	next := circuit(s.circuit.Load())
	switch {
	case !trial && (next == circuitOnTrial || !now.Before(s.openUntil)):
		next = circuitClosed
		s.openUntil = now // may be earlier than planned, after a successful health check
	case trial && next == circuitOpen && s.trialDue(now, owner.table.Load().allOpen):
		next = circuitOnTrial
		s.openUntil = now
		s.trialAfter, s.passed = e.load.Load()>>loadBits, 0
		s.permits.Store(1)
	default:
		s.mu.Unlock()
		return
	}
	s.circuit.Store(uint32(next))
	if next == circuitClosed {
		e.streak.n.Store(0)
	}
	s.mu.Unlock()
	if next == circuitClosed {
		e.log().Info("upstream readmitted")
	}
	if owner != nil {
		owner.rebuild()
	}
}

// trialDue reports whether an open circuit should admit requests again. An endpoint that accepts no connections
// waits until the registry has connected to it, and an unhealthy one for its checks, unless the circuits of all
// endpoints are open. s.mu is held.
func (s *healthState) trialDue(now time.Time, allOpen bool) bool {
	return !now.Before(s.openUntil) && !s.unreachable.Load() && (s.healthy || allOpen)
}

// hasten shortens the time that a circuit is still open to at most the given one, and returns its end.
func (s *healthState) hasten(now time.Time, most time.Duration) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if end := now.Add(most); s.openUntil.After(end) {
		s.openUntil = end
	}
	return s.openUntil
}

// admit takes a permit of the trial, if there is one.
func (s *healthState) admit() bool {
	for n := s.permits.Load(); n > 0; n = s.permits.Load() {
		if s.permits.CompareAndSwap(n, n-1) {
			return true
		}
	}
	return false
}

// noteTrial records the result of an exchange while the circuit is not closed. Exchanges that began before the
// trial say nothing about it. Each good response admits two more requests, and as many good responses as there
// would be failures to open the circuit close it.
func (e *Endpoint) noteTrial(number uint64, v verdict) {
	s := &e.state
	owner := s.owner.Load()
	if !s.is(circuitOnTrial) || !owner.hasBreaker() {
		return
	}
	rules := owner.circuit
	admits := int32(2)
	switch {
	case v == verdictNone:
		admits = 1
	case v == verdictGood:
	case owner.table.Load().allOpen:
		if v == verdictFaulty {
			v = verdictGood // there is no better endpoint for the request, and this one responds
		}
	case owner.othersFail(e):
		v = verdictNone
	}
	s.mu.Lock()
	if !s.is(circuitOnTrial) || number <= s.trialAfter {
		s.mu.Unlock()
		return
	}
	if v == verdictGood {
		s.passed++
	}
	done := s.passed >= rules.errors
	switch {
	case done:
		e.history.forget(time.Now(), e.counts())
		s.permits.Store(0)
		s.circuit.Store(uint32(circuitClosed))
		e.streak.n.Store(0)
	case v == verdictGood || v == verdictNone:
		s.permits.Add(admits)
	}
	s.mu.Unlock()
	switch {
	case v == verdictFailed || v == verdictFaulty:
		if s.open(rules, time.Now(), e) {
			owner.rebuild()
		}
	case done:
		e.log().Info("upstream readmitted")
		owner.rebuild()
	}
}

// log returns a logger with the service, the URL and the address of e.
func (e *Endpoint) log() *slog.Logger {
	l := e.reg.opts.Log.With("service", e.id.service, "upstream", e.url)
	if address := e.Address(); address != "" {
		l = l.With("address", address)
	}
	return l
}
