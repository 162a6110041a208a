package forward

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"sluice/conf"
	"sluice/internal/backoff"
	"sluice/internal/wait"
	"sluice/proxy/upstream"
)

// retryRules select the failed tries that are repeated.
type retryRules struct {
	attempts int
	kinds    uint32 // bit set of upstream.Kind, for idempotent requests
	statuses []int
	budget   float64
	backoff  time.Duration

	unbudgeted bool // a rule of the Gateway API sets the number of tries
}

const (
	// maxBackoff bounds the pause before a try, unless the service asks for a longer one.
	maxBackoff = time.Second
	// maxRetryAfter is the longest Retry-After of a 503 for which a request waits. Longer ones are for the client.
	maxRetryAfter = 2 * time.Second
)

// retryKinds maps each word of retry.on to the failures that it covers.
var retryKinds = map[string][]upstream.Kind{
	"connect": {upstream.Connect, upstream.ConnectTimeout, upstream.Exhausted, upstream.Stale},
	"reset":   {upstream.Reset, upstream.Malformed},
	"timeout": {upstream.HeaderTimeout},
}

func compileRetry(c *conf.Retry) retryRules {
	rules := retryRules{attempts: c.Attempts, budget: float64(c.Budget), backoff: c.Backoff.Std()}
	for _, on := range c.On {
		for _, k := range retryKinds[on] {
			rules.kinds |= 1 << k
		}
		if status, err := strconv.Atoi(on); err == nil {
			rules.statuses = append(rules.statuses, status)
		}
	}
	return rules
}

func (r *retryRules) onStatus(status int) bool { return slices.Contains(r.statuses, status) }

// retriesReset reports whether the rules allow another try if the connection breaks in this one.
func (r *retryRules) retriesReset(attempt int) bool {
	onReset := r.kinds&(1<<upstream.Reset) != 0
	hasBudget := r.unbudgeted || r.budget > 0
	return attempt < r.attempts && onReset && hasBudget
}

// pause returns how long to wait before try attempt+1: exponential backoff with jitter.
func (r *retryRules) pause(attempt int) time.Duration {
	return backoff.Jitter(backoff.Exponential{Min: r.backoff, Max: maxBackoff}.After(attempt))
}

// retryRules returns the rules of the route, or else of the service.
func (x *Exchange) retryRules() *retryRules { return cmp.Or(x.route.retry, &x.service.retry) }

// tryAgain reports whether the request should be sent again after a try that ended with err or has a response. It
// closes the response then, and waits before a request goes to an upstream that has failed already.
func (x *Exchange) tryAgain(attempt int, err error) bool {
	rules, svc := x.retryRules(), x.service
	failed := err != nil || rules.onStatus(x.In.Status)
	if !failed || x.Head.HTTP.Context().Err() != nil {
		return false
	}
	sent := true // perhaps, so that it counts as a request to the service
	if err != nil {
		failure, ok := errors.AsType[*upstream.Error](err)
		if !ok || !x.mayRepeat(rules, failure) {
			return false
		}
		if x.pinned == nil && svc.CanTryAnother(&x.tried, err) {
			return true
		}
		sent = failure.Kind != upstream.Connect
	} else if !upstream.Idempotent(x.out.Method) || !x.out.CanResend() {
		return false
	}
	if attempt >= rules.attempts || svc.AllOpen() {
		return false
	}
	var pause time.Duration
	if svc.AllTried(&x.tried) && !upstream.MaybeStale(err) {
		pause = rules.pause(attempt)
		if err == nil {
			pause = max(pause, x.retryAfter())
		}
		if pause > maxRetryAfter || time.Until(x.out.Deadline) <= pause {
			return false
		}
	}
	if sent && !rules.unbudgeted && !svc.Budget().Take(time.Now(), rules.budget) {
		return false
	}
	if err == nil {
		x.In.Close()
	}
	return pause == 0 || x.rest(pause)
}

// retryAfter returns how long a 503 asks to wait.
func (x *Exchange) retryAfter() time.Duration {
	if x.In.Status != http.StatusServiceUnavailable {
		return 0
	}
	return backoff.RetryAfter(x.In.Header, time.Now())
}

// rest waits for d. It returns false when the client has gone.
func (x *Exchange) rest(d time.Duration) bool {
	if wait.Sleep(x.Head.HTTP.Context(), d) != nil {
		return false
	}
	x.Waited += d
	return true
}

// mayRepeat reports whether a failed try may be repeated without doing something twice: nothing of it was sent, or
// the method is idempotent. In both cases the body must still be complete.
func (x *Exchange) mayRepeat(rules *retryRules, failed *upstream.Error) bool {
	if failed.BodyRead || x.wroteInterim || rules.attempts < 2 {
		return false
	}
	kind := failed.Kind
	if kind == upstream.Reset && !failed.Sent {
		kind = upstream.Connect // the same as no connection
	}
	return rules.kinds&(1<<kind) != 0 && (!failed.Sent || upstream.Idempotent(x.out.Method))
}
