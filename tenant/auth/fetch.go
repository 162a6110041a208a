package auth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"sluice/internal/callout"
	"sluice/internal/weburl"
)

// newClient returns the client that fetches key sets. It keeps no connections, because it fetches only a few
// times per hour. No redirect leads it to plain HTTP, where an attacker could insert other keys.
func newClient() *http.Client { return callout.NewClient(callout.Options{Redirects: 3}) }

// discoveryPath is the path of an issuer's discovery document (OpenID Connect Discovery 1.0 §4). keySetPath is
// where Auth0 and many others have their keys.
const (
	discoveryPath = "/.well-known/openid-configuration"
	keySetPath    = "/.well-known/jwks.json"
)

// keySetAt returns the usual address of an issuer's keys for the address of its discovery document, or "" for
// another address. Earlier versions of the gateway used only this address.
func keySetAt(address string) string {
	if base, ok := strings.CutSuffix(address, discoveryPath); ok {
		return base + keySetPath
	}
	return ""
}

// fetch gets the key set once. maxAge is how long the issuer allows caching it: see freshness.
func (s *keySource) fetch(ctx context.Context) (body []byte, maxAge time.Duration, err error) {
	u, err := url.Parse(s.url)
	if err != nil {
		return nil, 0, errors.New("not a URL")
	}
	if u.Scheme == "file" {
		f, err := os.Open(u.Path)
		if err != nil {
			return nil, 0, err
		}
		defer f.Close()
		body, err = readBounded(f)
		return body, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	if s.discovered != "" && s.store.opts.Now().Before(s.discoverAt) {
		body, maxAge, err := s.get(ctx, s.discovered)
		if err == nil || fetchRetry.Asked(err) > 0 {
			return body, maxAge, err
		}
	}
	body, maxAge, err = s.get(ctx, s.url)
	if err == nil {
		var keys string
		keys, err = discover(u, body)
		if err == nil && keys == "" {
			return body, maxAge, nil // the address is that of the key set itself
		}
		if err == nil {
			s.discovered = keys
			s.discoverAt = s.store.opts.Now().Add(maxRefresh)
			return s.get(ctx, keys)
		}
	}
	// An issuer may have a key set at the usual address without a usable discovery document.
	if usual := keySetAt(s.url); usual != "" && ctx.Err() == nil && fetchRetry.Asked(err) == 0 {
		found, age, missing := s.get(ctx, usual)
		if missing == nil {
			return found, age, nil
		}
		err = errors.Join(err, missing)
	}
	return nil, 0, err
}

// discover returns the address of the keys in a discovery document, or "" when body is not one. It does not
// compare the document's issuer: the address comes from the configured issuer or the operator, and some
// providers have one document for many issuers.
func discover(from *url.URL, body []byte) (string, error) {
	var document struct {
		Keys *string `json:"jwks_uri"`
	}
	if json.Unmarshal(body, &document) != nil || document.Keys == nil {
		return "", nil
	}
	u, err := url.Parse(*document.Keys)
	switch {
	case err != nil, u.Host == "", u.Scheme != "https" && u.Scheme != "http":
		return "", fmt.Errorf("%s: jwks_uri is not the URL of a web server", weburl.Public(from.String()))
	case from.Scheme == "https" && u.Scheme != "https":
		return "", fmt.Errorf("%s: jwks_uri %s leads away from https",
			weburl.Public(from.String()), weburl.Public(u.String()))
	}
	return u.String(), nil
}

// get fetches one document of the issuer.
func (s *keySource) get(ctx context.Context, address string) (body []byte, maxAge time.Duration, err error) {
	name := weburl.Public(address)
	accept := http.Header{"Accept": {"application/json, application/jwk-set+json"}}
	request := callout.Request{Method: http.MethodGet, URL: address, Header: accept}
	response, err := request.Send(ctx, s.store.opts.Client, maxKeySetBytes+1)
	switch {
	case err != nil:
		return nil, 0, fmt.Errorf("get %s: %w", name, err)
	case response.StatusCode != http.StatusOK:
		return nil, 0, callout.Later(fmt.Errorf("%s answers %d", name, response.StatusCode), response.RetryAfter)
	case response.ReadErr != nil:
		return nil, 0, fmt.Errorf("%s: %w", name, response.ReadErr)
	case len(response.Body) > maxKeySetBytes:
		return nil, 0, fmt.Errorf("%s: %w", name, errKeySetTooLarge)
	}
	return response.Body, freshness(response.Header), nil
}

var errKeySetTooLarge = fmt.Errorf("a key set of more than %d bytes", maxKeySetBytes)

func readBounded(r io.Reader) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(r, maxKeySetBytes+1))
	if err == nil && len(body) > maxKeySetBytes {
		err = errKeySetTooLarge
	}
	return body, err
}

// freshness returns how long Cache-Control (RFC 9111 §5.2.2) allows caching the response. If it does not say, the
// result is usualRefresh.
func freshness(h http.Header) time.Duration {
	maxAge := usualRefresh
	for _, line := range h["Cache-Control"] {
		for directive := range strings.SplitSeq(line, ",") {
			name, value, _ := strings.Cut(strings.TrimSpace(directive), "=")
			switch strings.ToLower(name) {
			case "no-store", "no-cache":
				return 0
			case "max-age":
				// RFC 9111 §1.2.2: a number that is too large means a very long time.
				seconds, err := strconv.ParseUint(strings.Trim(value, `"`), 10, 64)
				if err == nil || errors.Is(err, strconv.ErrRange) {
					maxAge = time.Duration(min(seconds, 365*24*3600)) * time.Second
				}
			}
		}
	}
	return maxAge
}
