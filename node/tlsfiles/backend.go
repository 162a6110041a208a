package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/pemtext"
)

// useBackendTLS adds to a configuration what objects of the Gateway API say about connections to a backend.
func useBackendTLS(c *tls.Config, b conf.BackendTLS) (err error) {
	if b.Authorities != "" {
		if c.RootCAs, err = pemtext.Pool("ca.crt", []byte(b.Authorities)); err != nil {
			return err
		}
	}
	if b.Cert != "" {
		pair, err := tls.X509KeyPair([]byte(b.Cert), []byte(b.Key.Reveal()))
		if err != nil {
			return fmt.Errorf("client certificate: %w", err)
		}
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	if b.Names != "" {
		roots, names := c.RootCAs, strings.Split(b.Names, "\n")
		c.InsecureSkipVerify = true // VerifyConnection does it, without the server name
		c.VerifyConnection = func(state tls.ConnectionState) error {
			if err := verifyNames(state.PeerCertificates, roots, names); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		}
	}
	return nil
}

// verifyNames checks that a chain leads to one of the roots, and is for one of the DNS names or URIs.
func verifyNames(chain []*x509.Certificate, roots *x509.CertPool, names []string) error {
	leaf, intermediates := chain[0], x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates}); err != nil {
		return err
	}
	for _, name := range names {
		if leaf.VerifyHostname(name) == nil ||
			slices.ContainsFunc(leaf.URIs, func(u *url.URL) bool { return u.String() == name }) {
			return nil
		}
	}
	return errors.New("the certificate has none of the subjectAltNames of the BackendTLSPolicy")
}
