package pgtest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"sluice/internal/testkit"
)

// StartTLS runs a server that accepts only TLS with a client certificate. The server and its clients use the same
// certificate, whose name is that of the role: sluice.
func StartTLS(t testing.TB) (*Server, testkit.Certificates) {
	t.Helper()
	s := create(t)
	t.Cleanup(s.end)
	files := testkit.WriteCertificates(t, s.dir, "sluice")
	for _, path := range []string{files.CA, files.Cert, files.Key} {
		s.own(path)
	}
	for name, text := range map[string]string{
		"pg_hba.conf": "hostssl all all 127.0.0.1/32 cert\n",
		"postgresql.auto.conf": fmt.Sprintf("ssl = on\nssl_ca_file = '%s'\nssl_cert_file = '%s'\nssl_key_file = '%s'\n",
			files.CA, files.Cert, files.Key),
	} {
		if err := os.WriteFile(filepath.Join(s.dir, "data", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.Run()
	return s, files
}
