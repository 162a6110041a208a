// Package oidc is the client of an OpenID Connect provider: the authorization code flow with PKCE, refresh tokens and
// the log-out. It knows where common providers differ from the specifications, and keeps nothing about a person.
//
// Its errors contain no token and no secret.
package oidc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/weburl"
	"sluice/tenant/auth"
)

// Options describe a client of a provider.
type Options struct {
	Issuer       string
	DiscoveryURL string // "": below the issuer
	ClientID     string
	ClientSecret conf.Secret // "": a public client
	Audience     string      // of access tokens; "": none is asked for
	Scopes       []string    // beside openid; nil: the usual ones
	Refresh      bool        // refresh tokens are wanted
	IDTokens     *auth.Verifier
}

// Provider is a client of one provider. It is safe for concurrent use, and connects only when it is used.
type Provider struct {
	o       Options
	client  *http.Client
	cached  atomic.Pointer[metadata]
	reading singleflight.Group
}

// metadata is what a client needs of the provider's document (OpenID Connect Discovery 1.0 §3).
type metadata struct {
	Issuer    string   `json:"issuer"`
	Authorize string   `json:"authorization_endpoint"`
	Token     string   `json:"token_endpoint"`
	End       string   `json:"end_session_endpoint"`
	Revoke    string   `json:"revocation_endpoint"`
	UserInfo  string   `json:"userinfo_endpoint"`
	Methods   []string `json:"token_endpoint_auth_methods_supported"`
	Scopes    []string `json:"scopes_supported"`
	SendsIss  bool     `json:"authorization_response_iss_parameter_supported"` // RFC 9207
	Challenge string   `json:"mfa_challenge_endpoint"`                         // only Auth0 has it

	vendor vendor
	err    error // of the first reading; the other fields are empty then
	until  time.Time
}

// vendor is a provider that needs something of its own.
type vendor uint8

const (
	anyVendor vendor = iota
	auth0
	cognito
	entra
	google
	keycloak
	okta
)

const (
	timeout          = 10 * time.Second
	metadataTTL      = 10 * time.Minute
	metadataRetry    = 2 * time.Second // after a failure, so that visitors cannot flood a provider in trouble
	maxMetadataBytes = 1 << 20
)

// New returns a client.
func New(o Options) *Provider {
	client := callout.NewClient(callout.Options{Conns: 2, Redirects: 10})
	client.Timeout = timeout
	return &Provider{o: o, client: client}
}

// discover returns the provider's metadata. The last good one stays in use while the provider gives none.
func (p *Provider) discover(ctx context.Context) (*metadata, error) {
	m := p.cached.Load()
	if m == nil || time.Now().After(m.until) {
		last := m
		read, _, _ := p.reading.Do("", func() (any, error) {
			return p.refreshMetadata(context.WithoutCancel(ctx), last), nil
		})
		m = read.(*metadata)
	}
	return m, m.err
}

// refreshMetadata fetches the metadata and caches it. After a failure it caches last for a short time if that is good,
// and otherwise the error. last may be nil.
func (p *Provider) refreshMetadata(ctx context.Context, last *metadata) *metadata {
	next, err := p.readMetadata(ctx)
	ttl := metadataTTL
	if err != nil {
		ttl = metadataRetry
		if outage, ok := errors.AsType[*Outage](err); ok {
			ttl = max(ttl, outage.Pause)
		}
		next = &metadata{err: err}
		if last != nil && last.err == nil {
			*next = *last
		}
	}
	next.until = time.Now().Add(ttl)
	p.cached.Store(next)
	return next
}

func (p *Provider) readMetadata(ctx context.Context) (*metadata, error) {
	// Entra ID describes the issuers of all organizations under common.
	below := strings.TrimSuffix(strings.Replace(p.o.Issuer, "{tenantid}", "common", 1), "/")
	address := cmp.Or(p.o.DiscoveryURL, below+"/.well-known/openid-configuration")
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, weburl.Error(err)
	}
	resp, err := p.client.Do(r)
	if err != nil {
		return nil, fmt.Errorf("the identity provider does not answer: %w", weburl.Error(err))
	}
	defer resp.Body.Close()
	fault := func(format string, args ...any) error {
		return fmt.Errorf("the identity provider's %s %s", weburl.Public(address), fmt.Sprintf(format, args...))
	}
	if isTemporaryStatus(resp.StatusCode) {
		return nil, &Outage{error: fault("returns %d", resp.StatusCode), Pause: pauseOf(resp, time.Now())}
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fault("returns %d; check the setting issuer", resp.StatusCode)
	}
	m := new(metadata)
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxMetadataBytes)).Decode(m); err != nil {
		return nil, fault("is not the metadata of an OpenID Connect provider: %v", err)
	}
	if m.Issuer != p.o.Issuer { // Discovery §4.3
		return nil, fault("names the issuer %q, and the configuration %q", m.Issuer, p.o.Issuer)
	}
	for _, endpoint := range []*string{&m.Authorize, &m.Token, &m.End, &m.Revoke, &m.UserInfo} {
		if !usableEndpoint(*endpoint, r.URL.Scheme) {
			*endpoint = ""
		}
	}
	if m.Authorize == "" || m.Token == "" {
		return nil, fault("has no usable endpoints for log-ins")
	}
	m.vendor = vendorOf(m)
	return m, nil
}

// usableEndpoint reports whether an endpoint is an absolute HTTP URL. Metadata that came over TLS must not lead to
// plain HTTP.
func usableEndpoint(endpoint, metadataScheme string) bool {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" {
		return false
	}
	if u.Scheme == "http" {
		return metadataScheme != "https"
	}
	return u.Scheme == "https"
}

// vendorOf recognises a provider, also under a custom domain.
func vendorOf(m *metadata) vendor {
	switch {
	case m.Challenge != "" || strings.HasSuffix(m.Issuer, ".auth0.com/"):
		return auth0
	case m.Issuer == "https://accounts.google.com":
		return google
	case strings.Contains(m.Authorize, "/protocol/openid-connect/"):
		return keycloak
	case strings.Contains(m.Authorize, "/oauth2/") && strings.HasSuffix(m.Authorize, "/v1/authorize"):
		return okta
	case strings.HasPrefix(m.Issuer, "https://login.microsoftonline."),
		strings.HasPrefix(m.Issuer, "https://sts.windows.net/"), strings.Contains(m.Authorize, "/oauth2/v2.0/authorize"):
		return entra
	case regexp.MustCompile(`/[a-z]+(-[a-z]+)+-\d_\w+$`).MatchString(m.Issuer): // the id of a user pool
		return cognito
	}
	return anyVendor
}
