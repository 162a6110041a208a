package store

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
)

func TestEveryHostGetsTheClientCertificate(t *testing.T) {
	server, files := pgtest.StartTLS(t)
	up := server.Addr()
	named := strings.Replace(up, "127.0.0.1", "sluice", 1)
	down := testkit.FreeAddr(t)

	_, err := open(t, Options{URL: "postgres://sluice@" + up + "/postgres?sslmode=require"}).Policies(t.Context())
	if err == nil || !strings.Contains(Explain(err), "requires a valid client certificate") {
		t.Fatalf("without a certificate: got %v, want the server to demand one", err)
	}

	for _, c := range []struct{ name, hosts, parameters string }{
		{"one host", up, "sslmode=verify-ca"},
		{"the first host", up + "," + down, "sslmode=verify-ca"},
		{"the second host", down + "," + up, "sslmode=verify-ca"},
		{"TLS before plain text", down + "," + up, "sslmode=prefer"},
		{"TLS after plain text", down + "," + up, "sslmode=allow"},
		{"a name with an address", down + "," + named, "sslmode=verify-full&hostaddr=127.0.0.1,127.0.0.1"},
		{"the driver chooses the host", down + "," + up, "sslmode=require&target_session_attrs=prefer-standby"},
	} {
		t.Run(c.name, func(t *testing.T) {
			address := fmt.Sprintf("postgres://sluice@%s/postgres?%s&sslrootcert=%s&sslcert=%s&sslkey=%s",
				c.hosts, c.parameters, files.CA, files.Cert, files.Key)
			_, err := open(t, Options{URL: address}).Policies(t.Context())
			noError(t, err)
		})
	}
}
