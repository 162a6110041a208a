// Package webhook posts to receivers that the operator has configured. It signs requests as Standard Webhooks 1.0
// (standardwebhooks.com) specifies, so that receivers can verify them with existing libraries.
package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"time"
)

const signature = "Webhook-Signature"

// Client returns a client that follows no redirects, so that credentials and content go only to the configured address.
// A nil transport is the default one.
func Client(transport http.RoundTripper) *http.Client {
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: transport, CheckRedirect: stay}
}

// Post is a request to a receiver.
type Post struct {
	URL, ContentType   string
	Body               []byte
	Header             http.Header // further fields; may be nil
	Token              string      // bearer, when not empty
	Username, Password string      // otherwise basic authentication, when not empty
}

// Response is the response of a receiver.
type Response struct {
	*http.Response
	Body    []byte // its beginning
	ReadErr error  // why that could not be read
}

// Send sends the request with a [Client], and reads at most maxBytes of the response. The error does not contain
// the address, which may be secret.
func (p Post) Send(ctx context.Context, transport http.RoundTripper, maxBytes int64) (*Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, p.URL, bytes.NewReader(p.Body))
	if err != nil {
		return nil, errors.New("the address is invalid")
	}
	r.Header.Set("Content-Type", p.ContentType)
	r.Header.Set("User-Agent", "sluice")
	maps.Copy(r.Header, p.Header)
	switch {
	case p.Token != "":
		r.Header.Set("Authorization", "Bearer "+p.Token)
	case p.Username != "":
		r.SetBasicAuth(p.Username, p.Password)
	}
	got, err := Client(transport).Do(r)
	if err != nil {
		return nil, errors.Unwrap(err) // it is always a *url.Error
	}
	defer got.Body.Close()
	body, err := io.ReadAll(io.LimitReader(got.Body, maxBytes))
	return &Response{Response: got, Body: body, ReadErr: err}, nil
}

// Hint returns what may be wrong when a receiver rejects a signed request with this status, or "". The
// libraries decode every secret as base64. For compatibility with its first version, sluice decodes only
// secrets that begin with whsec_.
func Hint(h http.Header, status int) string {
	switch status {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		if h.Get(signature) != "" {
			return ": is the secret the same there? Libraries of Standard Webhooks need one that begins with whsec_"
		}
	}
	return ""
}

// Sign adds the header fields: an id, which must be the same at each attempt, the time, and an HMAC-SHA256
// of id, time and body.
func Sign(h http.Header, key []byte, id string, t time.Time, body []byte) {
	at := strconv.FormatInt(t.Unix(), 10)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s.%s", id, at, body)
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", at)
	h.Set(signature, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}
