package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/pemtext"
)

// suites returns the TLS 1.2 cipher suites. Their order does not matter: crypto/tls orders them by whether both
// sides have AES instructions.
func suites(legacy bool) []uint16 {
	list := []uint16{
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
		tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
		tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
		tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
	}
	if legacy {
		list = append(list,
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA,
			tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA,
			tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
			tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA)
	}
	return list
}

// groups returns the key exchanges: hybrid post-quantum ones, and common curves for clients without them.
func groups() []tls.CurveID {
	return []tls.CurveID{tls.X25519MLKEM768, tls.SecP256r1MLKEM768, tls.X25519, tls.CurveP256, tls.CurveP384,
		tls.CurveP521}
}

// Server returns the TLS configuration of a listener, which offers HTTP/2 and HTTP/1.1 by ALPN. certificate
// returns the certificate for each handshake. conf has checked the values of t.
func Server(t conf.TLS, certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	c := &tls.Config{
		MinVersion:       tls.VersionTLS12,
		CipherSuites:     suites(t.Legacy),
		CurvePreferences: groups(),
		NextProtos:       []string{"h2", "http/1.1", "http/1.0"}, // curl --http1.0 offers only the last
		GetCertificate:   certificate,
	}
	if t.MinVersion == "1.3" {
		c.MinVersion = tls.VersionTLS13
	}
	return c
}

// WithProtocol returns c for all clients except those that offer only the given protocol. They get the certificate of
// that protocol, and are not asked for one. That is how an ACME CA checks a domain (RFC 8737 §3).
func WithProtocol(
	c *tls.Config, protocol string, certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error),
) *tls.Config {
	other := &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{protocol}, GetCertificate: certificate,
		SessionTicketsDisabled: true,
	}
	choose := func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == protocol:
			return other, nil
		case c.GetConfigForClient != nil:
			return c.GetConfigForClient(hello)
		}
		return c, nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: choose}
}

// sessions is how many TLS sessions with an upstream are cached, so that new connections can resume them.
const sessions = 64

// Client returns the TLS configuration for the upstream at host, which is a name or address with or without a
// port. The zero t means the system's CAs and the name in host.
func Client(t conf.UpstreamTLS, host string) (*tls.Config, error) {
	c := &tls.Config{
		MinVersion:         tls.VersionTLS12,
		CipherSuites:       suites(t.Legacy),
		CurvePreferences:   groups(),
		ServerName:         cmp.Or(t.ServerName, hostname(host)),
		InsecureSkipVerify: t.InsecureSkipVerify, // only if the configuration says so; for tests
		ClientSessionCache: tls.NewLRUClientSessionCache(sessions),
	}
	if c.ServerName == "" {
		return nil, errors.New("an https upstream needs a host name to verify")
	}
	if t.CA != "" {
		text, err := pemtext.ReadFile(t.CA)
		if err != nil {
			return nil, fmt.Errorf("CAs: %w", err)
		}
		if c.RootCAs, err = pemtext.Pool(t.CA, text); err != nil {
			return nil, err
		}
	}
	if t.Legacy {
		c.Renegotiation = tls.RenegotiateFreelyAsClient // IIS asks for a client's certificate in this way
		if roots := c.RootCAs; !t.InsecureSkipVerify {
			Verify(c, func() *x509.CertPool { return roots }, true)
		}
	}
	return c, nil
}

// Verify makes connections with c verify the server by the CAs that roots returns at that moment; nil stands
// for the system's. With legacy, a certificate without alternative names may have the name as its common name
// (RFC 6125 §6.4.4).
func Verify(c *tls.Config, roots func() *x509.CertPool, legacy bool) {
	name := c.ServerName
	VerifyBy(c, func(leaf x509.Certificate, intermediates *x509.CertPool) error {
		if legacy && len(leaf.DNSNames)+len(leaf.IPAddresses)+len(leaf.URIs) == 0 {
			// As an alternative name, it is also checked against the name constraints of the CAs.
			if ip := net.ParseIP(leaf.Subject.CommonName); ip != nil {
				leaf.IPAddresses = []net.IP{ip}
			} else {
				leaf.DNSNames = []string{leaf.Subject.CommonName}
			}
			leaf.Extensions = append(slices.Clone(leaf.Extensions), pkix.Extension{Id: alternativeNames})
		}
		_, err := leaf.Verify(x509.VerifyOptions{Roots: roots(), Intermediates: intermediates, DNSName: name})
		return err
	})
}

// VerifyBy makes verify the only check of the server's certificates in connections with c.
func VerifyBy(c *tls.Config, verify func(leaf x509.Certificate, intermediates *x509.CertPool) error) {
	c.InsecureSkipVerify = true // VerifyConnection does it
	c.VerifyConnection = func(state tls.ConnectionState) error {
		intermediates := x509.NewCertPool()
		for _, x := range state.PeerCertificates[1:] {
			intermediates.AddCert(x)
		}
		if err := verify(*state.PeerCertificates[0], intermediates); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
}

// alternativeNames identifies the extension of that name (RFC 5280 §4.2.1.6).
var alternativeNames = asn1.ObjectIdentifier{2, 5, 29, 17}

// hostname returns host without its port and without the brackets of an IPv6 address.
func hostname(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	return strings.Trim(host, "[]")
}
