package authz

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"sluice/conf"
	"sluice/proxy/upstream"
)

// Service says where and how subrequests are sent.
type Service struct {
	*upstream.Service
	Host     string // "": not configured
	Timeouts upstream.Timeouts

	Attempts    int
	RetryBudget float64
	// QuickConnect is how long a subrequest waits for TCP when it can go to another endpoint.
	QuickConnect time.Duration
}

// mayRetry reports whether a subrequest is sent again after a failed attempt: to another endpoint, or on a new
// connection in place of an idle one. It changes nothing, so it does not matter whether it has arrived.
func (s *Service) mayRetry(attempt int, tried *upstream.Tried, err error) bool {
	if s.CanTryAnother(tried, err) {
		return true
	}
	hasAlternative := !s.AllTried(tried) || upstream.MaybeStale(err)
	return attempt < s.Attempts && hasAlternative && s.Budget().Take(time.Now(), s.RetryBudget)
}

// maxResponseBody bounds the body of an authorizer's response.
const maxResponseBody = 1 << 20

var errAllOpen = errors.New("the circuits of all upstreams are open")

// exchange is the state of one subrequest.
type exchange struct {
	header http.Header
	out    upstream.Request
	in     upstream.Response
}

var exchanges = sync.Pool{New: func() any { return &exchange{header: http.Header{}} }}

func (x *exchange) release() {
	x.in.Close()
	x.out.Release()
	clear(x.header)
	exchanges.Put(x)
}

// send sends the subrequest about r, and reads the whole response.
func (x *exchange) send(ctx context.Context, a *Authorizer, r *Request) (*Result, error) {
	sub, err := a.Subrequest(r, x.header)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.Timeout.Std())
	defer cancel()
	svc := &a.Options.Service
	svc.Budget().Count(r.Start)
	var tried upstream.Tried
	newConn := false
	for attempt := 1; ; attempt++ {
		e := svc.Pick(r.Affinity, &tried)
		if e == nil {
			return nil, errAllOpen
		}
		tried.Add(e)
		x.prepare(a, r, &sub, !svc.AllTried(&tried))
		x.out.MayRetry = attempt < svc.Attempts && svc.RetryBudget > 0
		x.out.NewConn = newConn
		result, err := x.roundTrip(ctx, e, a)
		switch {
		case err == nil:
			return result, nil
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			return nil, fmt.Errorf("%s gave no answer within %v", e.URL(), a.Timeout)
		case ctx.Err() != nil || !svc.mayRetry(attempt, &tried, err):
			return nil, fmt.Errorf("%s: %w", e.URL(), err)
		}
		newConn = upstream.MaybeStale(err)
	}
}

// prepare builds the request for one attempt. others says that another endpoint can be tried after it.
func (x *exchange) prepare(a *Authorizer, r *Request, sub *Subrequest, others bool) {
	svc := &a.Options.Service
	x.out.Release()
	x.out = upstream.Request{Method: sub.Method, Target: sub.Target, Header: sub.Header, Host: svc.Host}
	// The upstream's own timeout ends first, so that an endpoint that hangs counts as failed for the circuit breaker.
	limit := a.Timeout.Std() * 9 / 10
	x.out.Timeouts.Connect = min(cmp.Or(svc.Timeouts.Connect, limit), limit)
	x.out.Timeouts.Header = min(svc.Timeouts.Header, limit)
	if others {
		x.out.Timeouts.Reach = svc.QuickConnect
	}
	if p := a.Authorizer.Protocol; x.out.Host == "" && (p == conf.AuthRequest || p == conf.ExtAuthz) {
		x.out.Host = r.Host
	}
	for _, value := range sub.Header["Proxy-Authorization"] { // for this hop, but authorizers verify it
		x.out.Set = append(x.out.Set, upstream.Field{Name: "Proxy-Authorization", Value: value})
	}
	if len(sub.Body) > 0 {
		x.out.Body, x.out.BodyLength = bytes.NewReader(sub.Body), int64(len(sub.Body))
	}
}

func (x *exchange) roundTrip(ctx context.Context, e *upstream.Endpoint, a *Authorizer) (*Result, error) {
	if err := e.Do(ctx, &x.out, &x.in); err != nil {
		return nil, err
	}
	defer x.in.Close()
	if x.in.BodyLength == 0 {
		return a.Read(x.in.Status, x.in.Header, nil), nil
	}
	body, err := io.ReadAll(io.LimitReader(&x.in, maxResponseBody+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxResponseBody {
		return nil, errors.New("its response is larger than 1 MiB")
	}
	return a.Read(x.in.Status, x.in.Header, body), nil
}
