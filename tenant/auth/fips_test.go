package auth

import (
	"crypto/fips140"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
)

// With fips140=only, the standard library fails or panics on cryptography that FIPS 140 does not approve. The mode is
// fixed when a process starts, so the test runs itself again.
func TestTokensAreVerifiedAndCachedInFIPSOnlyMode(t *testing.T) {
	const mode = "fips140=only"
	if os.Getenv("GODEBUG") != mode {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GODEBUG="+mode)
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("with %s: %v\n%s", mode, err, out)
		}
		return
	}
	if !fips140.Enforced() {
		t.Fatalf("%s has no effect", mode)
	}
	w := newFixture(t, KeyStoreOptions{}, nil)
	for _, algorithm := range []string{issuer.RS256, issuer.ES256, issuer.EdDSA} {
		token := w.token(t, issuer.Claims{Tenant: "acme", Algorithm: algorithm})
		first := w.accept(t, token)
		if first.Tenant != "acme" {
			t.Errorf("%s: tenant %q, want acme", algorithm, first.Tenant)
		}
		if w.accept(t, token) != first {
			t.Errorf("%s: the token was not cached", algorithm)
		}
		other := w.token(t, issuer.Claims{Tenant: "rival", Algorithm: algorithm})
		forged := other[:strings.LastIndexByte(other, '.')] + token[strings.LastIndexByte(token, '.'):]
		refused(t, w.Verifier, forged, time.Now(), ReasonBadSignature)
	}
}
