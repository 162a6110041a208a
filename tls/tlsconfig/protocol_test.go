package tlsconfig

import (
	"crypto/tls"
	"testing"

	"sluice/conf"
)

// TestOneProtocolHasACertificateOfItsOwn checks who gets which certificate. An ACME CA offers only acme-tls/1,
// and has no certificate where clients need one.
func TestOneProtocolHasACertificateOfItsOwn(t *testing.T) {
	usual, other := certificate(t), certificate(t)
	plain, asking := Server(conf.TLS{}, get(usual)), Server(conf.TLS{}, get(usual))
	asking.ClientAuth = tls.RequireAnyClientCert
	chosen := &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return plain, nil }}
	for _, c := range []struct {
		name    string
		server  *tls.Config
		offered []string
		want    *tls.Certificate // nil: refused
	}{
		{"a CA", plain, []string{"acme-tls/1"}, &other},
		{"a CA, chosen", chosen, []string{"acme-tls/1"}, &other},
		{"a CA without a certificate", asking, []string{"acme-tls/1"}, &other},
		{"a browser", plain, []string{"h2", "http/1.1"}, &usual},
		{"a browser, chosen", chosen, []string{"h2", "http/1.1"}, &usual},
		{"a browser without a certificate", asking, []string{"h2", "http/1.1"}, nil},
		{"several protocols", plain, []string{"http/1.1", "acme-tls/1"}, &usual},
		{"no protocol", plain, nil, &usual},
	} {
		client := &tls.Config{InsecureSkipVerify: true, NextProtos: c.offered}
		if c.want != nil {
			client = trusting(*c.want)
			client.NextProtos = c.offered
		}
		state, err := shake(t, WithProtocol(c.server, "acme-tls/1", get(other)), client)
		if (c.want == nil) != (err != nil) || err == nil && len(c.offered) > 0 && state.NegotiatedProtocol != c.offered[0] {
			t.Errorf("%s: %v, protocol %q", c.name, err, state.NegotiatedProtocol)
		}
	}
}
