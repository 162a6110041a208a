// Package pemtext turns files with certificates and keys, as people get, edit, join and save them, into plain PEM.
package pemtext

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"regexp"

	"sluice/internal/textfile"
)

// sequence is the first byte of a sequence of ASN.1, and so of everything in DER.
const sequence = 0x30

// ReadFile returns the bytes of a file for [Clean] or [Pool]. It does not decode them, because they may be DER.
func ReadFile(path string) ([]byte, error) { return textfile.ReadBytes(path, textfile.MaxBytes) }

// Clean returns PEM text that encoding/pem can read: UTF-8 without byte-order marks, each line ending with a line
// feed, and each block beginning and ending on a line of its own. Without this, encoding/pem leaves out a block
// that follows a byte-order mark, an indentation, or a file without a line break at its end.
//
// Certificates and keys in DER, the certificates of PKCS #7, and all of these in base64, as a Secret of Kubernetes
// shows them, become blocks, too.
func Clean(data []byte) []byte {
	if blocks := fromDER(data); blocks != nil {
		return blocks
	}
	text, _ := textfile.Decode(data) // blocks are ASCII, and any bytes may stand between them (RFC 7468 §2)
	if inner, err := base64.StdEncoding.DecodeString(string(bytes.TrimSpace(text))); err == nil && len(inner) > 0 {
		return Clean(inner)
	}
	if !bytes.Contains(text, []byte("-----\n")) { // one line from JSON or from a variable
		text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte(`\r`), nil), []byte(`\n`), []byte("\n"))
	}
	text = boundary.ReplaceAll(text, []byte("\n$0\n"))
	text = bytes.ReplaceAll(text, []byte("-----\n\n"), []byte("-----\n")) // the headers of a block follow at once
	return signedData.ReplaceAllFunc(text, func(block []byte) []byte {
		if b, _ := pem.Decode(block); b != nil {
			if certificates := fromDER(b.Bytes); certificates != nil {
				return certificates
			}
		}
		return block
	})
}

var (
	boundary = regexp.MustCompile(`-----(?:BEGIN|END) [ -,.-~]+-----[ \t]*`)
	// signedData is a block of PKCS #7. Microsoft's CAs label it as a certificate; its content begins with its
	// own identifier behind the length.
	signedData = regexp.MustCompile(`-----BEGIN (?:PKCS7|CMS|PKCS #7 SIGNED DATA)-----[^-]*-----END [^-]+-----|` +
		`-----BEGIN CERTIFICATE-----\s*MI[I-L]..[AQgw]YJKoZIhvcNAQcC[^-]*-----END CERTIFICATE-----`)
)

// fromDER returns the blocks for a key or for certificates in DER, or nil. It finds certificates wherever they are,
// because PKCS #7 may be in BER, which encoding/asn1 does not read.
func fromDER(data []byte) (blocks []byte) {
	if len(data) < 2 || data[0] != sequence {
		return nil
	}
	for kind, parse := range KeyParsers {
		if _, err := parse(data); err == nil {
			return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data})
		}
	}
	for len(data) > 4 {
		n := 0
		switch {
		case data[0] == sequence && data[1] == 0x82:
			n = 4 + int(binary.BigEndian.Uint16(data[2:]))
		case data[0] == sequence && data[1] == 0x81:
			n = 3 + int(data[2])
		}
		if n > 0 && n <= len(data) {
			if _, err := x509.ParseCertificate(data[:n]); err == nil {
				blocks = append(blocks, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: data[:n]})...)
				data = data[n:]
				continue
			}
		}
		data = data[1:]
	}
	return blocks
}

// KeyParsers has the parser for each type of block with a private key.
var KeyParsers = map[string]func(der []byte) (any, error){
	"PRIVATE KEY":     x509.ParsePKCS8PrivateKey,
	"RSA PRIVATE KEY": func(der []byte) (any, error) { return x509.ParsePKCS1PrivateKey(der) },
	"EC PRIVATE KEY":  func(der []byte) (any, error) { return x509.ParseECPrivateKey(der) },
}

// Advice says how to convert a file in which [Clean] finds nothing. It returns "" for a file of no known kind.
func Advice(data []byte) string {
	switch {
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")):
		return "it is a key store of Java; convert it to PKCS #12 (keytool -importkeystore), and that with openssl pkcs12"
	case bytes.Contains(data, []byte("-----BEGIN TRUSTED CERTIFICATE-----")):
		return "convert it (openssl x509 -in FILE -out FILE.pem)"
	case len(data) > 0 && data[0] == sequence:
		return "if it is PKCS #12, convert it (openssl pkcs12 -in FILE -nodes -out FILE.pem)"
	}
	if _, err := textfile.Decode(data); err != nil {
		return err.Error()
	}
	return ""
}

// Pool returns the CA certificates in a file with this content. It leaves out those that cannot be
// read, which bundles of operating systems have.
func Pool(path string, data []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if pool.AppendCertsFromPEM(Clean(data)) {
		return pool, nil
	}
	return nil, fmt.Errorf("CA certificates: %w", NoCertificate(path, data))
}

// NoCertificate returns the error for a file with this content, in which no certificate was found.
func NoCertificate(path string, data []byte) error {
	if advice := Advice(data); advice != "" {
		return fmt.Errorf("%s holds no PEM certificate; %s", path, advice)
	}
	return fmt.Errorf("%s holds no PEM certificate", path)
}
