package auth

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync/atomic"
)

// Limits for a key set. Auth0 lists two keys in 3 KB. The largest public sets have some dozens of keys in 100
// KB.
const (
	maxKeySetBytes = 512 << 10
	maxKeys        = 128
	maxKeyID       = 256 // bytes
	minRSABits     = 2048
	maxRSABits     = 8192 // verification takes 16 times as long as with 2048
)

// publicKey is one key of a set. While the issuer lists the same key under the same id, refreshes keep the same
// pointer. So a cached token can check whether its key is still valid.
type publicKey struct {
	id        string // kid; may be empty
	algorithm string // the only algorithm; empty: an RSA key for which the set names none
	issuer    string // the only issuer of the key in a set for several; see signsFor
	public    any    // *rsa.PublicKey, *ecdsa.PublicKey or ed25519.PublicKey
	material  [sha256.Size]byte

	retired atomic.Bool // the issuer no longer lists it
}

// keySet is an immutable set of usable keys.
type keySet struct {
	keys    []*publicKey
	refused []string // why listed keys are not usable
}

// maxCandidates bounds the keys that are tried for one token.
const maxCandidates = 16

// candidates returns the keys that may have signed a token with this kid and algorithm; kid may be empty (RFC 7515
// §4.1.4). named says that the set has keys with that id, and they are returned whatever their algorithm. Otherwise
// all keys of the algorithm fit, unless both the token and the key have an id.
func (s *keySet) candidates(kid, algorithm string) (keys []*publicKey, named bool) {
	named = kid != "" && slices.ContainsFunc(s.keys, func(k *publicKey) bool { return k.id == kid })
	for _, k := range s.keys {
		fits := k.id == kid
		if !named {
			fits = (kid == "" || k.id == "") && k.mayVerify(algorithm)
		}
		if fits {
			keys = append(keys, k)
		}
		if len(keys) == maxCandidates {
			break
		}
	}
	return keys, named
}

// mayVerify reports whether the key may be used with the algorithm.
func (k *publicKey) mayVerify(algorithm string) bool {
	if k.algorithm == algorithm {
		return true
	}
	return k.algorithm == "" && slices.Contains(rsaAlgorithms, algorithm)
}

// jwk has the relevant members of RFC 7517 §4 and RFC 7518 §6.
type jwk struct {
	KeyType   string   `json:"kty"`
	KeyID     string   `json:"kid"`
	Use       string   `json:"use"`
	KeyOps    []string `json:"key_ops"`
	Algorithm string   `json:"alg"`
	Curve     string   `json:"crv"`
	N         string   `json:"n"`
	E         string   `json:"e"`
	X         string   `json:"x"`
	Y         string   `json:"y"`
	Chain     any      `json:"x5c"`    // certificates; the first has the key
	Issuer    any      `json:"issuer"` // Entra ID: the issuer whose tokens the key signs

	// Private members. A key that was published with them is compromised.
	D json.RawMessage `json:"d"`
	K json.RawMessage `json:"k"`
}

// errOtherUse marks a key that is not for signatures.
var errOtherUse = errors.New("not for signatures")

// parseKeySet parses a JWK set. It omits keys that cannot be used, and records why (RFC 7517 §5 recommends
// ignoring them). A set without signature keys is valid: the issuer has withdrawn them all. If there are
// signature keys but none is usable, the result is an error, because that is probably a mistake.
func parseKeySet(body []byte) (*keySet, error) {
	listed, err := listedKeys(body)
	if err != nil {
		return nil, fmt.Errorf("not a JWK set: %w", err)
	}
	if len(listed) > maxKeys {
		return nil, fmt.Errorf("%d keys, more than %d", len(listed), maxKeys)
	}
	set := &keySet{}
	expected := false
	for i, parse := range listed {
		key, err := parse()
		expected = expected || !errors.Is(err, errOtherUse)
		if err != nil {
			set.refused = append(set.refused, fmt.Sprintf("keys[%d]: %v", i, err))
			continue
		}
		if !slices.ContainsFunc(set.keys, key.same) {
			set.keys = append(set.keys, key)
		}
	}
	if len(set.keys) == 0 && expected {
		return nil, fmt.Errorf("no usable key among %d: %s", len(listed), strings.Join(set.refused, "\n"))
	}
	return set, nil
}

// same reports whether both are the same key with the same id and algorithm.
func (k *publicKey) same(other *publicKey) bool {
	return k.id == other.id && k.algorithm == other.algorithm && k.material == other.material
}

func parseKey(raw json.RawMessage) (*publicKey, error) {
	var j jwk
	if err := json.Unmarshal(raw, &j); err != nil {
		return nil, fmt.Errorf("not a JWK: %w", err)
	}
	chain, _ := j.Chain.([]any)
	onlyInCertificate := len(chain) > 0 && j.N == "" && j.X == "" && j.KeyType != "oct"
	if onlyInCertificate {
		text, _ := chain[0].(string)
		der, err := decodeMember("x5c", text)
		if err == nil {
			err = j.setDER("CERTIFICATE", der)
		}
		if err != nil {
			return nil, err
		}
	}
	return j.publicKey()
}

func (j jwk) publicKey() (*publicKey, error) {
	switch {
	case j.KeyType == "oct" || j.K != nil:
		return nil, errors.New("a symmetric key has no place in a public set")
	case j.D != nil:
		return nil, errors.New("published with its private half")
	case j.Use != "" && j.Use != "sig":
		return nil, fmt.Errorf("%w: use is %q, not sig", errOtherUse, j.Use)
	case j.KeyOps != nil && !slices.Contains(j.KeyOps, "verify"):
		return nil, fmt.Errorf("%w: key_ops does not hold verify", errOtherUse)
	case len(j.KeyID) > maxKeyID:
		return nil, fmt.Errorf("kid longer than %d bytes", maxKeyID)
	}
	key := &publicKey{id: j.KeyID}
	key.issuer, _ = j.Issuer.(string)
	switch j.KeyType {
	case "RSA":
		return key, key.setRSA(j)
	case "EC":
		return key, key.setEC(j)
	case "OKP":
		return key, key.setOKP(j)
	}
	return nil, fmt.Errorf("kty %q is not known", j.KeyType)
}

var rsaAlgorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}

func (k *publicKey) setRSA(j jwk) error {
	if j.Algorithm != "" && !slices.Contains(rsaAlgorithms, j.Algorithm) {
		return fmt.Errorf("alg %q is not one of an RSA key", j.Algorithm)
	}
	n, errN := decodeMember("n", j.N)
	e, errE := decodeMember("e", j.E)
	if err := cmp.Or(errN, errE); err != nil {
		return err
	}
	modulus, exponent := new(big.Int).SetBytes(n), new(big.Int).SetBytes(e)
	if bits := modulus.BitLen(); bits < minRSABits || bits > maxRSABits {
		return fmt.Errorf("an RSA key of %d bits; %d to %d are accepted", bits, minRSABits, maxRSABits)
	}
	// crypto/rsa accepts odd exponents of up to 31 bits.
	if exponent.BitLen() > 31 || exponent.Int64() < 3 || exponent.Bit(0) == 0 || modulus.Bit(0) == 0 {
		return errors.New("not an RSA key: modulus or exponent is out of range")
	}
	k.algorithm = j.Algorithm
	k.public = &rsa.PublicKey{N: modulus, E: int(exponent.Int64())}
	k.material = digest("RSA", modulus.Bytes(), exponent.Bytes())
	return nil
}

func (k *publicKey) setEC(j jwk) error {
	var curve elliptic.Curve
	switch j.Curve {
	case "P-256":
		curve, k.algorithm = elliptic.P256(), "ES256"
	case "P-384":
		curve, k.algorithm = elliptic.P384(), "ES384"
	default:
		return fmt.Errorf("curve %q is not accepted, only P-256 and P-384", j.Curve)
	}
	if j.Algorithm != "" && j.Algorithm != k.algorithm {
		return fmt.Errorf("alg %q does not belong to curve %s", j.Algorithm, j.Curve)
	}
	x, errX := decodeMember("x", j.X)
	y, errY := decodeMember("y", j.Y)
	if err := cmp.Or(errX, errY); err != nil {
		return err
	}
	// RFC 7518 §6.2.1.2 gives a coordinate its full size. Issuers that encode a number leave out leading zeros, and
	// those in Java add one for the sign.
	size := (curve.Params().BitSize + 7) / 8
	x = bytes.TrimLeft(x, "\x00")
	y = bytes.TrimLeft(y, "\x00")
	if len(x) > size || len(y) > size {
		return fmt.Errorf("coordinates of %d and %d bytes, not %d", len(x), len(y), size)
	}
	x = append(make([]byte, size-len(x)), x...)
	y = append(make([]byte, size-len(y)), y...)
	public, err := ecdsa.ParseUncompressedPublicKey(curve, slices.Concat([]byte{4}, x, y))
	if err != nil {
		return fmt.Errorf("not a point of %s: %w", j.Curve, err)
	}
	k.public = public
	k.material = digest(j.Curve, x, y)
	return nil
}

func (k *publicKey) setOKP(j jwk) error {
	if j.Curve != "Ed25519" {
		return fmt.Errorf("curve %q is not accepted, only Ed25519", j.Curve)
	}
	if j.Algorithm != "" && canonicalAlgorithm(j.Algorithm) != "EdDSA" {
		return fmt.Errorf("alg %q does not belong to Ed25519", j.Algorithm)
	}
	x, err := decodeMember("x", j.X)
	if err != nil {
		return err
	}
	if len(x) != ed25519.PublicKeySize {
		return fmt.Errorf("an Ed25519 key of %d bytes, not %d", len(x), ed25519.PublicKeySize)
	}
	k.algorithm = "EdDSA"
	k.public = ed25519.PublicKey(x)
	k.material = digest("Ed25519", x)
	return nil
}

// decodeMember decodes base64url without padding (RFC 7515 §2), and the ordinary Base64 that some issuers write.
func decodeMember(name, text string) ([]byte, error) {
	b, err := base64.RawURLEncoding.DecodeString(urlAlphabet(text))
	if err != nil {
		return nil, fmt.Errorf("%s is not base64url", name)
	}
	if len(b) == 0 {
		return nil, fmt.Errorf("%s is missing", name)
	}
	return b, nil
}

func digest(kind string, parts ...[]byte) [sha256.Size]byte {
	return sha256.Sum256(append([]byte(kind+":"), bytes.Join(parts, []byte{':'})...))
}
