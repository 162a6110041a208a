package node

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/catest"
	"sluice/test/internal/gateways"
)

func TestTLS(t *testing.T) {
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get("X-Forwarded-Proto"))
	}))
	defer up.Close()
	dir := t.TempDir()
	catest.WriteCert(t, dir, "api", 1, "api.example", "*.api.example")
	catest.WriteCert(t, dir, "other", 2, "other.example")
	secure := testkit.FreeAddr(t)
	g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": up.URL, "More": "headers: {preset: api}", "Listener": "", "Listeners": `{address: "` + secure + `", tls: {certificates: [
    {cert: "` + dir + `/api.pem", key: "` + dir + `/api-key.pem"}, {cert: "` + dir + `/other.pem", key: "` + dir + `/other-key.pem"}]}}, {address: "` + testkit.FreeAddr(t) + `", redirect: https}`})

	handshake := func(name string, version uint16) (serial int64, err error) {
		c, err := tls.Dial("tcp", secure, &tls.Config{ServerName: name, InsecureSkipVerify: true, MaxVersion: version, MinVersion: tls.VersionTLS10})
		if err != nil {
			return 0, err
		}
		defer c.Close()
		return c.ConnectionState().PeerCertificates[0].SerialNumber.Int64(), nil
	}
	for name, want := range map[string]int64{"api.example": 1, "x.api.example": 1, "other.example": 2, "": 1} {
		if got, err := handshake(name, tls.VersionTLS13); err != nil || got != want {
			t.Errorf("%q: certificate %d, %v; want %d", name, got, err, want)
		}
	}
	if _, err := handshake("api.example", tls.VersionTLS12); err != nil {
		t.Errorf("TLS 1.2: %v", err)
	}
	if _, err := handshake("api.example", tls.VersionTLS11); err == nil {
		t.Error("TLS 1.1 was accepted")
	}

	for _, h2 := range []bool{true, false} {
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: h2}}
		resp, err := client.Get("https://" + secure + "/x")
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		client.CloseIdleConnections()
		if want := map[bool]int{true: 2, false: 1}[h2]; err != nil || resp.ProtoMajor != want || string(body) != "https" || resp.Header.Get("Strict-Transport-Security") == "" {
			t.Errorf("HTTP/%d: %v %q %v", resp.ProtoMajor, err, body, resp.Header)
		}
	}
	// curl is a client that is not written in Go.
	if out, err := exec.Command("curl", "-sk", "--http2", "-w", " %{http_version}", "https://"+secure+"/x").CombinedOutput(); err != nil || string(out) != "https 2" {
		t.Errorf("curl: %v %q", err, out)
	}

	t.Run("replaced files", func(t *testing.T) {
		catest.WriteCert(t, dir, "api", 7, "api.example")
		g.Eventually(testkit.Timeout, func() error {
			if serial, err := handshake("api.example", tls.VersionTLS13); err != nil || serial != 7 {
				return io.ErrNoProgress
			}
			return nil
		})
		gateways.ReplaceFile(t, filepath.Join(dir, "api.pem"), []byte("broken"))
		g.WaitOutput(`(?i)api\.pem`, bound.Wait(20*time.Second))
		if serial, err := handshake("api.example", tls.VersionTLS13); err != nil || serial != 7 {
			t.Errorf("after a broken file: %d, %v", serial, err)
		}
	})
}
