package callout

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"time"

	"sluice/internal/backoff"
)

// Request is a request to a receiver.
type Request struct {
	Method             string // Default: POST
	URL, ContentType   string
	Body               []byte
	Header             http.Header // further fields; may be nil
	Token              string      // bearer, when not empty
	Username, Password string      // otherwise basic authentication, when not empty
}

// Response is the response of a receiver.
type Response struct {
	*http.Response
	Body       []byte        // its beginning
	ReadErr    error         // why that could not be read
	RetryAfter time.Duration // as the receiver asks for, without a bound
}

// Send sends the request, and reads at most maxBytes of the response.
func (r Request) Send(ctx context.Context, client *http.Client, maxBytes int64) (*Response, error) {
	out, err := http.NewRequestWithContext(ctx, cmp.Or(r.Method, http.MethodPost), r.URL, bytes.NewReader(r.Body))
	if err != nil {
		return nil, errors.New("the address is invalid")
	}
	if r.ContentType != "" {
		out.Header.Set("Content-Type", r.ContentType)
	}
	out.Header.Set("User-Agent", "sluice")
	maps.Copy(out.Header, r.Header)
	switch {
	case r.Token != "":
		out.Header.Set("Authorization", "Bearer "+r.Token)
	case r.Username != "":
		out.SetBasicAuth(r.Username, r.Password)
	}
	got, err := client.Do(out)
	if err != nil {
		return nil, errors.Unwrap(err) // it is always a *url.Error
	}
	defer got.Body.Close()
	body, err := io.ReadAll(io.LimitReader(got.Body, maxBytes))
	return &Response{Response: got, Body: body, ReadErr: err, RetryAfter: backoff.RetryAfter(got.Header, time.Now())}, nil
}

// NotSent reports whether a request has failed before the receiver could see any of it.
func NotSent(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	return ok && (failed.Op == "dial" || failed.Op == "proxyconnect")
}

// TimedOut reports whether a receiver may have got a request, and has not responded in time.
func TimedOut(err error) bool { return errors.Is(err, context.DeadlineExceeded) && !NotSent(err) }
