package store

import (
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit/pgtest"
)

// The error says what is wrong with a URL, but never contains its password, wherever the password is.
func TestAnUnusableURLIsReportedWithoutItsPassword(t *testing.T) {
	for _, c := range []struct{ url, want string }{
		{"postgres://a:Vogelsang@h/d?sslmode=verify_full", "sslmode is invalid"},
		{"postgres://a:Vogelsang@h/d?sslmode=verify-ca&sslrootcert=/none/ca.pem", "open /none/ca.pem: no such file"},
		{"postgres://a:x@Vogelsang@h:port/d", "not understood"},
		{"postgres://a:x/Vogelsang@h/d", "not understood"},
		{"postgres://a:%zzVogelsang@h/d", "not understood"},
		{"postgres://a@h/d?password=Vogelsang&port=x", "not understood"},
	} {
		told := []string{""}
		if err := CheckURL(c.url); err != nil {
			told[0] = err.Error()
		}
		s := open(t, Options{URL: c.url})
		_, err := s.Get(t.Context(), KindTenant, "acme")
		told = append(told, Explain(err), err.Error())
		for _, text := range told {
			if !strings.Contains(text, c.want) || strings.Contains(text, "Vogelsang") {
				t.Errorf("%s: %q, want %q", c.url, text, c.want)
			}
		}
	}
}

// A server without TLS is not reported as down.
func TestFailedConnectionsAreExplained(t *testing.T) {
	url := pgtest.Database(t)
	for _, c := range []struct{ url, want string }{
		{strings.Replace(url, "sslmode=disable", "sslmode=require", 1), "rejects the call: server refused TLS connection."},
		{strings.Replace(url, "sluice@", "nobody@", 1), `rejects the call: role "nobody" does not exist.`},
		{"postgres://sluice@/d?host=" + filepath.Join(t.TempDir(), "none"), "does not answer."},
	} {
		_, err := open(t, Options{URL: c.url}).Get(t.Context(), KindTenant, "acme")
		if got := Explain(err); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s (%v), want %s", c.url, got, err, c.want)
		}
	}
}
