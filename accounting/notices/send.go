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
	"sluice/internal/backoff"
	"sluice/internal/must"
	"sluice/internal/webhook"
	"sluice/store"
	"sluice/telemetry"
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

var retries = backoff.Exponential{Min: 5 * time.Second, Max: time.Hour}

// sendDue sends the notices whose time has come, the oldest first. It stops at the first failure, so that a receiver
// that is down gets at most one request in each sendInterval from a node.
func (s *Service) sendDue(ctx context.Context) {
	c := s.o.Config().Notices
	if c == nil {
		return
	}
	for _, e := range s.due(s.o.Now()) {
		if ctx.Err() != nil {
			return
		}
		err := s.send(ctx, c, e)
		if err != nil && !errors.Is(err, store.ErrChanged) {
			s.o.Log.Warn("a notice is not delivered yet", "id", e.MessageID, telemetry.KeyError, err)
			return
		}
	}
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
	retryAfter, postErr := s.post(ctx, c, e)
	if postErr == nil {
		e = entry{id: e.id, revision: e.revision, expires: e.expires}
	} else {
		delay := max(backoff.Jitter(retries.After(e.Tries)), min(retryAfter, retries.Max))
		e.Next = s.o.Now().Add(delay)
		e.Error = postErr.Error()
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	_, err = s.save(ctx, e)
	return cmp.Or(postErr, err)
}

func (s *Service) post(ctx context.Context, c *conf.Notices, e entry) (retryAfter time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	p := webhook.Post{URL: c.URL.Reveal(), ContentType: "application/json", Body: e.Body, Header: http.Header{}}
	key := must.Get(conf.SigningKey(c.Secret)) // conf has checked it
	webhook.Sign(p.Header, key, e.MessageID, s.o.Now(), p.Body)
	response, err := p.Send(ctx, nil, 64<<10) // it is read so that the connection can be used again
	if err != nil {
		return 0, err
	}
	if status := response.StatusCode; status/100 != 2 {
		err = fmt.Errorf("it returned %d%s", status, webhook.Hint(p.Header, status))
	}
	return backoff.RetryAfter(response.Header, s.o.Now()), err
}
