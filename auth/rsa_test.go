package auth

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"math/big"
	"slices"
	"testing"
)

// The key signs encoded messages that differ from the right one in a single byte, in each place.
func TestRS256AcceptsWhatTheStandardLibraryAccepts(t *testing.T) {
	const signed = "header.claims"
	digest := sha256.Sum256([]byte(signed))
	private, err := rsa.GenerateKey(rand.Reader, 2052) // its first byte is not full, so signature + n has the same length
	if err != nil {
		t.Fatal(err)
	}
	key, err := newRS256Key(&private.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	good, err := rsa.SignPKCS1v15(nil, private, crypto.SHA256, digest[:])
	if err != nil {
		t.Fatal(err)
	}
	if err := key.verify(signed, good); err != nil {
		t.Fatal(err)
	}
	if key.verify(signed+"x", good) == nil {
		t.Error("the signature holds for another text")
	}
	encode := func(n *big.Int) []byte { return n.FillBytes(make([]byte, len(good))) }
	others := [][]byte{
		nil, good[1:], good[:len(good)-1], slices.Concat([]byte{0}, good), slices.Concat(good, []byte{0}),
		encode(big.NewInt(0)), encode(big.NewInt(1)), encode(private.N), bytes.Repeat([]byte{0xff}, len(good)),
		encode(new(big.Int).Add(new(big.Int).SetBytes(good), private.N)),
	}
	for i := range good {
		message := slices.Concat(key.prefix, digest[:])
		message[i] ^= 1
		others = append(others, encode(new(big.Int).Exp(new(big.Int).SetBytes(message), private.D, private.N)))
	}
	for _, signature := range others {
		got, want := key.verify(signed, signature), rsa.VerifyPKCS1v15(&private.PublicKey, crypto.SHA256, digest[:], signature)
		if got == nil || want == nil {
			t.Errorf("%x: %v, and crypto/rsa says %v", signature, got, want)
		}
	}
}
