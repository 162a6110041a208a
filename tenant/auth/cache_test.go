package auth

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

var testTally hitCounter

// entry returns a cache entry for any text as the token.
func (c *tokenCache) entry(token string, key *publicKey, until int64) *cacheEntry {
	sum, _ := c.hash(token)
	return &cacheEntry{sum: sum, until: until, key: key, identity: &Identity{Tenant: token}, counter: &testTally}
}

func (c *tokenCache) find(token string, now int64) *Identity {
	sum, _ := c.hash(token)
	if e := c.lookup(&sum, now); e != nil {
		return e.identity
	}
	return nil
}

func TestACachedToken_IsVerifiedOnce(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	token := w.token(t, issuer.Claims{Tenant: "acme"})
	first := w.accept(t, token)
	if second := w.accept(t, strings.Clone(token)); second != first {
		t.Error("the second call returned another identity")
	}
	if st := w.Stats(); w.cache.count.Load() != 1 || st[0].Hits != 1 || st[0].Misses != 1 {
		t.Errorf("stats %+v; want 1 cached, 1 hit, 1 miss", st)
	}
}

func TestAHit_AllocatesNothing(t *testing.T) {
	if race.On(t) {
		t.Log("allocations are not counted: the race detector makes some")
		return
	}
	w := newFixture(t, KeyStoreOptions{}, nil)
	for _, size := range []int{0, 3000} {
		token := w.token(t, issuer.Claims{Tenant: "acme", Extra: map[string]any{"filler": strings.Repeat("x", size)}})
		w.accept(t, token)
		now := time.Now()
		if n := testing.AllocsPerRun(1000, func() {
			if _, err := w.Verify(token, now); err != nil {
				t.Fatal(err)
			}
		}); n != 0 {
			t.Errorf("a hit with a token of %d bytes allocates %v times, want 0", len(token), n)
		}
	}
}

// Invariant 3.
func TestTheCache_NeverOutlivesAToken(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, func(c *conf.Issuer) { c.Leeway = conf.Duration(1500 * time.Millisecond) })
	now := time.Now()
	token := w.token(t, issuer.Claims{TTL: time.Minute})
	expires := w.accept(t, token).Expires
	for d := -2 * time.Second; d <= 2*time.Second; d += 100 * time.Millisecond {
		at := expires.Add(d)
		_, err := w.Verify(token, at)
		if want := at.Before(expires.Add(1500 * time.Millisecond)); (err == nil) != want {
			t.Errorf("%v after exp: %v; want accepted: %v", d, err, want)
		}
		if err != nil && Reason(err) != ReasonExpired {
			t.Errorf("%v after exp: reason %s", d, Reason(err))
		}
	}
	if expires.Before(now) {
		t.Fatal("the token had expired from the start")
	}
}

// The values 0 are not replaced by defaults: no leeway, and no cached tokens.
func TestZero_IsNoDefault(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	v, err := Compile(w.conf, w.store, Options{})
	if err != nil {
		t.Fatal(err)
	}
	token := w.token(t, issuer.Claims{})
	id, err := v.Verify(token, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Verify(token, id.Expires.Add(time.Second)); Reason(err) != ReasonExpired {
		t.Errorf("a second after exp: %v", err)
	}
	if n := v.cache.count.Load(); n != 0 {
		t.Errorf("%d tokens are cached", n)
	}
}

// Invariant 3.
func TestANewConfiguration_KeepsCachedTokensOnlyWhenNothingChanged(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	token := w.token(t, issuer.Claims{Tenant: "acme", Extra: map[string]any{"other": "rival"}})
	first := w.accept(t, token)

	same := w.conf
	same.Issuers = append([]conf.Issuer(nil), w.conf.Issuers...)
	same.TenantHeader.Name = "X-Org" // does not affect tokens
	next := compile(t, same, w.store, w.Verifier)
	if id, err := next.Verify(token, time.Now()); err != nil || id != first {
		t.Errorf("the same issuers: %+v, %v; want the cached identity", id, err)
	}
	if st := next.Stats(); st[0].Hits != 1 {
		t.Errorf("%d hits after a reload, want 1", st[0].Hits)
	}

	changed := w.conf
	changed.Issuers = append([]conf.Issuer(nil), w.conf.Issuers...)
	changed.Issuers[0].TenantClaim = "other"
	next = compile(t, changed, w.store, next)
	if id, err := next.Verify(token, time.Now()); err != nil || id.Tenant != "rival" {
		t.Errorf("another tenant claim: %+v, %v; want tenant rival", id, err)
	}
	if st := next.Stats(); st[0].Hits != 1 || st[0].Misses != 2 {
		t.Errorf("counters %+v do not continue", st[0])
	}

	changed.SuperAdminPermission = "other"
	if next = compile(t, changed, w.store, next); next.cache.count.Load() != 0 {
		t.Error("another super admin permission kept the cached tokens")
	}
	if compile(t, w.conf, NewKeyStore(KeyStoreOptions{}), w.Verifier).cache == w.cache {
		t.Error("another key store kept the cached tokens")
	}
}

func TestTheCache_IsBoundedAndKeepsWhatIsUsed(t *testing.T) {
	const capacity = 1000
	c := newTokenCache(capacity)
	key := new(publicKey)
	for i := range 100 {
		c.insert(c.entry(fmt.Sprint("good", i), key, 1000), 0)
	}
	kept := 0
	for i := range 50_000 {
		c.insert(c.entry(fmt.Sprint("once", i), key, 1000), 0)
		if i%100 == 0 {
			kept = 0
			for j := range 100 {
				name := fmt.Sprint("good", j)
				if id := c.find(name, 0); id != nil {
					kept++
				} else {
					c.insert(c.entry(name, key, 1000), 0)
				}
			}
		}
	}
	if n := c.count.Load(); n > capacity {
		t.Errorf("%d entries, want at most %d", n, capacity)
	}
	if kept < 95 {
		t.Errorf("%d of 100 used tokens are still cached, want nearly all", kept)
	}
	filled := int64(0)
	sets := *c.sets.Load()
	for i := range sets {
		for j := range ways {
			if sets[i].entries[j].Load() != nil {
				filled++
			}
		}
	}
	if filled != c.count.Load() {
		t.Errorf("%d slots are filled, %d counted", filled, c.count.Load())
	}
}

func TestTheCache_HoldsAsManyTokensAsItIsFor(t *testing.T) {
	const capacity = 10_000
	c := newTokenCache(capacity)
	key := new(publicKey)
	for i := range capacity {
		c.insert(c.entry(fmt.Sprint(i), key, 1000), 0)
	}
	found := 0
	for i := range capacity {
		if id := c.find(fmt.Sprint(i), 0); id != nil {
			if id.Tenant != fmt.Sprint(i) {
				t.Fatalf("token %d gives %s", i, id.Tenant)
			}
			found++
		}
	}
	if found < capacity*98/100 {
		t.Errorf("%d of %d tokens are cached", found, capacity)
	}
}

func TestTheCache_GrowsWithItsTokensAndLosesNone(t *testing.T) {
	const writers, each = 4, 250
	c := newTokenCache(100_000)
	key := new(publicKey)
	var running sync.WaitGroup
	for w := range writers {
		running.Go(func() {
			for i := range each {
				c.insert(c.entry(fmt.Sprint(w*each+i), key, 1000), 0)
			}
		})
	}
	running.Wait()
	for i := range writers * each {
		if c.find(fmt.Sprint(i), 0) == nil {
			t.Errorf("token %d is not cached", i)
		}
	}
	if n := len(*c.sets.Load()); n > c.maxSets/4 || c.count.Load() != writers*each {
		t.Errorf("%d of %d sets hold %d tokens, want few with %d", n, c.maxSets, c.count.Load(), writers*each)
	}
}

func TestExpiredTokens_DoNotPileUp(t *testing.T) {
	const clients = 3000
	c, key := newTokenCache(100_000), &publicKey{}
	for renewal := range int64(24) {
		for client := range clients {
			c.insert(c.entry(fmt.Sprint(client, "/", renewal), key, renewal+1), renewal)
		}
	}
	slots := int64(len(*c.sets.Load())) * ways
	if n := c.count.Load(); n > slots/2 {
		t.Errorf("%d of %d slots are filled for %d valid tokens", n, slots, clients)
	}
}

func TestAFullSetOfUsedTokens_MakesRoomForANewOne(t *testing.T) {
	c := newTokenCache(3) // one set of seven slots
	c.capacity = 100      // the set is full before the cache is
	key := new(publicKey)
	for i := range 20 {
		name := fmt.Sprint(i)
		c.insert(c.entry(name, key, 1000), 0)
		if c.find(name, 0) == nil {
			t.Errorf("token %s is not cached", name)
		}
	}
	if len(*c.sets.Load()) != 1 || c.count.Load() != ways {
		t.Errorf("%d sets hold %d tokens, want 1 with %d", len(*c.sets.Load()), c.count.Load(), ways)
	}
}

func TestATinyCache_Works(t *testing.T) {
	for capacity := 1; capacity <= 9; capacity++ {
		c := newTokenCache(capacity)
		for i := range 100 {
			c.insert(c.entry(fmt.Sprint(i), new(publicKey), 1000), 0)
			if c.find(fmt.Sprint(i), 0) == nil {
				t.Errorf("capacity %d: the newest token is not cached", capacity)
			}
			if n := c.count.Load(); n > int64(capacity) {
				t.Fatalf("capacity %d: %d entries", capacity, n)
			}
		}
	}
}

// Invariant 3.
func TestDeadEntries_AreNotFound(t *testing.T) {
	c := newTokenCache(100)
	key := new(publicKey)
	c.insert(c.entry("a", key, 10), 0)
	if c.find("a", 9) == nil || c.find("a", 10) != nil {
		t.Error("an entry until second 10 must be found in second 9 alone")
	}
	c.insert(c.entry("c", key, 10), 0)
	key.retired.Store(true)
	if c.find("c", 0) != nil {
		t.Error("an entry of a retired key is still found")
	}
	c.insert(c.entry("d", key, 10), 0)
	if c.find("d", 0) != nil {
		t.Error("an entry of a retired key was inserted")
	}
}

// Invariant 4.
func TestTheHash_DependsOnEveryByte(t *testing.T) {
	c := newTokenCache(1)
	hash := func(c *tokenCache, token string) tokenHash { return c.entry(token, nil, 0).sum }
	token := strings.Repeat("abcdefghijklmnop", 40)
	seen := map[tokenHash]int{hash(c, token): -1}
	for i := range token {
		b := []byte(token)
		b[i] ^= 1
		sum := hash(c, string(b))
		if j, ok := seen[sum]; ok {
			t.Errorf("changes at %d and %d have the same hash", i, j)
		}
		seen[sum] = i
	}
	for _, other := range []string{"", token[1:], token[:len(token)-1], token + "a", token + "\x00", token + token} {
		if _, ok := seen[hash(c, other)]; ok {
			t.Errorf("a token of %d bytes has the hash of another token", len(other))
		}
	}
	if hash(c, token) != hash(c, strings.Clone(token)) {
		t.Error("a token has different hashes")
	}
}

// Invariant 4.
func TestConcurrentUse_MixesNobodyUp(t *testing.T) {
	long.Test(t)
	w := newFixture(t, KeyStoreOptions{Cooldown: time.Millisecond}, nil)
	a := w.conf
	a.CacheTokens = 64 // causes evictions
	v := compile(t, a, w.store, nil)
	tokens := make([]string, 200)
	for i := range tokens {
		tokens[i] = w.token(t, issuer.Claims{Tenant: fmt.Sprint("tenant-", i), Algorithm: issuer.EdDSA})
	}
	var all sync.WaitGroup
	for worker := range 8 {
		all.Go(func() {
			for i := range 500 {
				n := (i*7 + worker*31) % len(tokens)
				if i%3 == 0 {
					n %= 10
				}
				id, err := v.Verify(tokens[n], time.Now())
				if err != nil || id.Tenant != fmt.Sprint("tenant-", n) {
					t.Errorf("token %d gives %+v, %v", n, id, err)
					return
				}
			}
		})
	}
	all.Go(func() {
		for range 5 {
			if err := w.issuer.Rotate(); err != nil { // the previous keys stay listed
				t.Error(err)
			}
			v.Verify(w.token(t, issuer.Claims{}), time.Now())
			v.Stats()
			w.store.Export()
		}
	})
	all.Wait()
}

func BenchmarkVerifyHit(b *testing.B) {
	for _, n := range []int{1000, 100_000} {
		v, tokens := withCachedTokens(b, n)
		now := time.Now()
		b.Run(fmt.Sprintf("tokens=%d", n), func(b *testing.B) {
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				if _, err := v.Verify(tokens[i], now); err != nil {
					b.Fatal(err)
				}
				if i++; i == n {
					i = 0
				}
			}
		})
		b.Run(fmt.Sprintf("tokens=%d/parallel", n), func(b *testing.B) {
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				var start [8]byte
				rand.Read(start[:])
				i := int(binary.LittleEndian.Uint64(start[:]) % uint64(n))
				for pb.Next() {
					if _, err := v.Verify(tokens[i], now); err != nil {
						b.Fatal(err)
					}
					if i++; i == n {
						i = 0
					}
				}
			})
		})
	}
}

// withCachedTokens returns a verifier with n cached tokens of 600 bytes. The texts are adjacent in memory: a gateway
// has just read a token from its connection, so only accesses to the cache should miss the processor's caches.
// No signatures are checked, because signing 100,000 tokens would take longer than the benchmark.
func withCachedTokens(b *testing.B, n int) (*Verifier, []string) {
	const size = 600
	v := compile(b, conf.Auth{CacheTokens: n + n/2}, NewKeyStore(KeyStoreOptions{}), nil)
	letters := make([]byte, n*size)
	rand.Read(letters)
	for i := range letters {
		letters[i] = 'a' + letters[i]%26
	}
	all, key := string(letters), new(publicKey)
	tokens := make([]string, n)
	for i := range tokens {
		tokens[i] = all[i*size : (i+1)*size]
		v.cache.insert(v.cache.entry(tokens[i], key, time.Now().Unix()+1e6), 0)
	}
	kept := tokens[:0]
	for _, token := range tokens {
		if v.cache.find(token, 0) != nil {
			kept = append(kept, token)
		}
	}
	if len(kept) < n*98/100 {
		b.Fatalf("%d of %d tokens are cached", len(kept), n)
	}
	for i := len(kept); i < n; i++ {
		kept = append(kept, kept[i%len(kept)])
	}
	return v, kept
}

func BenchmarkVerifyMiss(b *testing.B) {
	w := newFixture(b, KeyStoreOptions{}, nil)
	v, err := Compile(w.conf, w.store, Options{}) // caches nothing
	if err != nil {
		b.Fatal(err)
	}
	for _, algorithm := range []string{issuer.RS256, issuer.ES256, issuer.EdDSA} {
		token := w.token(b, issuer.Claims{Tenant: "acme", Tier: "premium", Permissions: []string{"a:b", "c:d"}, Algorithm: algorithm})
		b.Run(algorithm, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := v.Verify(token, time.Now()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
