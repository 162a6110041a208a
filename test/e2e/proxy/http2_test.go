package proxy

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/gateways"
)

// TestHTTP2Conforms runs h2spec, which checks the rules of RFC 9113 and RFC 7541.
func TestHTTP2Conforms(t *testing.T) {
	t.Parallel()
	address := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // h2spec breaks off some bodies
		_, _ = io.WriteString(w, "a body of some bytes")
	})
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "tool", "h2spec", "--tls", "--insecure", "--host", host, "--port", port, "--timeout", "10").CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestCurlGetsAnEarlyAnswer: a service often refuses an upload before it has read it.
func TestCurlGetsAnEarlyAnswer(t *testing.T) {
	t.Parallel()
	address := startHTTP2(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "too large", http.StatusRequestEntityTooLarge)
	})
	upload := filepath.Join(t.TempDir(), "upload")
	if err := os.WriteFile(upload, make([]byte, 20<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, expect := range []string{"Expect:", "Expect: 100-continue"} {
		out, err := exec.Command("curl", "-sSk", "--http2", "-H", expect, "--data-binary", "@"+upload, "-w", "%{http_code} %{http_version}", "https://"+address).CombinedOutput()
		if want := "too large\n413 2"; err != nil || string(out) != want {
			t.Errorf("%s: %v, %q, want %q", expect, err, out, want)
		}
	}
}

// startHTTP2 starts a gateway in front of a service, and returns the address of its TLS listener.
func startHTTP2(t *testing.T, service http.HandlerFunc) (address string) {
	up := httptest.NewServer(service)
	t.Cleanup(up.Close)
	dir, address := t.TempDir(), testkit.FreeAddr(t)
	catest.WriteCert(t, dir, "api", 1, "api.example")
	testkit.StartGateway(t, gateways.GuardedConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": `{address: "` + address +
		`", tls: {certificates: [{cert: "` + dir + `/api.pem", key: "` + dir + `/api-key.pem"}]}}`})
	return address
}
