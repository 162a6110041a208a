package conf

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAnIssuerWithAKeySetNeedNotBeAURL(t *testing.T) {
	const keys = `, jwks_url: "https://pki.example/keys"`
	for settings, want := range map[string]bool{
		`"billing-service"` + keys:           true,
		`"jobs@pki.example"` + keys:          true,
		`"urn:example:pki"` + keys:           true,
		`"spiffe://pki.example"` + keys:      true,
		`"billing-service"`:                  false,
		`"{tenantid}"` + keys:                false,
		`"https://pki.example/{org}"` + keys: false,
	} {
		file := filepath.Join(t.TempDir(), "sluice.yaml")
		if err := os.WriteFile(file, []byte("auth: {issuers: [{audience: api, issuer: "+settings+"}]}"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, problems := Load(file); (problems.Err() == nil) != want {
			t.Errorf("%s: %v, want it accepted: %t", settings, problems, want)
		}
	}
}
