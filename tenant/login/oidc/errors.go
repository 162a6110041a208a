package oidc

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"golang.org/x/oauth2"

	"sluice/internal/backoff"
	"sluice/internal/weburl"
)

// ErrGrantEnded marks the provider's word that a code or a refresh token is no longer valid.
var ErrGrantEnded = errors.New("the grant has ended")

// Outage is a failure after which the same request may succeed.
type Outage struct {
	error
	// Pause is how long the provider wants no requests of this client; 0: it does not say so.
	Pause time.Duration
}

const (
	defaultPause = 2 * time.Second // after a 429 that names no time
	// maxPause bounds what one response can do to all sessions. The providers' rate limits count seconds or minutes.
	maxPause = 15 * time.Minute
)

// temporaryCodes say by themselves that a later request may succeed (RFC 6749 §4.1.2.1, RFC 8628 §3.5).
var temporaryCodes = []string{"server_error", "temporarily_unavailable", "slow_down"}

// IsTemporary reports whether the code of an error response says that the fault is the provider's, and will pass.
func IsTemporary(code string) bool { return slices.Contains(temporaryCodes, code) }

// tokenError turns the failure of a token request into an [Outage], [ErrGrantEnded], or another error for a fault of
// the client's settings.
//
// The status decides, because providers do not agree on the codes: Auth0 sends access_denied with the 429 of its rate
// limit, and dex and Zitadel send invalid_request with 400 for a dead refresh token. dex also sends it with 500.
func tokenError(err error, isRefresh bool) error {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return &Outage{error: fmt.Errorf("the identity provider returns no token: %w", weburl.Error(err))}
	}
	status, code := refused.Response.StatusCode, refused.ErrorCode
	err = fmt.Errorf("the identity provider rejects the token request (%d %.64s %.300s)",
		status, cmp.Or(code, "without a reason"), refused.ErrorDescription)
	fromProxy := code == "" // such as the page of a firewall in front of the provider
	switch {
	case isTemporaryStatus(status), IsTemporary(code), fromProxy:
		return &Outage{error: err, Pause: pauseOf(refused.Response, time.Now())}
	case rejectsClient(status, code):
		return fmt.Errorf("%w; check client_id and client_secret", err)
	case isRefresh, code == "invalid_grant":
		return fmt.Errorf("%w: %w", ErrGrantEnded, err)
	}
	return err
}

func isTemporaryStatus(status int) bool {
	return status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

// rejectsClient reports whether an error is about the client's credentials. A new log-in would fail likewise, and the
// refresh token is good again once they are corrected. Not all providers use the code of RFC 6749 §5.2 for it.
func rejectsClient(status int, code string) bool {
	if status == http.StatusUnauthorized && (code == "access_denied" || code == "unauthorized_client") {
		return true
	}
	return code == "invalid_client"
}

// pauseOf returns how long an error response asks the client to wait. Auth0 and Okta name the end of their rate limit
// in fields of their own, in Unix seconds.
func pauseOf(resp *http.Response, now time.Time) time.Duration {
	pause := backoff.RetryAfter(resp.Header, now)
	if pause > 0 || resp.StatusCode != http.StatusTooManyRequests {
		return min(pause, maxPause)
	}
	reset := cmp.Or(resp.Header.Get("X-RateLimit-Reset"), resp.Header.Get("X-Rate-Limit-Reset"))
	seconds, err := strconv.ParseUint(reset, 10, 32)
	if err != nil {
		return defaultPause
	}
	return min(max(time.Unix(int64(seconds), 0).Sub(now), defaultPause), maxPause)
}
