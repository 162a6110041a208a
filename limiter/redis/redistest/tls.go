package redistest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// TLSName is the only name in the certificates of StartTLS. They have no IP address.
const TLSName = "redis.test"

// Secured is a server that accepts only TLS.
type Secured struct {
	*Server
	CA, Cert, Key string // files; clients can use the certificate, too
}

// StartTLS runs a server with a certificate of its own CA. It requires a client certificate, like
// redis-server by default.
func StartTLS(t testing.TB, args ...string) *Secured {
	t.Helper()
	dir := t.TempDir()
	s := &Secured{CA: filepath.Join(dir, "ca.pem"), Cert: filepath.Join(dir, "cert.pem"),
		Key: filepath.Join(dir, "key.pem")}
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test CA"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: TLSName}, DNSNames: []string{TLSName},
		NotBefore: ca.NotBefore, NotAfter: ca.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth,
			x509.ExtKeyUsageClientAuth},
	}
	signer, own := newKey(t), newKey(t)
	writeCertificate(t, s.CA, ca, ca, &signer.PublicKey, signer)
	writeCertificate(t, s.Cert, leaf, ca, &own.PublicKey, signer)
	der, err := x509.MarshalECPrivateKey(own)
	if err != nil {
		t.Fatal(err)
	}
	writePEM(t, s.Key, "EC PRIVATE KEY", der)

	at := testkit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(at)
	s.Server = StartWith(t, append([]string{"--port", "0", "--tls-port", port, "--tls-ca-cert-file", s.CA,
		"--tls-cert-file", s.Cert, "--tls-key-file", s.Key}, args...)...)
	s.Address = at
	return s
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func writeCertificate(t testing.TB, path string, c, by *x509.Certificate, of *ecdsa.PublicKey,
	signer *ecdsa.PrivateKey) {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, c, by, of, signer)
	if err != nil {
		t.Fatal(err)
	}
	writePEM(t, path, "CERTIFICATE", der)
}

func writePEM(t testing.TB, path, kind string, der []byte) {
	t.Helper()
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
}
