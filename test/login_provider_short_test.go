//go:build integration && !drills

package test

import (
	"testing"
	"time"

	"sluice/internal/issuer/providertest"
)

// The load on a session goes on until its tokens have been renewed loginRenewals times, before and after the upgrades.
const loginRenewals, loginClients, loginPause = 1, 6, 40 * time.Millisecond

// startLoginProvider starts a provider whose tokens last for loginLifetime, and returns its issuer and its user.
func startLoginProvider(t *testing.T, _ string) (issuer, username, subject string) {
	p := providertest.Start(t)
	p.Change(func(s *providertest.Settings) { s.TTL = loginLifetime })
	return p.URL(), "ada", "ada"
}
