package proxy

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
	"sluice/proxy/authz"
	"sluice/proxy/upstream"
)

// maxAuthorizerBody bounds the body of an authorizer's response.
const maxAuthorizerBody = 1 << 20

// question is the state of one exchange with an authorizer.
type question struct {
	header http.Header
	out    upstream.Request
	in     upstream.Response
}

var questions = sync.Pool{New: func() any { return &question{header: http.Header{}} }}

func (x *question) release() {
	x.in.Close()
	x.out.Release()
	clear(x.header)
	questions.Put(x)
}

// ask sends the question, and reads the whole response. A question changes nothing, so it goes to another endpoint
// after any failure, as often as the service's retry allows.
func (x *question) ask(req *request, a *authorizer, about *authz.Request) (*authz.Answer, error) {
	q, err := a.Question(about, x.header)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(req.r.Context(), a.Timeout.Std())
	defer cancel()
	svc := a.service
	svc.Budget().Count(req.start)
	var tried upstream.Tried
	for attempt := 1; ; attempt++ {
		e := svc.Pick(req.hashFor(svc), &tried)
		if e == nil {
			return nil, errAllOpen
		}
		tried.Add(e)
		x.prepare(req, a, &q, !svc.AllTried(&tried))
		answer, err := x.exchange(ctx, e, a)
		switch {
		case err == nil:
			return answer, nil
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			return nil, fmt.Errorf("%s gave no answer within %v", e.URL(), a.Timeout)
		case ctx.Err() == nil && (svc.CanTryAnother(&tried, err) ||
			attempt < svc.retry.attempts && !svc.AllTried(&tried) && svc.Budget().Take(time.Now(), svc.retry.budget)):
		default:
			return nil, fmt.Errorf("%s: %w", e.URL(), err)
		}
	}
}

// prepare builds the request for one try. others says that another endpoint can be tried after it.
func (x *question) prepare(req *request, a *authorizer, q *authz.Question, others bool) {
	x.out.Release()
	x.out = upstream.Request{Method: q.Method, Target: q.Target, Header: q.Header, Host: a.service.host}
	// The upstream's own timeout ends first, so that an endpoint that hangs counts as failed for eject and breaker.
	t, most := a.service.timeouts, a.Timeout.Std()*9/10
	x.out.Timeouts = upstream.Timeouts{Connect: min(cmp.Or(t.Connect, most), most), Header: min(t.Header, most)}
	if others {
		x.out.Timeouts.Reach = quickConnect
	}
	if p := a.Authorizer.Protocol; x.out.Host == "" && (p == conf.AuthRequest || p == conf.ExtAuthz) {
		x.out.Host = req.origin.host
	}
	for _, value := range q.Header["Proxy-Authorization"] { // for this hop, but authorizers verify it
		x.out.Set = append(x.out.Set, upstream.Field{Name: "Proxy-Authorization", Value: value})
	}
	if len(q.Body) > 0 {
		x.out.Body, x.out.BodyLength = bytes.NewReader(q.Body), int64(len(q.Body))
	}
}

func (x *question) exchange(ctx context.Context, e *upstream.Endpoint, a *authorizer) (*authz.Answer, error) {
	if err := e.Do(ctx, &x.out, &x.in); err != nil {
		return nil, err
	}
	defer x.in.Close()
	var body []byte
	if x.in.BodyLength != 0 {
		var err error
		if body, err = io.ReadAll(io.LimitReader(&x.in, maxAuthorizerBody+1)); err != nil {
			return nil, err
		}
	}
	if len(body) > maxAuthorizerBody {
		return nil, errors.New("its response is larger than 1 MiB")
	}
	return a.Read(x.in.Status, x.in.Header, body), nil
}
