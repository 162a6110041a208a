package upstream

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/backoff"
	"sluice/internal/wait"
)

// circuit says whether an endpoint gets requests.
type circuit uint32

const (
	circuitClosed   circuit = iota // all that the balancing chooses
	circuitOpen                    // none: the endpoint is ejected
	circuitHalfOpen                // a few, whose responses decide what comes next
)

// healthState is what is known about an endpoint's health. It changes seldom, so a lock guards it. Pick does
// not read it but the table that is built from it.
type healthState struct {
	circuit     atomic.Uint32 // a circuit; written under mu
	unreachable atomic.Bool   // the last attempt to connect failed; written under mu
	permits     atomic.Int32  // how many more requests the trial admits
	openings    atomic.Uint64
	owner       atomic.Pointer[Service] // whose table is rebuilt on changes; nil: not in use
	checkNow    wait.Signal             // requests an early health check

	mu         sync.Mutex
	healthy    bool // by the health checks; true before the first
	responded  bool // the last check got an HTTP response, or there was no check
	unchecked  bool // the next check is the first, and decides alone
	joining    bool // until then it gets requests only if no other endpoint is available
	good, bad  int  // consecutive checks
	openUntil  time.Time
	openFor    time.Duration // how long the circuit was last open
	trialAfter uint64        // exchanges up to this number began before the trial
	passed     int           // good responses during the trial
	admittedAt time.Time     // when the trial last had a permit
	overdue    int           // permits that it got since its last good response, because its requests take long
	connectAt  time.Time
	lastError  string
}

// init sets the state of an endpoint of which nothing is known.
func (s *healthState) init() {
	s.checkNow = wait.NewSignal()
	s.resetChecks()
}

func (s *healthState) is(c circuit) bool { return circuit(s.circuit.Load()) == c }

// rank orders endpoints by their health, the best first.
type rank int

const (
	available rank = iota // healthy, not ejected, and accepts connections
	joining               // the same, but its first health check has no result yet
	reachable             // accepts connections, and has responded to its last health check
	down
)

func (s *healthState) rank() rank {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.unreachable.Load(), !s.healthy && !s.responded:
		return down
	case !s.healthy || !s.is(circuitClosed):
		return reachable
	case s.joining:
		return joining
	}
	return available
}

// responds reports whether the last health check got a response.
func (s *healthState) responds() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.healthy || s.responded
}

// open opens a circuit that is not open yet. The time doubles when the endpoint failed again sooner than its
// circuit had been open before.
func (s *healthState) open(b *breaker, now time.Time, e *Endpoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.is(circuitOpen) {
		return false
	}
	if s.openFor > 0 && now.Sub(s.openUntil) < s.openFor {
		s.openFor = min(2*s.openFor, maxOpenFactor*b.openFor)
	} else {
		s.openFor = b.openFor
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
	owner := e.state.owner.Load()
	switch {
	case e.state.is(circuitClosed):
		if owner.detectsOutliers() && e.history.tick(now, e.counts(), owner.breaker.outliers.window) {
			owner.consider(e, now)
		}
	case !owner.hasBreaker():
		if e.closeWithoutTrial(now) {
			e.readmit(owner)
		}
	case e.state.is(circuitHalfOpen):
		e.state.widenTrial(now, owner.table.Load().allOpen)
	case e.beginTrial(now, owner.table.Load().allOpen):
		owner.rebuild()
	}
}

// closeWithoutTrial closes a circuit whose time is over, for an endpoint whose service no longer has a breaker. It
// reports whether it did.
func (e *Endpoint) closeWithoutTrial(now time.Time) bool {
	s := &e.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.is(circuitClosed) || now.Before(s.openUntil) {
		return false
	}
	s.openUntil = now
	e.closeCircuit(now)
	return true
}

// beginTrial makes an open circuit half-open if that is due, and reports whether it did.
func (e *Endpoint) beginTrial(now time.Time, allOpen bool) bool {
	s := &e.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.is(circuitOpen) || !s.trialDue(now, allOpen) {
		return false
	}
	s.openUntil = now // may be earlier than planned, after a successful health check
	s.trialAfter = e.load.Load() >> loadBits
	s.passed = 0
	s.admittedAt = now
	s.overdue = 0
	s.permits.Store(1)
	s.circuit.Store(uint32(circuitHalfOpen))
	return true
}

// How long a trial waits for the responses to its requests before it admits another one. The time doubles with each,
// so that an endpoint that hangs gets few. While all circuits are open, every request that is not admitted fails.
var (
	trialWait        = backoff.Exponential{Min: time.Second, Max: time.Minute}
	trialWaitAllOpen = backoff.Exponential{Min: 100 * time.Millisecond, Max: time.Second}
)

// widenTrial admits another request to a trial whose requests take long, as long polls and uploads do.
func (s *healthState) widenTrial(now time.Time, allOpen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.is(circuitHalfOpen) || s.permits.Load() > 0 {
		s.admittedAt = now
		return
	}
	waits := trialWait
	if allOpen {
		waits = trialWaitAllOpen
	}
	if now.Sub(s.admittedAt) >= waits.After(s.overdue+1) {
		s.admittedAt = now
		s.overdue++
		s.permits.Add(1)
	}
}

// closeCircuit closes the circuit and forgets the failures that opened it. e.state.mu is held.
func (e *Endpoint) closeCircuit(now time.Time) {
	e.history.forget(now, e.counts())
	e.state.permits.Store(0)
	e.state.circuit.Store(uint32(circuitClosed))
	e.streak.n.Store(0)
}

// readmit gives e its share of the requests again, after its circuit has closed. owner may be nil.
func (e *Endpoint) readmit(owner *Service) {
	e.log().Info("upstream readmitted")
	if owner != nil {
		owner.rebuild()
	}
}

// trialDue reports whether an open circuit should admit requests again. An endpoint that accepts no connections
// waits until the registry has connected to it, and an unhealthy one for its checks, unless the circuits of all
// endpoints are open. s.mu is held.
func (s *healthState) trialDue(now time.Time, allOpen bool) bool {
	ready := s.healthy && !s.joining
	return !now.Before(s.openUntil) && !s.unreachable.Load() && (ready || allOpen)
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

// noteTrial records the result of an exchange while the circuit is half-open. Exchanges that began before the
// trial say nothing about it. Each good response admits two more requests, and as many good responses as there
// would be failures to open the circuit close it.
func (e *Endpoint) noteTrial(number uint64, v verdict) {
	s := &e.state
	owner := s.owner.Load()
	if !s.is(circuitHalfOpen) || !owner.hasBreaker() {
		return
	}
	permits := int32(2)
	switch {
	case v == verdictNone:
		permits = 1 // another request takes its place
	case v == verdictGood:
	case owner.table.Load().allOpen:
		if v == verdictFaulty {
			v = verdictGood // there is no better endpoint for the request, and this one responds
		}
	case owner.othersFail(e):
		v = verdictNone
	}
	s.mu.Lock()
	if !s.is(circuitHalfOpen) || number <= s.trialAfter {
		s.mu.Unlock()
		return
	}
	if v == verdictGood {
		s.passed++
		s.overdue = 0
	}
	failed := v == verdictFailed || v == verdictFaulty
	passed := s.passed >= owner.breaker.errors
	if passed {
		e.closeCircuit(time.Now())
	} else if !failed {
		s.permits.Add(permits)
	}
	s.mu.Unlock()
	switch {
	case failed:
		if s.open(owner.breaker, time.Now(), e) {
			owner.rebuild()
		}
	case passed:
		e.readmit(owner)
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
