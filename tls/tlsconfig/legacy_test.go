package tlsconfig

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"path/filepath"
	"testing"
	"time"

	"sluice/conf"
)

// oldCertificate returns a certificate with an RSA key, whose subject is items.corp.
func oldCertificate(t *testing.T, key *rsa.PrivateKey, names ...string) tls.Certificate {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "items.corp"}, DNSNames: names,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: &x509.Certificate{Raw: der}}
}

func TestLegacyAcceptsOldPeersAndNoWrongOnes(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	onlyRSA := []uint16{tls.TLS_RSA_WITH_AES_128_GCM_SHA256}
	for name, c := range map[string]struct {
		cert       tls.Certificate
		suites     []uint16
		host       string
		withLegacy bool
	}{
		"the name in the subject alone":     {oldCertificate(t, key), nil, "items.corp", true},
		"another name in the subject":       {oldCertificate(t, key), nil, "other.corp", false},
		"a subject beside alternative ones": {oldCertificate(t, key, "other.corp"), nil, "items.corp", false},
		"RSA key exchange":                  {oldCertificate(t, key, "items.corp"), onlyRSA, "items.corp", true},
	} {
		ca := filepath.Join(t.TempDir(), "ca.pem")
		writePEM(t, ca, c.cert)
		server := &tls.Config{Certificates: []tls.Certificate{c.cert}, CipherSuites: c.suites, MaxVersion: tls.VersionTLS12}
		for _, legacy := range []bool{false, true} {
			client, err := Client(conf.UpstreamTLS{CA: ca, Legacy: legacy}, c.host)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := shake(t, server, client); (err == nil) != (legacy && c.withLegacy) {
				t.Errorf("%s, legacy %v: %v", name, legacy, err)
			}
		}
	}
	unknown, err := Client(conf.UpstreamTLS{Legacy: true}, "items.corp")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := shake(t, &tls.Config{Certificates: []tls.Certificate{oldCertificate(t, key)}}, unknown); err == nil {
		t.Error("legacy accepts a certificate of an unknown CA")
	}
	for _, legacy := range []bool{false, true} {
		client := &tls.Config{InsecureSkipVerify: true, CipherSuites: onlyRSA, MaxVersion: tls.VersionTLS12}
		if _, err := shake(t, Server(conf.TLS{Legacy: legacy}, get(oldCertificate(t, key))), client); (err == nil) != legacy {
			t.Errorf("an old client, legacy %v: %v", legacy, err)
		}
	}
}
