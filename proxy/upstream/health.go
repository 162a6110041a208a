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
	"sluice/internal/wait"
)

// maxProbeBody is how much of a health check's response is read before the connection is closed.
const maxProbeBody = 64 << 10

// checkHealth checks the endpoint repeatedly until ctx ends. host is for the Host field; "": the URL's.
func (e *Endpoint) checkHealth(ctx context.Context, c conf.Health, host string) {
	interval := cmp.Or(c.Interval.Std(), 5*time.Second)
	for ctx.Err() == nil {
		status, err := e.probeHealth(ctx, c, host)
		if ctx.Err() != nil {
			return
		}
		e.noteCheck(c, status, err)
		// The interval varies by a tenth, so that many nodes do not check at the same moment.
		_ = wait.Sleep(ctx, time.Duration(float64(interval)*(0.9+0.2*rand.Float64())))
	}
}

// probeHealth makes one check. Over HTTP/1.1 it uses a new connection: the check then also shows whether the
// upstream accepts connections, and does not fail because the pool is exhausted.
func (e *Endpoint) probeHealth(ctx context.Context, c conf.Health, host string) (status int, err error) {
	most := cmp.Or(c.Timeout.Std(), 2*time.Second)
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	out := Request{
		Method: http.MethodGet, Target: "/" + strings.TrimPrefix(cmp.Or(c.Path, "/health"), "/"), Host: host,
		Set: []Field{{"User-Agent", "sluice-health"}}, Timeouts: Timeouts{Connect: most},
	}
	in := Response{e: e, probe: true}
	if f := in.doProbe(ctx, &out); f != nil {
		return 0, f
	}
	defer in.Close()
	io.Copy(io.Discard, io.LimitReader(&in, maxProbeBody))
	return in.Status, nil
}

// doProbe is like do, but outside the pool's limits.
func (in *Response) doProbe(ctx context.Context, out *Request) *Error {
	e := in.e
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
	f, _ := in.try(ctx, c, out, message)
	return f
}

// noteCheck records the result of a check, and changes the state after enough consecutive results.
func (e *Endpoint) noteCheck(c conf.Health, status int, err error) {
	s := &e.state
	s.mu.Lock()
	wasHealthy := s.healthy
	hadResponded := s.responded
	s.responded = err == nil
	if err == nil && status >= 200 && status < 400 {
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
		if err == nil {
			err = fmt.Errorf("status %d", status)
		}
		s.lastError = "health check: " + err.Error()
		if s.bad >= cmp.Or(c.Unhealthy, 2) {
			s.healthy = false
		}
	}
	healthy := s.healthy
	changed := healthy != wasHealthy || s.responded != hadResponded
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

// resetChecks clears the results of health checks, because the service has none any more.
func (s *healthState) resetChecks() {
	s.mu.Lock()
	s.healthy, s.responded = true, true
	s.good, s.bad = 0, 0
	s.mu.Unlock()
}
