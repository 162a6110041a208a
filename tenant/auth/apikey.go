package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"hash/crc32"
	"iter"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"sluice/internal/netset"
	"sluice/internal/shardmap"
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

// Key is one API key. It is immutable except for the time of its last use.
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

	networks netset.Set
	used     *atomic.Int64 // Unix seconds, to the minute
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

// Used returns when the key was last used in this process, to the minute, or the zero time.
func (k *Key) Used() time.Time {
	if s := k.used.Load(); s != 0 {
		return time.Unix(s, 0).UTC()
	}
	return time.Time{}
}

// usedEvery is the precision of the time of the last use, in seconds. It limits writes to a key that all cores
// use.
const usedEvery = 60

func (k *Key) touch(now time.Time) {
	if s := now.Unix(); s-k.used.Load() >= usedEvery {
		k.used.Store(s)
	}
}

// Keyring holds the API keys. It is immutable and safe for concurrent use; the
// zero Keyring is empty.
type Keyring struct {
	keys     shardmap.Map[*Key]
	imported int // how many of them are
	pending  bool
}

// PendingKeyring returns the keyring for the time before the keys are loaded. It verifies no key, and reports
// that the keys are not at fault.
func PendingKeyring() Keyring { return Keyring{pending: true} }

// With returns a keyring with the keys of set added or replaced, and without those whose ids are in gone. The
// keyring then owns the keys.
func (r *Keyring) With(set map[string]*Key, gone ...string) Keyring {
	imported := r.imported
	for id, k := range set {
		k.networks = netset.New(k.Networks)
		was, ok := r.keys.Get(id)
		if ok {
			k.used = was.used
		} else if k.used == nil {
			k.used = new(atomic.Int64)
		}
		if ok && was.isImported() {
			imported--
		}
		if k.isImported() {
			imported++
		}
	}
	for _, id := range gone {
		if was, ok := r.keys.Get(id); ok && was.isImported() {
			imported--
		}
	}
	return Keyring{keys: r.keys.With(set, gone...), imported: imported}
}

// Without returns a keyring without the keys for which drop returns true.
func (r *Keyring) Without(drop func(id string) bool) Keyring {
	var gone []string
	for id := range r.keys.All() {
		if drop(id) {
			gone = append(gone, id)
		}
	}
	return r.With(nil, gone...)
}

// Len returns the number of keys.
func (r *Keyring) Len() int { return r.keys.Len() }

// Used returns the time of the last use of each key that was used in this process.
func (r *Keyring) Used() map[string]time.Time {
	used := make(map[string]time.Time)
	for id, k := range r.keys.All() {
		if at := k.Used(); !at.IsZero() {
			used[id] = at
		}
	}
	return used
}

// Tenants yields the tenant of each key.
func (r *Keyring) Tenants() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, k := range r.keys.All() {
			if !yield(k.Identity.Tenant) {
				return
			}
		}
	}
}

// noKey is compared with when an id is unknown, so that the check takes as long as for a known one.
var noKey = new(Key)

// Verify returns the key with this text if it may be used from this address now, and records its use. Errors
// are *Error.
func (r *Keyring) Verify(prefix, text string, from netip.Addr, now time.Time) (*Key, error) {
	k, err := r.Check(prefix, text, from, now)
	if err == nil {
		k.touch(now)
	}
	return k, err
}

// Check is like Verify but records no use. It is for open streams, whose key was verified before.
func (r *Keyring) Check(prefix, text string, from netip.Addr, now time.Time) (*Key, error) {
	id := ParseKey(prefix, text)
	if id == "" && !r.HasImported() {
		return nil, invalidToken(ReasonMalformed, "The API key is mistyped", nil)
	}
	if r.pending {
		return nil, &Error{
			Code:        CodeUnavailable,
			Description: "API keys cannot be verified yet; try again",
			Reason:      ReasonKeysUnavailable,
		}
	}
	k, known := r.keys.Get(id)
	given := HashKey(text)
	if !known && r.imported > 0 {
		k, given = r.findImported(text)
		known = k != nil
	}
	if !known {
		k = noKey
	}
	current := subtle.ConstantTimeCompare(given[:], k.Hash[:])
	previous := subtle.ConstantTimeCompare(given[:], k.Previous[:])
	if !now.Before(k.PreviousUntil) {
		previous = 0
	}
	switch {
	case !known || current|previous == 0:
		return nil, invalidToken(ReasonUnknownAPIKey, "The API key is not known, or no longer", nil)
	case k.hasExpired(now):
		expired := invalidToken(ReasonExpired, "The API key has expired", nil)
		expired.ExpiredKey = k.ID
		return nil, expired
	case !k.allowsAddress(from):
		return nil, errKeyAddress
	case k.Maker.Key != "":
		if err := r.checkMaker(k, from, now); err != nil {
			return nil, err
		}
	}
	return k, nil
}
