package auth

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/twmb/murmur3"
)

// An imported key is one that another gateway has made. Its text has no id, so the id is derived from its hash. The
// keyring then finds it like any other key, and a second import of it finds the first.

// MaxImportedKey is the length of the longest text of an imported key, in bytes.
const MaxImportedKey = 2048

// ImportedID returns the id of the imported key with this hash.
func ImportedID(hash KeyHash) string {
	id := importedID(hash)
	return string(id[:])
}

func importedID(hash KeyHash) (id [keyIDLen]byte) {
	sum := sha256.Sum256(hash[:])
	for i, b := range sum[:keyIDLen] {
		id[i] = keyAlphabet[b%62]
	}
	return id
}

// ImportKey returns the id and the hash under which an existing key is kept. Errors do not quote the text.
func ImportKey(prefix, text string) (id string, hash KeyHash, err error) {
	switch {
	case text == "" || len(text) > MaxImportedKey:
		return "", hash, fmt.Errorf("a key has 1 to %d characters", MaxImportedKey)
	case text != strings.TrimSpace(text) || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }):
		return "", hash, errors.New("a key has only visible ASCII characters, and no spaces at its ends")
	}
	hash = HashKey(text)
	id = ParseKey(prefix, text)
	if id == "" { // else another sluice has made it
		id = ImportedID(hash)
	}
	return id, hash, nil
}

// digestSizes has the hashes in which keys can be imported, with their sizes. The last three are Tyk's.
var digestSizes = map[string]int{"sha256": sha256.Size, "murmur128": 16, "murmur64": 8, "murmur32": 4}

// ImportHash returns the id and the hash under which a key is kept of which only a digest is known. text is the digest
// in hexadecimal or Base64, after its algorithm and a colon. Without one it is SHA-256.
func ImportHash(text string) (id string, hash KeyHash, err error) {
	algorithm, encoded, named := strings.Cut(text, ":")
	if !named {
		algorithm, encoded = "sha256", text
	}
	size, known := digestSizes[algorithm]
	digest, err := hex.DecodeString(encoded)
	if err != nil {
		digest, err = base64.RawURLEncoding.DecodeString(urlAlphabet(encoded))
	}
	wellFormed := err == nil && len(digest) == size
	switch {
	case !known, !named && !wellFormed:
		return "", hash, errors.New("a hash is the SHA-256 of the key, or murmur128:, murmur64: or murmur32: and " +
			"Tyk's hash; salted hashes such as bcrypt cannot be looked up")
	case !wellFormed:
		return "", hash, fmt.Errorf("a hash by %s has %d hexadecimal digits", algorithm, 2*size)
	case algorithm == "sha256":
		hash = KeyHash(digest)
	default:
		hash = wrapDigest(digest)
	}
	if hash == HashKey("") || hash == wrapDigest(make([]byte, size)) {
		return "", hash, errors.New("this is the hash of an empty text")
	}
	return ImportedID(hash), hash, nil
}

// urlAlphabet turns Base64 of either alphabet into base64url without padding.
func urlAlphabet(text string) string {
	return strings.NewReplacer("+", "-", "/", "_").Replace(strings.TrimRight(text, "="))
}

// wrapDigest gives a shorter digest the size of a KeyHash. It uses another function than HashKey, so that the digest
// itself is no valid key.
func wrapDigest(digest []byte) KeyHash { return sha512.Sum512_256(digest) }

// importedHashes yields each hash under which a key with this text may have been imported.
func importedHashes(text string) iter.Seq[KeyHash] {
	return func(yield func(KeyHash) bool) {
		if text == "" || len(text) > MaxImportedKey {
			return
		}
		if !yield(HashKey(text)) {
			return
		}
		var murmur [20]byte
		high, low := murmur3.StringSum128(text)
		binary.BigEndian.PutUint64(murmur[0:], high)
		binary.BigEndian.PutUint64(murmur[8:], low)
		binary.BigEndian.PutUint32(murmur[16:], murmur3.StringSum32(text))
		for _, digest := range [...][]byte{murmur[:16], murmur[:8], murmur[16:]} {
			if !yield(wrapDigest(digest)) {
				return
			}
		}
	}
}

// PossibleKeyIDs returns the ids that a key with this text may have, in the order in which a keyring tries them.
func PossibleKeyIDs(prefix, text string) (ids []string) {
	if id := ParseKey(prefix, text); id != "" {
		ids = append(ids, id)
	}
	for hash := range importedHashes(text) {
		ids = append(ids, ImportedID(hash))
	}
	return ids
}

// findImported returns the imported key that has or had this text, and the hash by which it was found; nil: none.
func (r *Keyring) findImported(text string) (*Key, KeyHash) {
	for hash := range importedHashes(text) {
		if k := r.withHash(hash); k != nil {
			return k, hash
		}
	}
	return nil, KeyHash{}
}

func (r *Keyring) withHash(hash KeyHash) *Key {
	id := importedID(hash)
	return r.key(string(id[:]))
}

// isImported reports whether clients may have a text for the key that is not of the gateway's own form.
func (k *Key) isImported() bool {
	if k.ID == ImportedID(k.Hash) {
		return true
	}
	rotated := !k.PreviousUntil.IsZero()
	return rotated && k.ID == ImportedID(k.Previous)
}

// HasImported reports whether the keyring may have imported keys, which cannot be recognised by their form.
func (r *Keyring) HasImported() bool { return r.imported > 0 || r.pending }

// IsImported reports whether text is that of an imported key, valid or not. Until the keys are loaded, any text may be.
func (r *Keyring) IsImported(text string) bool {
	if r.imported == 0 {
		return r.pending && text != ""
	}
	k, _ := r.findImported(text)
	return k != nil
}
