package certs

import (
	"crypto/tls"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/tls/tlsconfig"
)

func TestServersAreVerifiedByTheFileOfTheMoment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ca.pem")
	first, second := newCA(t, "first", nil), newCA(t, "second", nil)
	lower := newCA(t, "lower", second)
	write(t, file, first.pem)
	a, err := OpenCAs(file, Options{})
	if err != nil {
		t.Fatal(err)
	}
	sessions := tls.NewLRUClientSessionCache(8)
	want := func(when string, server *testCert, name, reason string) {
		t.Helper()
		config := &tls.Config{ServerName: name, ClientSessionCache: sessions}
		tlsconfig.Verify(config, a.Pool, false)
		var got string
		if _, err := connectBoth(t, &tls.Config{Certificates: []tls.Certificate{server.pair}}, config); err != nil {
			got = err.Error()
		}
		if (got == "") != (reason == "") || !strings.Contains(got, reason) {
			t.Errorf("%s: %q, want %q", when, got, reason)
		}
	}
	before, after := first.issueTo("a.example"), lower.issueTo("a.example")
	after.pair.Certificate = append(after.pair.Certificate, lower.pair.Certificate...)
	want("a good certificate", before, "a.example", "")
	want("of another name", before, "b.example", "tls: failed to verify certificate: x509: certificate is valid for a.example, not b.example")
	want("of another CA", after, "a.example", "unknown authority")

	write(t, file, slices.Concat(first.pem, second.pem))
	a.Check()
	want("while both are trusted", before, "a.example", "")
	want("with an intermediate CA", after, "a.example", "")

	write(t, file, second.pem)
	a.Check()
	write(t, file, []byte("half a fi"))
	a.Check()
	want("of a CA that was removed", before, "a.example", "unknown authority")
	want("with a broken file", after, "a.example", "")
}
