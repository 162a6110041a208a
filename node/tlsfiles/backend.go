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
	"sluice/tls/tlsconfig"
)

// useBackendTLS adds to a configuration what objects of the Gateway API say about connections to a backend.
func useBackendTLS(c *tls.Config, b conf.BackendTLS) (err error) {
	if b.CAs != "" {
		if c.RootCAs, err = pemtext.Pool("ca.crt", []byte(b.CAs)); err != nil {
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
		tlsconfig.VerifyBy(c, func(leaf x509.Certificate, intermediates *x509.CertPool) error {
			return verifyNames(&leaf, x509.VerifyOptions{Roots: roots, Intermediates: intermediates}, names)
		})
	}
	return nil
}

// verifyNames checks that a chain leads to one of the roots, and is for one of the DNS names or URIs.
func verifyNames(leaf *x509.Certificate, chain x509.VerifyOptions, names []string) error {
	if _, err := leaf.Verify(chain); err != nil {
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
