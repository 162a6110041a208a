package auth

import (
	"net"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/issuer/providertest"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// The load on a session goes on until its tokens have been renewed loginRenewals times, before and after the upgrades.
var (
	loginRenewals = long.Size(1, 10)
	loginClients  = long.Size(6, 24)
	loginPause    = long.Size(40*time.Millisecond, 20*time.Millisecond)
)

// startLoginProvider starts a provider whose tokens last for loginLifetime, and returns its issuer and its user. A long
// run has a real one.
func startLoginProvider(t *testing.T, callback string) (issuer, username, subject string) {
	if long.On() {
		return startZitadel(t, callback)
	}
	p := providertest.Start(t)
	p.Change(func(s *providertest.Settings) { s.TTL = loginLifetime })
	return p.URL(), "ada", "ada"
}

// startZitadel starts the example server of zitadel/oidc. It is a module of its own, so that sluice does not
// depend on it.
func startZitadel(t *testing.T, callback string) (issuer, username, subject string) {
	program := filepath.Join(t.TempDir(), "zitadel")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", program, ".")
	build.Dir = filepath.Join(testkit.Root(t), "test", "testdata", "zitadel")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the provider: %v\n%s", err, out)
	}
	_, port, _ := net.SplitHostPort(testkit.FreeAddr(t))
	issuer = "http://localhost:" + port + "/"
	testkit.Start(t, testkit.Command{Path: program, Args: []string{port, callback, loginLifetime.String()}}).
		WaitReady(issuer + ".well-known/openid-configuration")
	return issuer, "test-user@localhost", "id1"
}
