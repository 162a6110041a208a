package auth

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

// The digests are the published ones of this text.
const fox = "The quick brown fox jumps over the lazy dog"

func TestAKeyIsFoundByTheHashThatAnotherGatewayKept(t *testing.T) {
	for _, given := range []string{
		"d7a8fbb307d7809469ca9abcb0082e4f8d5651e46d3cdb762d02d0bf37c9e592",
		"sha256:D7A8FBB307D7809469CA9ABCB0082E4F8D5651E46D3CDB762D02D0BF37C9E592",
		"16j7swfXgJRpypq8sAguT41WUeRtPNt2LQLQvzfJ5ZI=",
		"murmur128:e34bbc7bbc071b6c7a433ca9c49a9347",
		"murmur64:e34bbc7bbc071b6c",
		"murmur32:2e4ff723",
	} {
		id, hash, err := ImportHash(given)
		if err != nil {
			t.Errorf("%s: %v", given, err)
			continue
		}
		ring := new(Keyring).With(oneKey(id, &Key{ID: id, Hash: hash}))
		if k, err := ring.Verify("slc", fox, netip.Addr{}, time.Now()); err != nil || k.ID != id {
			t.Errorf("%s: %v", given, err)
		}
		_, digest, _ := strings.Cut(given, ":")
		for _, wrong := range []string{"", fox + ".", given, digest, id, string(hash[:]), NewKey("slc", id)} {
			if _, err := ring.Verify("slc", wrong, netip.Addr{}, time.Now()); Reason(err) != ReasonUnknownAPIKey {
				t.Errorf("%s: %q gives %v", given, wrong, err)
			}
		}
		if ring = ring.With(oneKey(id, nil)); ring.HasImported() || ring.IsImported(fox) {
			t.Errorf("%s: it is there after its revocation", given)
		}
	}
}

func TestWhatCannotBeImported(t *testing.T) {
	for _, hash := range []string{
		"", "2e4ff723", "murmur64:2e4ff723", "md5:9e107d9d372bb6826bd81d3542a419d6", "murmur32:00000000",
		"$2b$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy",
		"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855", // of nothing
	} {
		if _, _, err := ImportHash(hash); err == nil {
			t.Errorf("the hash %q is accepted", hash)
		}
	}
	for _, text := range []string{"", " key", "key\r", "k\u00a0ey", strings.Repeat("k", MaxImportedKey+1)} {
		if _, _, err := ImportKey("slc", text); err == nil {
			t.Errorf("the key %q is accepted", text)
		}
	}
}

func TestAnImportedKeyIsRotatedLikeAnyOther(t *testing.T) {
	id, old, _ := ImportKey("slc", fox)
	now, text := time.Now(), NewKey("slc", id)
	ring := new(Keyring).With(oneKey(id, &Key{ID: id, Hash: old}))
	ring = ring.With(oneKey(id, &Key{ID: id, Hash: HashKey(text), Previous: old, PreviousUntil: now.Add(time.Hour)}))
	valid := func(text string, after time.Duration) bool {
		_, err := ring.Check("slc", text, netip.Addr{}, now.Add(after))
		return err == nil
	}
	if !valid(fox, 0) || !valid(text, 0) || valid(fox, time.Hour) || !valid(text, time.Hour) {
		t.Errorf("the old text: %v, then %v; the new one: %v", valid(fox, 0), valid(fox, time.Hour), valid(text, 0))
	}
	if again, _, _ := ImportKey("slc", text); again != id {
		t.Errorf("a key of the gateway's own form is imported as %s beside %s", again, id)
	}
}
