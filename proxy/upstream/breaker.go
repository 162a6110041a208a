package upstream

import (
	"cmp"
	"time"

	"sluice/conf"
)

// maxOpenFactor bounds the time that a circuit is open to this many times the configured one.
const maxOpenFactor = 10

// breaker is a service's circuit breaker: the rules for the circuits of its endpoints.
//
// A circuit must not open for failures that are not the endpoint's own. Either of two guards sees to that: outlier
// detection compares the endpoint with the others, and maxOpen keeps a share of the circuits closed.
type breaker struct {
	errors  int           // failures in a row that open a circuit, and good responses that close a half-open one
	openFor time.Duration // the first time

	outliers *outlierRules // nil: maxOpen applies
	maxOpen  float64       // the largest share of circuits that are not closed
}

// compileBreaker compiles the section breaker, or its other spelling eject. It returns nil if there is neither.
func compileBreaker(c *conf.Service) *breaker {
	b := c.CircuitBreaker()
	if b == nil {
		return nil
	}
	if b.EjectOnly {
		return &breaker{
			errors:  cmp.Or(b.Errors, 5),
			openFor: cmp.Or(b.For.Std(), 30*time.Second),
			maxOpen: cmp.Or(float64(b.MaxOpen), 0.5),
		}
	}
	return &breaker{
		errors:  cmp.Or(b.Errors, 5),
		openFor: cmp.Or(b.For.Std(), 5*time.Second),
		outliers: &outlierRules{
			share:    cmp.Or(float64(b.Failures), 0.25),
			requests: cmp.Or(b.Requests, 20),
			window:   cmp.Or(b.Window.Std(), 10*time.Second),
		},
	}
}

// hasBreaker reports whether circuits of the service can open. s may be nil.
func (s *Service) hasBreaker() bool { return s != nil && s.breaker != nil }

// detectsOutliers reports whether the service's breaker compares endpoints with each other. s may be nil.
func (s *Service) detectsOutliers() bool { return s.hasBreaker() && s.breaker.outliers != nil }

// consider opens the circuit of e if its failures call for it.
func (s *Service) consider(e *Endpoint, now time.Time) {
	if s.shouldOpen(e, now) && e.state.open(s.breaker, now, e) {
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
	if s.detectsOutliers() {
		return s.isOutlier(e, all, now)
	}
	if e.streak.hard() < s.breaker.errors {
		return false
	}
	return s.breaker.allowsOneMore(all) || hasBackupFor(e, all)
}

// allowsOneMore reports whether another circuit can open within maxOpen.
func (b *breaker) allowsOneMore(all []member) bool {
	ejected := 0
	for _, m := range all {
		if !m.state.is(circuitClosed) {
			ejected++
		}
	}
	return ejected < int(b.maxOpen*float64(len(all)))
}
