//go:build integration && drills

package test

import (
	"net"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/testkit"
)

const loginRenewals, loginClients, loginPause = 10, 24, 20 * time.Millisecond

// startLoginProvider starts the example server of zitadel/oidc. It is a module of its own, so that sluice does not
// depend on it.
func startLoginProvider(t *testing.T, callback string) (issuer, username, subject string) {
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
