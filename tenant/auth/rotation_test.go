package auth

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
)

func TestRotation_LosesNoRequest(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{Wait: 10 * time.Second}, nil) // a slow machine must not make requests fail
	before := w.token(t, issuer.Claims{Tenant: "acme"})
	w.accept(t, before)
	fetched := w.issuer.Fetches()
	if err := w.issuer.Rotate(); err != nil {
		t.Fatal(err)
	}
	w.issuer.SetDelay(20 * time.Millisecond) // many tokens arrive during the fetch
	tokens := make([]string, 16)
	for i := range tokens {
		tokens[i] = w.token(t, issuer.Claims{Tenant: fmt.Sprint("t", i), Algorithm: []string{"RS256", "ES256", "EdDSA"}[i%3]})
	}
	var all sync.WaitGroup
	for i, token := range tokens {
		all.Go(func() {
			id, err := w.Verify(token, time.Now())
			if err != nil || id.Tenant != fmt.Sprint("t", i) {
				t.Errorf("token %d: %+v, %v", i, id, err)
			}
		})
	}
	all.Wait()
	w.accept(t, before) // still listed
	if n := w.issuer.Fetches() - fetched; n != 1 {
		t.Errorf("the rotation cost the issuer %d fetches, want 1", n)
	}
}

// Invariant 3.
func TestRetiredKeys_TakeTheirCachedTokensWithThem(t *testing.T) {
	at := time.Now()
	w := newFixture(t, KeyStoreOptions{Now: func() time.Time { return at }}, nil)
	old := w.token(t, issuer.Claims{Tenant: "acme"})
	w.accept(t, old)
	if err := w.issuer.Rotate(); err != nil {
		t.Fatal(err)
	}
	w.issuer.Retire()
	w.accept(t, old) // the key store does not know the new keys yet
	w.accept(t, w.token(t, issuer.Claims{Tenant: "acme"}))
	refused(t, w.Verifier, old, time.Now(), ReasonUnknownKey)
}

func stray(t *testing.T, i *issuertest.Issuer, kid string) string {
	return issuertest.Token(t, i, issuer.Claims{Algorithm: "EdDSA", Header: map[string]any{"kid": kid}})
}

func rotated(t *testing.T, i *issuertest.Issuer) (token string) {
	if err := i.Rotate(); err != nil {
		t.Fatal(err)
	}
	return issuertest.Token(t, i, issuer.Claims{Tenant: "acme"})
}

func TestANewKeyCountsAtOnceAfterStrayTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := issuertest.New(t, issuer.Options{MaxAge: time.Hour})
		v, _ := inBubble(t, i, KeyStoreOptions{})
		// Clients of another environment, a forger, and one whose token has expired, for a minute.
		strays := map[string]string{
			stray(t, i, "one"): ReasonUnknownKey, stray(t, i, "two"): ReasonUnknownKey, stray(t, i, "three"): ReasonUnknownKey,
			issuertest.Token(t, issuertest.New(t, issuer.Options{}), issuer.Claims{Header: map[string]any{"kid": "four"}, TTL: -time.Hour}): ReasonUnknownKey,
			withOtherSignature(stray(t, i, i.Keys()[2].ID)): ReasonBadSignature,
		}
		for range 60 {
			for token, reason := range strays {
				refused(t, v, token, time.Now(), reason)
			}
			time.Sleep(time.Second)
		}
		start := time.Now()
		if _, err := v.Verify(rotated(t, i), start); err != nil || time.Since(start) != 0 {
			t.Errorf("the new key: %v after %v", err, time.Since(start))
		}
	})
}

func withOtherSignature(token string) string {
	return token[:strings.LastIndexByte(token, '.')+1] + b64(make([]byte, 64))
}

// Invariant 5.
func TestAFloodOfUnknownKeys_SparesTheIssuerAndSignsNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := issuertest.New(t, issuer.Options{MaxAge: time.Hour})
		v, ks := inBubble(t, i, KeyStoreOptions{})
		var flood sync.WaitGroup
		var fresh string
		var refusals int
		for n := range 600 { // for a minute
			token := stray(t, i, fmt.Sprint("kid-", n))
			flood.Go(func() {
				if _, err := v.Verify(token, time.Now()); err == nil {
					t.Error("a stray token is accepted")
				}
			})
			time.Sleep(100 * time.Millisecond)
			if n == 301 {
				fresh = rotated(t, i)
			}
			if fresh == "" || n%10 != 1 {
				continue
			}
			if _, err := v.Verify(fresh, time.Now()); err != nil {
				if refusals++; Reason(err) != ReasonKeysUnavailable {
					t.Errorf("a token of the new key: %v", err)
				}
			}
		}
		flood.Wait()
		if refusals > 3 {
			t.Errorf("the new key was not available for %d s, want at most the cool-down less the wait", refusals)
		}
		if n := i.Fetches() - 1; n > fetchBurst+13 {
			t.Errorf("%d fetches, want a burst and one per cool-down", n)
		}
		s := (*ks.live.Load())[v.KeySets()[0]]
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.missed) > maxMissed {
			t.Errorf("%d keys are remembered", len(s.missed))
		}
	})
}

func TestAKeyIDThatTheIssuerDoesNotList_IsNotAskedForAgainSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := issuertest.New(t, issuer.Options{MaxAge: time.Hour})
		v, _ := inBubble(t, i, KeyStoreOptions{})
		stale := stray(t, i, "long-gone")
		for _, c := range []struct {
			after time.Duration
			want  int64
		}{{0, 1}, {time.Second, 1}, {8 * time.Second, 1}, {time.Second, 2}} {
			time.Sleep(c.after)
			refused(t, v, stale, time.Now(), ReasonUnknownKey)
			if n := i.Fetches() - 1; n != c.want {
				t.Errorf("%v later: %d fetches, want %d", c.after, n, c.want)
			}
		}
		if n := v.Stats()[0].Keys.Unknown; n != 4 {
			t.Errorf("%d tokens of unknown keys counted, want 4", n)
		}
	})
}

func TestANewKeyOfAnIssuerThatIsDown_IsUnverifiableNotInvalid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := issuertest.New(t, issuer.Options{MaxAge: time.Hour})
		v, _ := inBubble(t, i, KeyStoreOptions{})
		forged := withOtherSignature(stray(t, i, i.Keys()[2].ID))
		token := rotated(t, i)
		i.SetDown(true)
		refused(t, v, forged, time.Now(), ReasonBadSignature)
		refused(t, v, token, time.Now(), ReasonKeysUnavailable)
		i.SetDown(false)
		time.Sleep(5 * time.Second) // Retry-After
		if _, err := v.Verify(token, time.Now()); err != nil {
			t.Error(err)
		}
	})
}

// The issuer may have responded to a fetch in progress before it added the key.
func TestAFetchThatBeganBeforeTheToken_DoesNotRefuseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := issuertest.New(t, issuer.Options{MaxAge: time.Hour})
		v, _ := inBubble(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			i.ServeHTTP(w, r)
			time.Sleep(time.Second / 2)
		}), KeyStoreOptions{})
		time.Sleep(2 * time.Second)
		var stranger sync.WaitGroup
		defer stranger.Wait()
		bait := stray(t, i, "bait")
		stranger.Go(func() { refused(t, v, bait, time.Now(), ReasonUnknownKey) })
		synctest.Wait()
		if _, err := v.Verify(rotated(t, i), time.Now()); err != nil {
			t.Error(err)
		}
	})
}

func TestAReusedKeyID_CountsFromTheNextFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := newEC(), newEC()
		v, published := publishing(t, setOf(ecJWK(old, "k")))
		token := signWith(next, map[string]any{"kid": "k"})
		refused(t, v, token, time.Now(), ReasonBadSignature) // it has caused a fetch
		published.Store(new(setOf(ecJWK(next, "k"))))
		time.Sleep(4 * time.Second)
		refused(t, v, token, time.Now(), ReasonBadSignature)
		time.Sleep(time.Second)
		if _, err := v.Verify(token, time.Now()); err != nil {
			t.Errorf("5 s after the last fetch: %v", err)
		}
	})
}
