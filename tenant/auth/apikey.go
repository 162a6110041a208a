package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"hash/crc32"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"sluice/internal/netset"
)

// An API key has the form slc_live_7Hk2…: the configured prefix, _live_, 12 characters of a public id, 32
// secret characters (190 random bits), and 6 characters of a checksum. The checksum distinguishes a mistyped or
// invented key from a revoked one without a lookup, and lets secret scanners recognise real keys.
const (
	keyEnvironment = "_live_"
	keyIDLen       = 12
	keySecretLen   = 32
	keySumLen      = 6
	keyAlphabet    = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
)

// KeyHash is the SHA-256 of a key's text, which is stored instead of the key. A new key has 190 random bits, so
// it cannot be guessed from its hash at any speed. A slow hash would only slow down the gateway.
type KeyHash [sha256.Size]byte

// HashKey returns the hash of a key's text.
func HashKey(text string) KeyHash {
	var room [maxKey]byte
	return sha256.Sum256(append(room[:0], text...)) // avoids an allocation for texts of at most maxKey bytes
}

// maxKey is the length of the longest key, with a prefix of 16 bytes.
const maxKey = 16 + len(keyEnvironment) + keyIDLen + keySecretLen + keySumLen

// NewKeyID returns the id of a new key.
func NewKeyID() string { return randomText(keyIDLen) }

// NewKey returns the text of a new key with this id.
func NewKey(prefix, id string) string {
	body := prefix + keyEnvironment + id + randomText(keySecretLen)
	sum := keySum(body)
	return body + string(sum[:])
}

// randomText returns n characters of the alphabet, all equally likely.
func randomText(n int) string {
	out := make([]byte, 0, n)
	var pool [64]byte
	for {
		rand.Read(pool[:]) // never fails: the process ends instead
		for _, b := range pool {
			if b >= 4*62 { // 256 is not a multiple of 62, so higher values would favour some characters
				continue
			}
			out = append(out, keyAlphabet[b%62])
			if len(out) == n {
				return string(out)
			}
		}
	}
}

// keySum returns the checksum of body.
func keySum(body string) (out [keySumLen]byte) {
	n := ^uint32(0)
	for i := range len(body) { // crc32.ChecksumIEEE would move the text to the heap
		n = crc32.IEEETable[byte(n)^body[i]] ^ n>>8
	}
	n = ^n
	for i := range out {
		out[len(out)-1-i] = keyAlphabet[n%62]
		n /= 62
	}
	return out
}

// ParseKey returns the id in the text of a key, or "" when the text is not a valid key with this prefix.
func ParseKey(prefix, text string) (id string) {
	head := len(prefix) + len(keyEnvironment)
	if len(text) != head+keyIDLen+keySecretLen+keySumLen {
		return ""
	}
	if text[:len(prefix)] != prefix || text[len(prefix):head] != keyEnvironment {
		return ""
	}
	for i := head; i < len(text); i++ {
		if !inKeyAlphabet(text[i]) {
			return ""
		}
	}
	body := text[:len(text)-keySumLen]
	if sum := keySum(body); string(sum[:]) != text[len(body):] {
		return ""
	}
	return text[head : head+keyIDLen]
}

func inKeyAlphabet(c byte) bool {
	return ('0' <= c && c <= '9') || ('A' <= c && c <= 'Z') || ('a' <= c && c <= 'z')
}

// Key is one API key. It is immutable.
type Key struct {
	ID            string
	Hash          KeyHash
	Previous      KeyHash   // the hash before the last rotation
	PreviousUntil time.Time // Previous is accepted until then
	Created       time.Time
	Expires       time.Time // zero: never
	Routes        []string  // names or paths of routes; nil: all
	Networks      []netip.Prefix
	Identity      Identity
	Maker         KeyMaker

	// Remake returns an equal key. With it, a keyring holds a key only from its first use on. It may be nil.
	Remake func() *Key

	networks netset.Set
	used     *atomic.Int64 // of its entry in the keyring
}

// AllowsRoute reports whether the key may use the route with this name or path.
func (k *Key) AllowsRoute(name, path string) bool {
	return k.Routes == nil || slices.Contains(k.Routes, name) || slices.Contains(k.Routes, path)
}

func (k *Key) hasExpired(now time.Time) bool { return !k.Expires.IsZero() && !now.Before(k.Expires) }

func (k *Key) allowsAddress(from netip.Addr) bool {
	return k.networks.Empty() || k.networks.Contains(from)
}

var errKeyAddress = forbidden(ReasonAddress, "The API key may not be used from this address")
