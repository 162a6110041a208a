package certs

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/pemtext"
)

// pair is a certificate file and its key file.
type pair struct {
	conf.Certificate
	source
	cert *tls.Certificate // with Leaf; never modified
}

func newPair(files conf.Certificate) *pair {
	both := []file{{"certificate", files.Cert, maxFile}, {"key", files.Key, maxFile}}
	return &pair{Certificate: files, source: source{files: both}}
}

// replace takes the certificate in the contents of the files, if it is valid now.
func (p *pair) replace(contents [][]byte) error {
	cert, err := p.parse(contents)
	if err == nil {
		err = p.checkTime(cert, time.Now())
	}
	if err == nil {
		p.cert = cert
	}
	return err
}

// parse returns the certificate in the contents of the two files, or an error that says which file is wrong and why.
// Errors never contain any part of a key.
func (p *pair) parse(contents [][]byte) (*tls.Certificate, error) {
	chain, err := parseChain(p.Cert, contents[0])
	if err != nil {
		return nil, err
	}
	key, err := parseKey(p.Key, contents[1])
	if err != nil {
		return nil, err
	}
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok {
		return nil, fmt.Errorf("key: %s is of a kind that TLS has no use for: %T", p.Key, key)
	}
	own := slices.IndexFunc(chain, func(x *x509.Certificate) bool { return public.Equal(x.PublicKey) })
	if own < 0 {
		return nil, fmt.Errorf("key: %s does not match the certificate %s", p.Key, p.Cert)
	}
	chain = sortChain(chain, own)
	cert := &tls.Certificate{PrivateKey: key, Leaf: chain[0]}
	for _, x := range chain {
		cert.Certificate = append(cert.Certificate, x.Raw)
	}
	return cert, nil
}

// sortChain returns the certificates with the own one first and each issuer after what it issued, as clients expect
// them (RFC 8446 §4.4.2). Others come last, in the order of the file.
func sortChain(certs []*x509.Certificate, own int) []*x509.Certificate {
	rest := slices.Clone(certs)
	sorted := make([]*x509.Certificate, 0, len(certs))
	for next := own; next >= 0; {
		last := rest[next]
		sorted, rest = append(sorted, last), slices.Delete(rest, next, next+1)
		next = slices.IndexFunc(rest, func(x *x509.Certificate) bool { return hasIssued(x, last) })
	}
	return append(sorted, rest...)
}

// timestamps is the extension with the timestamps of Certificate Transparency (RFC 6962 §3.3).
var timestamps = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 11129, 2, 4, 2}

// lacksIssuer reports whether a chain lacks the certificate with which clients find a root. A public CA, whose
// certificates have timestamps, never issues them with its root. A private one may, so there nobody knows.
func lacksIssuer(cert *tls.Certificate) bool {
	if !slices.ContainsFunc(cert.Leaf.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(timestamps) }) {
		return false
	}
	if len(cert.Certificate) == 1 {
		return true
	}
	next, err := x509.ParseCertificate(cert.Certificate[1])
	return err == nil && !bytes.Equal(next.RawSubject, cert.Leaf.RawIssuer)
}

// pemBlocks yields the blocks of a file as people save it.
func pemBlocks(data []byte) iter.Seq[*pem.Block] {
	return func(yield func(*pem.Block) bool) {
		for block, rest := pem.Decode(pemtext.Clean(data)); block != nil && yield(block); {
			block, rest = pem.Decode(rest)
		}
	}
}

func parseChain(path string, data []byte) ([]*x509.Certificate, error) {
	var (
		chain []*x509.Certificate
		other string // a block that is not a certificate
	)
	for block := range pemBlocks(data) {
		if block.Type != "CERTIFICATE" {
			other = block.Type
			continue
		}
		x, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate: %s: block %d: %w", path, len(chain)+1, err)
		}
		chain = append(chain, x)
	}
	switch {
	case len(chain) > 0:
		return chain, nil
	case other != "":
		return nil, fmt.Errorf("certificate: %s holds a %s and no certificate; %s", path, other, adviceFor(other))
	}
	return nil, notPEM("certificate", path, data)
}

// adviceFor says what to do about a file that has a block of another kind than a certificate.
func adviceFor(kind string) string {
	switch kind {
	case "CERTIFICATE REQUEST", "NEW CERTIFICATE REQUEST":
		return "the CA makes the certificate from the request"
	case "TRUSTED CERTIFICATE":
		return "convert it (openssl x509 -in FILE -out FILE.pem)"
	case "PKCS7":
		return "convert it (openssl pkcs7 -print_certs -in FILE -out FILE.pem)"
	}
	return "are cert and key swapped?"
}

func parseKey(path string, data []byte) (crypto.Signer, error) {
	other := ""
	for block := range pemBlocks(data) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return nil, fmt.Errorf("key: %s is encrypted; store it without a passphrase (openssl pkey -in FILE -out FILE.plain)", path)
		}
		if block.Type != "PRIVATE KEY" && !strings.HasSuffix(block.Type, " PRIVATE KEY") {
			other = block.Type // such as EC PARAMETERS, which OpenSSL puts first
			continue
		}
		return parseKeyBlock(path, block)
	}
	if other != "" {
		return nil, fmt.Errorf("key: %s holds a %s and no private key; are cert and key swapped?", path, other)
	}
	return nil, notPEM("key", path, data)
}

func parseKeyBlock(path string, block *pem.Block) (crypto.Signer, error) {
	parse := pemtext.KeyParsers[block.Type]
	if parse == nil {
		return nil, fmt.Errorf("key: %s holds a %s, which TLS has no use for", path, block.Type)
	}
	key, err := parse(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("key: %s: %w", path, err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("key: %s is of a kind that cannot sign: %T", path, key)
	}
	return signer, nil
}

func notPEM(what, path string, data []byte) error {
	if len(bytes.TrimSpace(data)) == 0 {
		return fmt.Errorf("%s: %s is empty", what, path)
	}
	if advice := pemtext.Advice(data); advice != "" {
		return fmt.Errorf("%s: %s is not PEM; %s", what, path, advice)
	}
	return fmt.Errorf("%s: %s is not PEM", what, path)
}

// checkTime returns an error if the certificate is not valid at now.
func (p *pair) checkTime(cert *tls.Certificate, now time.Time) error {
	switch leaf := cert.Leaf; {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("certificate: %s expired at %s", p.Cert, leaf.NotAfter.Format(time.RFC3339))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("certificate: %s is valid only from %s on", p.Cert, leaf.NotBefore.Format(time.RFC3339))
	}
	return nil
}
