package acme

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/tls/acmedns"
)

// setup is the acme section of a listener, and the state that is learned while it is in force.
type setup struct {
	conf.ACME
	plain   bool   // a listener without TLS can respond to HTTP challenges
	hash    string // of all the above
	caID    string // names the CA in paths and keys
	account string // likewise
	ca      caClient

	nextOpening time.Time // of the account; guarded by the Manager's mu

	preferTLS atomic.Bool // the last challenge that has succeeded was TLS-ALPN

	mu       sync.Mutex // guards the fields below, and is held while DNS is asked
	located  time.Time
	gateway  acmedns.Gateway
	notFound error
}

func caIDOf(settings *conf.ACME) string { return hashOf(settings.URL) }

func newSetup(settings *conf.ACME, plain bool) *setup {
	s := &setup{ACME: *settings, plain: plain, caID: caIDOf(settings)}
	s.account = s.caID + "/" + hashOf(s.Email+s.EAB.KeyID)
	secrets := s.EAB.MACKey.Reveal()
	if d := s.DNS; d != nil && d.RFC2136 != nil {
		secrets += d.RFC2136.Key.Reveal()
	} else if d != nil && d.Webhook != nil {
		secrets += d.Webhook.Token.Reveal() + d.Webhook.Password.Reveal()
	}
	s.hash = hashOf(fmt.Sprint(string(must.JSON(settings)), secrets, plain))[:16]
	return s
}

// canonical returns an entry of domains as certificates have it.
func canonical(domain string) string {
	if address, err := netip.ParseAddr(domain); err == nil {
		return address.Unmap().String()
	}
	return strings.ToLower(domain)
}

func (s *setup) resolver() acmedns.Resolver { return acmedns.Resolver{Servers: s.Resolvers} }

// locateEvery is how long the addresses of the target are used before they are looked up again.
const locateEvery = 5 * time.Second

// locate returns where the domains of tenants must lead.
func (s *setup) locate(ctx context.Context) (acmedns.Gateway, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.located) >= locateEvery {
		ctx, cancel := context.WithTimeout(ctx, locateEvery)
		defer cancel()
		s.gateway, s.notFound = s.resolver().Locate(ctx, s.Target, s.Addresses)
		s.located = time.Now()
	}
	return s.gateway, s.notFound
}
