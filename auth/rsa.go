package auth

import (
	"bytes"
	"crypto/fips140"
	"crypto/rsa"
	"crypto/sha256"

	"filippo.io/bigmod"
	"github.com/golang-jwt/jwt/v5"
)

// rs256Key verifies signatures of RS256, the algorithm of most issuers. crypto/rsa prepares the modulus again for
// every signature, which takes a third of its time. This uses the same arithmetic, and prepares it once.
type rs256Key struct {
	modulus  *bigmod.Modulus
	exponent uint
	prefix   []byte // the encoded message without the digest at its end
}

// sha256Info is the DER encoding of a DigestInfo for SHA-256, up to the digest (RFC 8017 §9.2, note 1).
const sha256Info = "\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20"

// newRS256Key prepares a key that setRSA has checked.
func newRS256Key(public *rsa.PublicKey) (*rs256Key, error) {
	modulus, err := bigmod.NewModulus(public.N.Bytes())
	if err != nil {
		return nil, err
	}
	padding := bytes.Repeat([]byte{0xff}, modulus.Size()-3-len(sha256Info)-sha256.Size)
	prefix := append(append([]byte{0, 1}, padding...), "\x00"+sha256Info...)
	return &rs256Key{modulus, uint(public.E), prefix}, nil
}

// verify follows RFC 8017 §8.2.2: it compares the whole encoded message with the expected one, and parses nothing.
func (k *rs256Key) verify(signed string, signature []byte) error {
	s, err := bigmod.NewNat().SetBytes(signature, k.modulus)
	if err != nil || len(signature) != k.modulus.Size() {
		return rsa.ErrVerification
	}
	message := bigmod.NewNat().ExpShortVarTime(s, k.exponent, k.modulus).Bytes(k.modulus)
	digest := sha256.Sum256([]byte(signed))
	if rest, ok := bytes.CutPrefix(message, k.prefix); !ok || !bytes.Equal(rest, digest[:]) {
		return rsa.ErrVerification
	}
	return nil
}

// verify returns an error unless the key has signed t. In FIPS mode, only the standard library does cryptography.
func (k *publicKey) verify(t *signedToken) error {
	if k.rs256 != nil && t.method == jwt.SigningMethodRS256 && !fips140.Enabled() {
		return k.rs256.verify(t.signed, t.signature)
	}
	return t.method.Verify(t.signed, t.signature, k.public)
}
