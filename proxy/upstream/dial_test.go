package upstream

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
)

func TestOldSuitesAreOfferedOnlyToServersWithoutOthers(t *testing.T) {
	const modern, old = tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_128_GCM_SHA256
	for name, c := range map[string]struct {
		ours, theirs []uint16
		want         string
	}{
		"allowed and needed": {[]uint16{modern, old}, []uint16{old}, tls.CipherSuiteName(old)},
		"only allowed":       {[]uint16{modern, old}, []uint16{old, modern}, tls.CipherSuiteName(modern)},
		"only needed":        {[]uint16{modern}, []uint16{old}, ".tls.legacy: true"},
	} {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, tls.CipherSuiteName(r.TLS.CipherSuite))
		}))
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		s.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			first := max(0, slices.IndexFunc(c.theirs, func(id uint16) bool { return slices.Contains(hello.CipherSuites, id) }))
			return &tls.Config{Certificates: s.TLS.Certificates, MaxVersion: tls.VersionTLS12, CipherSuites: c.theirs[first : first+1]}, nil
		}}
		s.StartTLS()
		r := running(t, Options{TLS: func(u conf.UpstreamTLS, host string) (*tls.Config, error) {
			config, err := trust(s)(u, host)
			config.CipherSuites = c.ours
			return config, err
		}})
		got, err := exchange(use(t, r, conf.Service{}, s.URL).Pick(0, nil), get("/"), new(Response))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		s.Close()
	}
}
