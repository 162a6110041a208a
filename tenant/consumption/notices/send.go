package notices

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/internal/webhook"
	"sluice/telemetry"
	"sluice/tenant/store"
)

const (
	// requestTimeout is the longest wait for the receiver.
	requestTimeout = 15 * time.Second
	// takenFor is how long other nodes leave a notice to the one that has taken it.
	takenFor = time.Minute
	// saveTimeout bounds saving the result, which goes on when the node stops.
	saveTimeout = 2 * time.Second
	// StopGrace is how long [Service.Run] may need to return: a request in flight is finished, so that its notice is
	// not sent again.
	StopGrace = requestTimeout + saveTimeout
)

var (
	// noticeRetry is the delay of a notice that has failed, on all nodes.
	noticeRetry = callout.Retry{Min: 5 * time.Second, Max: time.Hour, MaxRetryAfter: time.Hour}
	// receiverRetry is how long this node then sends no other notice.
	receiverRetry = callout.Retry{Min: sendInterval, Max: sendInterval, MaxRetryAfter: 5 * time.Minute}
)

// sendAll sends notices until ctx ends.
func (s *Service) sendAll(ctx context.Context) {
	defer func() { s.client.CloseIdleConnections() }()
	next := func(ctx context.Context, _ bool) bool { return wait.Sleep(ctx, sendInterval) == nil }
	callout.Loop{Retry: receiverRetry, Next: next, Deliver: s.sendDue}.Run(ctx)
}

// useTLS replaces the client.
func (s *Service) useTLS(files conf.ReceiverTLS) {
	s.clientTLS = files
	s.client = newClient(files)
}

func newClient(files conf.ReceiverTLS) *http.Client {
	return callout.NewClient(callout.Options{TLS: callout.TLS(files), Conns: 1})
}

// sendDue sends the notices whose time has come, the oldest first. It stops at the first failure, so that a receiver
// that is down gets at most one request in each sendInterval from a node.
func (s *Service) sendDue(ctx context.Context) error {
	c := s.o.Config().Notices
	if c == nil {
		return nil
	}
	if files := c.TLS.OrZero(); files != s.clientTLS {
		s.client.CloseIdleConnections()
		s.useTLS(files)
	}
	for _, e := range s.due(s.o.Now()) {
		if ctx.Err() != nil {
			return nil
		}
		err := s.send(ctx, c, e)
		if err != nil && !errors.Is(err, store.ErrChanged) {
			s.o.Log.Warn("a notice is not delivered yet", "id", e.MessageID, telemetry.KeyError, err)
			return err
		}
	}
	return nil
}

func (s *Service) due(now time.Time) (list []entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if e.Body != nil && !now.Before(e.Next) && now.Before(e.expires) {
			list = append(list, e)
		}
	}
	slices.SortFunc(list, func(a, b entry) int { return cmp.Compare(a.revision, b.revision) })
	return list
}

// send takes a notice, posts it, and saves the result. The error is ErrChanged when another node has taken it.
func (s *Service) send(ctx context.Context, c *conf.Notices, e entry) error {
	e.Tries++
	e.Next = s.o.Now().Add(takenFor)
	e, err := s.save(ctx, e)
	if err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	postErr := s.post(ctx, s.client, c, e)
	if postErr == nil {
		e = entry{id: e.id, revision: e.revision, expires: e.expires}
	} else {
		e.Next = s.o.Now().Add(noticeRetry.After(e.Tries, postErr))
		e.Error = postErr.Error()
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	_, err = s.save(ctx, e)
	return cmp.Or(postErr, err)
}

// Test sends a sample to the receiver of the settings c, once, and returns why that has not taken it.
func (s *Service) Test(ctx context.Context, c *conf.Notices) error {
	client := newClient(c.TLS.OrZero())
	defer client.CloseIdleConnections()
	n := sample(s.o.Now().UTC())
	return s.post(ctx, client, c, entry{MessageID: "msg_" + n.id, Body: must.PlainJSON(n)})
}

func (s *Service) post(ctx context.Context, client *http.Client, c *conf.Notices, e entry) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	p := callout.Request{URL: c.URL.Reveal(), ContentType: "application/json", Body: e.Body, Header: http.Header{}}
	key := must.Get(conf.SigningKey(c.Secret)) // conf has checked it
	webhook.Sign(p.Header, key, e.MessageID, s.o.Now(), p.Body)
	response, err := p.Send(ctx, client, 64<<10) // it is read so that the connection can be used again
	if err != nil || response.StatusCode/100 == 2 {
		return err
	}
	err = fmt.Errorf("it returned %d%s", response.StatusCode, webhook.Hint(p.Header, response.StatusCode))
	return callout.Later(err, response.RetryAfter)
}
