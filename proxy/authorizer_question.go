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

func (q *question) release() {
	q.in.Close()
	q.out.Release()
	clear(q.header)
	questions.Put(q)
}

// ask sends the question, and reads the whole response. A question changes nothing, so it goes to another endpoint
// after any failure, as often as the service's retry allows.
func (q *question) ask(req *request, a *authorizer, about *authz.Request) (*authz.Answer, error) {
	asked, err := a.Question(about, q.header)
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
		q.prepare(req, a, &asked, !svc.AllTried(&tried))
		answer, err := q.exchange(ctx, e, a)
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
func (q *question) prepare(req *request, a *authorizer, asked *authz.Question, others bool) {
	q.out.Release()
	q.out = upstream.Request{Method: asked.Method, Target: asked.Target, Header: asked.Header, Host: a.service.host}
	// The upstream's own timeout ends first, so that an endpoint that hangs counts as failed for eject and breaker.
	t, most := a.service.timeouts, a.Timeout.Std()*9/10
	q.out.Timeouts = upstream.Timeouts{Connect: min(cmp.Or(t.Connect, most), most), Header: min(t.Header, most)}
	if others {
		q.out.Timeouts.Reach = quickConnect
	}
	if p := a.Authorizer.Protocol; q.out.Host == "" && (p == conf.AuthRequest || p == conf.ExtAuthz) {
		q.out.Host = req.origin.host
	}
	for _, value := range asked.Header["Proxy-Authorization"] { // for this hop, but authorizers verify it
		q.out.Set = append(q.out.Set, upstream.Field{Name: "Proxy-Authorization", Value: value})
	}
	if len(asked.Body) > 0 {
		q.out.Body, q.out.BodyLength = bytes.NewReader(asked.Body), int64(len(asked.Body))
	}
}

func (q *question) exchange(ctx context.Context, e *upstream.Endpoint, a *authorizer) (*authz.Answer, error) {
	if err := e.Do(ctx, &q.out, &q.in); err != nil {
		return nil, err
	}
	defer q.in.Close()
	var body []byte
	if q.in.BodyLength != 0 {
		var err error
		if body, err = io.ReadAll(io.LimitReader(&q.in, maxAuthorizerBody+1)); err != nil {
			return nil, err
		}
	}
	if len(body) > maxAuthorizerBody {
		return nil, errors.New("its response is larger than 1 MiB")
	}
	return a.Read(q.in.Status, q.in.Header, body), nil
}
