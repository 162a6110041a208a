package issuer

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/big"

	"sluice/internal/must"
)

// Algorithms that an issuer signs with, in the order in which keys are made.
const (
	RS256 = "RS256" // RSA, 2048 bits
	ES256 = "ES256" // P-256
	EdDSA = "EdDSA" // Ed25519
)

// Key is a signing key with its id in the key set.
type Key struct {
	ID        string // RFC 7638 thumbprint, so that the same key always has the same id
	Algorithm string // RS256, ES256 or EdDSA
	Private   crypto.Signer

	jwk jwk
}

// jwk is the public key in the format of RFC 7517.
type jwk map[string]string

// Generate makes a private key for RS256, ES256 or EdDSA. An RSA key takes some tens of milliseconds, the
// others much less.
func Generate(algorithm string) (crypto.Signer, error) {
	switch algorithm {
	case RS256:
		return rsa.GenerateKey(rand.Reader, 2048)
	case ES256:
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case EdDSA:
		_, private, err := ed25519.GenerateKey(rand.Reader)
		return private, err
	}
	return nil, fmt.Errorf("issuer: unknown algorithm %q: use RS256, ES256 or EdDSA", algorithm)
}

// NewKey wraps an RSA, P-256 or Ed25519 private key.
func NewKey(private crypto.Signer) (Key, error) {
	k := Key{Private: private}
	switch public := private.Public().(type) {
	case *rsa.PublicKey:
		k.Algorithm = RS256
		k.jwk = jwk{"kty": "RSA", "n": encode(public.N.Bytes()), "e": encode(big.NewInt(int64(public.E)).Bytes())}
	case *ecdsa.PublicKey:
		if public.Curve != elliptic.P256() {
			return Key{}, fmt.Errorf("issuer: curve %s is not supported, only P-256", public.Curve.Params().Name)
		}
		point, err := public.Bytes() // 0x04, X, Y
		if err != nil {
			return Key{}, fmt.Errorf("issuer: encode key: %w", err)
		}
		k.Algorithm = ES256
		k.jwk = jwk{"kty": "EC", "crv": "P-256", "x": encode(point[1:33]), "y": encode(point[33:])}
	case ed25519.PublicKey:
		k.Algorithm = EdDSA
		k.jwk = jwk{"kty": "OKP", "crv": "Ed25519", "x": encode(public)}
	default:
		return Key{}, fmt.Errorf("issuer: cannot sign with a key of type %T", public)
	}
	// So far it has only the required members, which JSON puts into lexicographic order (RFC 7638 §3.2).
	thumbprint := sha256.Sum256(must.JSON(k.jwk))
	k.ID = encode(thumbprint[:])
	k.jwk["kid"] = k.ID
	k.jwk["use"] = "sig"
	k.jwk["alg"] = k.Algorithm
	return k, nil
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }
