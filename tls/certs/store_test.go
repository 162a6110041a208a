package certs

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io/fs"
	"log/slog"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/telemetry"
)

// Invariant 3.
func TestChoiceByName(t *testing.T) {
	dir := t.TempDir()
	first := issue("ecdsa", time.Hour, "first.example")
	exact := issue("ecdsa", time.Hour, "API.acme.example", "www.acme.example")
	wild := issue("ecdsa", time.Hour, "*.acme.example")
	s := open(t, put(t, dir, "first", first), put(t, dir, "wild", wild), put(t, dir, "exact", exact))
	for name, want := range map[string]int64{
		"":                       first.serial,
		"first.example":          first.serial,
		"unknown.example":        first.serial,
		"api.acme.example":       exact.serial,
		"Api.Acme.Example":       exact.serial,
		"www.acme.example":       exact.serial,
		"shop.acme.example":      wild.serial,
		"acme.example":           first.serial, // a wildcard covers one label
		"deep.shop.acme.example": first.serial,
	} {
		if got := serialOf(t, s, hello(name)); got != want {
			t.Errorf("%q: certificate %d, want %d", name, got, want)
		}
	}
}

func TestChoiceByWhatTheClientSupports(t *testing.T) {
	dir := t.TempDir()
	rsaCert := issue("rsa", time.Hour, "api.example")
	ec := issue("ecdsa", 2*time.Hour, "api.example")
	wild := issue("rsa", time.Hour, "*.other.example")
	otherEC := issue("ecdsa", time.Hour, "a.other.example")
	s := open(t, put(t, dir, "rsa", rsaCert), put(t, dir, "ec", ec), put(t, dir, "wild", wild), put(t, dir, "other", otherEC))
	for _, c := range []struct {
		hello *tls.ClientHelloInfo
		want  int64
	}{
		{hello("api.example"), ec.serial},
		{rsaOnly("api.example"), rsaCert.serial},
		{hello(""), ec.serial},
		{rsaOnly(""), rsaCert.serial},
		{rsaOnly("unknown.example"), rsaCert.serial},
		{hello("a.other.example"), otherEC.serial},
		{rsaOnly("a.other.example"), wild.serial}, // this client does not support the exact match
	} {
		if got := serialOf(t, s, c.hello); got != c.want {
			t.Errorf("%q %v: certificate %d, want %d", c.hello.ServerName, c.hello.SignatureSchemes, got, c.want)
		}
	}
	expiries := s.NotAfter()
	if len(expiries) != 3 || expiries[2].Name != "api.example" || time.Until(expiries[2].NotAfter) > time.Hour {
		t.Errorf("expiries %v: want the earlier of the two for api.example", expiries)
	}
}

func TestMetricsTellWhenNamesExpire(t *testing.T) {
	s := open(t, put(t, t.TempDir(), "a", issue("ecdsa", time.Hour, "a.example", "*.b.example")))
	m := telemetry.NewMetrics(telemetry.MetricsOptions{})
	m.Collect(s.Collect)
	var b bytes.Buffer
	if _, err := m.WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a.example", "*.b.example"} {
		if !strings.Contains(b.String(), `sluice_certificate_not_after_seconds{name="`+name+`"} `) {
			t.Errorf("no expiry for %s", name)
		}
	}
}

// TestAMissingIssuerIsReported: browsers often find the certificate of the issuer by themselves, and curl does not.
func TestAMissingIssuerIsReported(t *testing.T) {
	root := newCA(t, "root", nil)
	lower := newCA(t, "lower", root)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial.Add(1)), DNSNames: []string{"a.example"}, NotAfter: time.Now().Add(time.Hour),
		ExtraExtensions: []pkix.Extension{{Id: timestamps, Value: []byte{4, 0}}},
	}
	public := sign(template, lower)
	template.ExtraExtensions = nil
	private := sign(template, lower)
	for name, c := range map[string]struct {
		leaf *testCert
		rest []byte
		want bool
	}{
		"alone": {public, nil, true}, "with another": {public, root.pem, true}, "complete": {public, lower.pem, false},
		"complete, in another order": {public, slices.Concat(root.pem, lower.pem), false}, "of a private CA": {private, nil, false},
	} {
		key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must.Get(x509.MarshalPKCS8PrivateKey(c.leaf.pair.PrivateKey))})
		files := put(t, t.TempDir(), "a", issued{cert: slices.Concat(c.leaf.pem, c.rest), key: key})
		if got := open(t, files).Incomplete(); (len(got) > 0) != c.want {
			t.Errorf("%s: incomplete %v, want %v", name, got, c.want)
		}
	}
}

func TestErrorsNameTheFileAndTheFault(t *testing.T) {
	dir := t.TempDir()
	good, other := issue("ecdsa", time.Hour, "a.example"), issue("ecdsa", time.Hour, "b.example")
	block, _ := pem.Decode(good.cert)
	keyBlock, _ := pem.Decode(good.key)
	//lint:ignore SA1019 such files are still in use
	legacy, err := x509.EncryptPEMBlock(rand.Reader, "EC PRIVATE KEY", keyBlock.Bytes, []byte("x"), x509.PEMCipherAES256)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		cert, key []byte
		file      string // the file at fault
		want      string
	}{
		"mismatch":      {good.cert, other.key, "key", "does not match the certificate"},
		"swapped":       {good.key, good.cert, "cert", "are cert and key swapped?"},
		"key is cert":   {good.cert, good.cert, "key", "are cert and key swapped?"},
		"request":       {pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: []byte{1}}), good.key, "cert", "makes the certificate from the request"},
		"pkcs7":         {pem.EncodeToMemory(&pem.Block{Type: "PKCS7", Bytes: []byte{1}}), good.key, "cert", "openssl pkcs7 -print_certs"},
		"text":          {[]byte("hello"), good.key, "cert", "is not PEM"},
		"empty":         {[]byte("\n"), good.key, "cert", "is empty"},
		"other DER":     {block.Bytes[:20], good.key, "cert", "openssl pkcs12"},
		"encrypted":     {good.cert, pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte{1}}), "key", "-out FILE.plain"}, // openssl would empty a FILE that it still has to read
		"encrypted old": {good.cert, pem.EncodeToMemory(legacy), "key", "is encrypted"},
		"cut key":       {good.cert, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyBlock.Bytes[:20]}), "key", "asn1"},
		"cut cert":      {pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: block.Bytes[:20]}), good.key, "cert", "block 1"},
		"odd key":       {good.cert, pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte{1}}), "key", "no use for"},
		"large":         {bytes.Repeat([]byte{'x'}, maxFile+1), good.key, "cert", "larger than"},
	} {
		files := put(t, dir, "pair", issued{cert: c.cert, key: c.key})
		path := files.Cert
		if c.file == "key" {
			path = files.Key
		}
		_, err := Open([]conf.Certificate{files}, Options{})
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v, want %q and %s", name, err, c.want, path)
		}
	}

	files := put(t, dir, "pair", good)
	files.Key = filepath.Join(dir, "missing.pem")
	missing := files
	missing.Cert = dir
	_, err = Open([]conf.Certificate{files, missing}, Options{})
	if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "missing.pem") || !strings.Contains(err.Error(), dir+" is not a file") {
		t.Errorf("two faults, got %v", err)
	}
	if _, err := Open(nil, Options{}); err == nil {
		t.Error("no error without certificates")
	}
}

func TestKeysOfEveryForm(t *testing.T) {
	dir := t.TempDir()
	for _, kind := range []string{"ecdsa", "rsa", "ed25519"} {
		i := issue(kind, time.Hour, "a.example")
		if got := serialOf(t, open(t, put(t, dir, kind, i)), hello("a.example")); got != i.serial {
			t.Errorf("%s: %d", kind, got)
		}
	}
	// OpenSSL's own formats, with the parameters before an EC key.
	for kind, reencode := range map[string]func(key any) []byte{
		"ecdsa": func(key any) []byte {
			params := pem.EncodeToMemory(&pem.Block{Type: "EC PARAMETERS", Bytes: []byte{6, 0}})
			der := must.Get(x509.MarshalECPrivateKey(key.(*ecdsa.PrivateKey)))
			return append(params, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})...)
		},
		"rsa": func(key any) []byte {
			return pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key.(*rsa.PrivateKey))})
		},
	} {
		i := issue(kind, time.Hour, "a.example")
		block, _ := pem.Decode(i.key)
		i.key = reencode(must.Get(x509.ParsePKCS8PrivateKey(block.Bytes)))
		if got := serialOf(t, open(t, put(t, dir, kind, i)), hello("a.example")); got != i.serial {
			t.Errorf("%s in OpenSSL's form: %d", kind, got)
		}
	}
}

// Invariant 2.
func TestAPairThatIsNoGoodDoesNotReplaceOneThatServes(t *testing.T) {
	dir := t.TempDir()
	var log bytes.Buffer
	old := issue("ecdsa", time.Hour, "a.example")
	files := put(t, dir, "a", old)
	s, err := Open([]conf.Certificate{files}, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	next := issue("ecdsa", 2*time.Hour, "a.example")
	for name, step := range map[string]func(){
		"key not written yet": func() { write(t, files.Cert, next.cert); write(t, files.Key, old.key) },
		"expired":             func() { put(t, dir, "a", issue("ecdsa", -time.Minute, "a.example")) },
		"gone":                func() { _ = os.Remove(files.Cert) },
		"empty":               func() { write(t, files.Cert, nil) },
	} {
		log.Reset()
		step()
		for range 2 { // the second check must not warn again
			if s.Check() {
				t.Errorf("%s: loaded", name)
			}
		}
		if got := serialOf(t, s, hello("a.example")); got != old.serial {
			t.Errorf("%s: serves %d, want the old one", name, got)
		}
		named := strings.Contains(log.String(), "certificate not reloaded") && strings.Contains(log.String(), files.Cert)
		if n := strings.Count(log.String(), "level=WARN"); n != 1 || !named {
			t.Errorf("%s: want one warning that names the file, got %s", name, log.String())
		}
	}
	put(t, dir, "a", next)
	if !s.Check() || serialOf(t, s, hello("a.example")) != next.serial {
		t.Error("the valid pair was not loaded afterwards")
	}
	if s.Check() {
		t.Error("changed again although nothing did")
	}
}

func TestAnExpiredCertificateIsServedWhenThereIsNoOther(t *testing.T) {
	var log bytes.Buffer
	i := issue("ecdsa", -time.Minute, "a.example")
	s, err := Open([]conf.Certificate{put(t, t.TempDir(), "a", i)}, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	if got := serialOf(t, s, hello("a.example")); got != i.serial || !strings.Contains(log.String(), "expired at") {
		t.Errorf("serves %d; log: %s", got, log.String())
	}
}

// The renewal of the preferred certificate for a name may have failed.
func TestAnExpiredCertificateGivesWayToAValidOne(t *testing.T) {
	dir := t.TempDir()
	expired, valid := issue("ecdsa", -time.Hour, "a.example"), issue("rsa", time.Hour, "a.example")
	s := open(t, put(t, dir, "ecdsa", expired), put(t, dir, "rsa", valid))
	for _, name := range []string{"a.example", "unknown.example"} {
		if got := serialOf(t, s, hello(name)); got != valid.serial {
			t.Errorf("%s gets the expired certificate", name)
		}
	}
}

func TestAListIsTakenWholeOrNotAtAll(t *testing.T) {
	dir := t.TempDir()
	files := put(t, dir, "b", issue("ecdsa", time.Hour, "b.example"))
	list := []conf.Certificate{files, {Cert: filepath.Join(dir, "none"), Key: files.Key}}
	if s, err := Open(list, Options{}); s != nil || err == nil {
		t.Error("a missing file was accepted")
	}
}

// serve accepts TLS connections on loopback until the test ends.
func serve(t *testing.T, s *Store) (address string) {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{GetCertificate: s.GetCertificate})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.(*tls.Conn).Handshake()
			_ = c.Close()
		}
	}()
	t.Cleanup(func() { _ = l.Close(); <-done })
	return l.Addr().String()
}

func TestHandshakes(t *testing.T) {
	dir := t.TempDir()
	rsaCert, ec := issue("rsa", time.Hour, "a.example"), issue("ecdsa", time.Hour, "a.example")
	address := serve(t, open(t, put(t, dir, "rsa", rsaCert), put(t, dir, "ec", ec)))
	for name, c := range map[string]struct {
		config *tls.Config
		want   int64
	}{
		"1.3":          {&tls.Config{ServerName: "a.example"}, ec.serial},
		"1.2 with RSA": {&tls.Config{ServerName: "a.example", MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}}, rsaCert.serial},
		"unknown name": {&tls.Config{ServerName: "x.example"}, ec.serial},
	} {
		c.config.InsecureSkipVerify = true // checked below
		conn, err := tls.Dial("tcp", address, c.config)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got := conn.ConnectionState().PeerCertificates[0].SerialNumber.Int64(); got != c.want {
			t.Errorf("%s: certificate %d, want %d", name, got, c.want)
		}
		_ = conn.Close()
	}
}

func FuzzParse(f *testing.F) {
	i := issue("ecdsa", time.Hour, "a.example")
	f.Add(i.cert, i.key)
	f.Add(i.key, i.cert)
	f.Add([]byte("-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n"), []byte("0"))
	f.Fuzz(func(t *testing.T, cert, key []byte) {
		c := newPair(conf.Certificate{Cert: "c", Key: "k"})
		if got, err := c.parse([][]byte{cert, key}); (got == nil) == (err == nil) {
			t.Fatalf("certificate %v, error %v", got, err)
		} else if err == nil && (got.Leaf == nil || got.PrivateKey == nil) {
			t.Fatal("half a certificate")
		}
	})
}
