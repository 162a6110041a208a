package tlsfiles

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"testing"

	"sluice/conf"
)

func TestABackendNeedsAKnownCAAndOneOfTheNames(t *testing.T) {
	server := httptest.NewTLSServer(nil) // its certificate is for example.com
	defer server.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	for name, c := range map[string]struct {
		backend conf.BackendTLS
		refused bool
	}{
		"one of the names": {conf.BackendTLS{CAs: ca, Names: "a.test\nexample.com"}, false},
		"other names":      {conf.BackendTLS{CAs: ca, Names: "a.test"}, true},
		"unknown CA":       {conf.BackendTLS{Names: "example.com"}, true},
	} {
		config := &tls.Config{ServerName: "sni.test"}
		if err := useBackendTLS(config, c.backend); err != nil {
			t.Fatal(err)
		}
		conn, err := tls.Dial("tcp", server.Listener.Addr().String(), config)
		if err == nil {
			conn.Close()
		}
		if _, refused := errors.AsType[*tls.CertificateVerificationError](err); refused != c.refused || !refused && err != nil {
			t.Errorf("%s: %v; want it refused: %v", name, err, c.refused)
		}
	}
}
