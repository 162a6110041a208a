package upstream

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"sluice/conf"
)

// maxProbeBody is how much of a health check's response is read before the connection is closed.
const maxProbeBody = 64 << 10

// checkHealth checks the endpoint repeatedly until ctx ends. host is for the Host field; "": the URL's.
func (e *Endpoint) checkHealth(ctx context.Context, c conf.Health, host string) {
	interval := cmp.Or(c.Interval.Std(), 5*time.Second)
	p := &prober{e: e, conf: c, host: host}
	for ctx.Err() == nil {
		responded, err := p.check(ctx)
		if ctx.Err() != nil {
			return
		}
		e.noteCheck(c, responded, err)
		// The interval varies by a tenth, so that many nodes do not check at the same moment.
		pause := time.Duration(float64(interval) * (0.9 + 0.2*rand.Float64()))
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		case <-e.state.checkNow:
		}
	}
}

// prober makes the health checks of one endpoint, one at a time.
type prober struct {
	e    *Endpoint
	conf conf.Health
	host string

	warned bool // that the gRPC server has no health service
}

func (p *prober) timeout() time.Duration { return cmp.Or(p.conf.Timeout.Std(), 2*time.Second) }

// check makes one check. The error says why it has failed, and responded whether it got an HTTP response.
func (p *prober) check(ctx context.Context) (responded bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, p.timeout())
	defer cancel()
	if p.conf.IsGRPC() {
		return p.checkGRPC(ctx)
	}
	path := "/" + strings.TrimPrefix(cmp.Or(p.conf.Path, "/health"), "/")
	in, _, err := p.send(ctx, &Request{Method: http.MethodGet, Target: path})
	switch {
	case err != nil:
		return false, err
	case isGRPC(in.Header): // many gRPC servers reject a GET with status 200
		return p.checkDetectedGRPC(ctx)
	case in.Status < 200 || in.Status >= 400:
		return true, fmt.Errorf("status %d", in.Status)
	}
	return true, nil
}

// send sends the request of a check, and returns the closed response with its body. Over HTTP/1.1 it uses a new
// connection: the check then also shows whether the upstream accepts connections, and does not fail because the pool
// is exhausted.
func (p *prober) send(ctx context.Context, out *Request) (in *Response, body []byte, err error) {
	defer out.Release()
	out.Host = p.host
	out.Set = []Field{{"User-Agent", "sluice-health"}}
	out.Timeouts.Connect = p.timeout()
	in = &Response{e: p.e, probe: true}
	if f := in.doProbe(ctx, out); f != nil {
		return nil, nil, f
	}
	defer in.Close()
	body, _ = io.ReadAll(io.LimitReader(in, maxProbeBody)) // the status counts, or else the trailer is missing
	return in, body, nil
}

// doProbe is like do, but outside the pool's limits.
func (in *Response) doProbe(ctx context.Context, out *Request) *Error {
	e := in.e
	if f := out.bufferBody(ctx, in); f != nil {
		return f
	}
	if e.speaksHTTP2() {
		return in.doHTTP2(ctx, out)
	}
	message, err := e.message(out)
	if err != nil {
		return &Error{Kind: Invalid, Cause: err}
	}
	c, err := e.dial(ctx, out.Timeouts, true)
	if err == errIsHTTP2 {
		return in.doHTTP2(ctx, out)
	}
	if err != nil {
		f := connectFailure(ctx, err)
		if f.Kind == Connect {
			e.noteError("health check: " + f.Error())
			e.noteUnreachable()
		}
		return f
	}
	e.noteConnected()
	c.noReuse = true
	e.pool.open.Add(1)
	e.pool.add(c)
	stop := context.AfterFunc(ctx, func() { c.sock.Close() })
	defer stop()
	f := in.try(ctx, c, out, message)
	return f
}

// noteCheck records the result of a check, and changes the state after enough consecutive results. The first
// result is enough.
func (e *Endpoint) noteCheck(c conf.Health, responded bool, err error) {
	s := &e.state
	s.mu.Lock()
	wasHealthy := s.healthy
	hadResponded := s.responded
	wasJoining := s.joining
	first := s.unchecked
	s.unchecked, s.joining = false, false
	s.responded = responded
	if err == nil {
		s.good++
		s.bad = 0
		if s.good >= cmp.Or(c.Healthy, 1) {
			s.healthy = true
			// The endpoint works again, so its trial begins now. For an outlier that is so only if the checks had
			// failed, too: else they do not see what is wrong.
			checksSeeIt := !wasHealthy || !s.owner.Load().detectsOutliers()
			if s.is(circuitOpen) && checksSeeIt {
				s.openUntil = time.Time{}
			}
		}
	} else {
		s.good = 0
		s.bad++
		s.lastError = "health check: " + err.Error()
		if first || s.bad >= cmp.Or(c.Unhealthy, 2) {
			s.healthy = false
		}
	}
	healthy := s.healthy
	changed := healthy != wasHealthy || s.responded != hadResponded || wasJoining
	owner := s.owner.Load()
	reason := s.lastError
	s.mu.Unlock()
	if healthy && !wasHealthy {
		e.log().Info("upstream healthy")
	} else if wasHealthy && !healthy {
		e.log().Warn("upstream unhealthy", "error", reason)
	}
	if changed && owner != nil {
		owner.rebuild()
	}
	if healthy && !e.state.is(circuitClosed) {
		e.checkCircuit(time.Now())
	}
}

// FailsChecks reports whether the health checks have marked e as down.
func (e *Endpoint) FailsChecks() bool {
	e.state.mu.Lock()
	defer e.state.mu.Unlock()
	return !e.state.healthy
}

// resetChecks clears the results of health checks, because the service has none any more.
func (s *healthState) resetChecks() {
	s.mu.Lock()
	s.healthy, s.responded = true, true
	s.unchecked, s.joining = true, false
	s.good, s.bad = 0, 0
	s.mu.Unlock()
}

// join keeps requests from an endpoint that may still be starting, until a health check has passed. Without health
// checks, resetChecks ends that when the endpoint comes into use.
func (s *healthState) join() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.healthy {
		s.unchecked, s.joining = true, true
	}
}
