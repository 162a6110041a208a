package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"sluice/internal/pemtext"
	"sluice/internal/textfile"
)

var errNoKeyList = errors.New("no list of keys")

// listedKeys returns a function for each key in a document that parses it. The document is a JWK set (RFC 7517 §5), or
// one of the forms in which issuers publish keys besides: a single JWK, certificates in PEM by their ids (Firebase), or
// public keys and certificates in PEM.
func listedKeys(body []byte) (list []func() (*publicKey, error), err error) {
	body, _ = textfile.Decode(body) // keys are ASCII, and the operator cannot correct the rest of an issuer's response
	var members map[string]json.RawMessage
	if err := json.Unmarshal(body, &members); err != nil {
		list = keysInPEM("", body)
		if list == nil {
			return nil, err
		}
		return list, nil
	}
	var keys []json.RawMessage
	switch {
	case members["keys"] != nil:
		if err := json.Unmarshal(members["keys"], &keys); err != nil {
			return nil, err
		}
	case members["kty"] != nil:
		keys = append(keys, body)
	default:
		for _, id := range slices.Sorted(maps.Keys(members)) {
			var text string
			_ = json.Unmarshal(members[id], &text) // what is no text has no key
			found := keysInPEM(id, []byte(text))
			if found == nil {
				return nil, errNoKeyList
			}
			list = append(list, found...)
		}
	}
	if keys == nil && list == nil {
		return nil, errNoKeyList
	}
	for _, raw := range keys {
		list = append(list, func() (*publicKey, error) { return parseKey(raw) })
	}
	return list, nil
}

// keysInPEM returns the keys in a text that begins with a PEM block. Of certificates only the first counts, because
// those after it are its chain.
func keysInPEM(id string, text []byte) (list []func() (*publicKey, error)) {
	text, _ = textfile.Decode(text) // PEM is ASCII
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("-----BEGIN ")) {
		return nil
	}
	certified := false
	for block, rest := pem.Decode(pemtext.Clean(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" && certified {
			continue
		}
		certified = certified || block.Type == "CERTIFICATE"
		list = append(list, func() (*publicKey, error) {
			j := jwk{KeyID: id}
			if err := j.setDER(block.Type, block.Bytes); err != nil {
				return nil, err
			}
			return j.publicKey()
		})
	}
	return list
}

// setDER sets the members of the key itself from the content of a PEM block.
func (j *jwk) setDER(kind string, der []byte) (err error) {
	var public any
	switch kind {
	case "CERTIFICATE":
		var c *x509.Certificate
		if c, err = x509.ParseCertificate(der); err == nil {
			public = c.PublicKey
		}
	case "PUBLIC KEY":
		public, err = x509.ParsePKIXPublicKey(der)
	case "RSA PUBLIC KEY":
		public, err = x509.ParsePKCS1PublicKey(der)
	default:
		err = fmt.Errorf("%s is neither a public key nor a certificate", kind)
	}
	if err != nil {
		return err
	}
	encode := base64.RawURLEncoding.EncodeToString
	switch k := public.(type) {
	case *rsa.PublicKey:
		j.KeyType = "RSA"
		j.N = encode(k.N.Bytes())
		j.E = encode(big.NewInt(int64(k.E)).Bytes())
	case ed25519.PublicKey:
		j.KeyType = "OKP"
		j.Curve = "Ed25519"
		j.X = encode(k)
	case *ecdsa.PublicKey:
		point, err := k.Bytes() // 4, x and y
		if err != nil {
			return err
		}
		half := 1 + len(point)/2
		j.KeyType = "EC"
		j.Curve = k.Params().Name
		j.X = encode(point[1:half])
		j.Y = encode(point[half:])
	default:
		return fmt.Errorf("a key of type %T is not accepted", public)
	}
	return nil
}
