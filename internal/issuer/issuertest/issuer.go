package issuertest

import (
	"crypto"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/wait"
)

// Issuer is an [issuer.Issuer] that can rotate its keys, fail and be slow. It is safe for concurrent use.
type Issuer struct {
	current atomic.Pointer[issuer.Issuer] // replaced when the keys change, which ends the log-ins in progress
	fetches atomic.Int64                  // of the key set
	down    atomic.Bool
	delay   atomic.Int64 // nanoseconds

	mu      sync.Mutex // guards the fields below
	opts    issuer.Options
	signing []issuer.Key
	draw    func(algorithm string) (crypto.Signer, error)
}

// publish replaces the key set. The first key of each algorithm signs.
func (i *Issuer) publish(keys []issuer.Key) {
	i.opts.Keys = keys
	i.current.Store(must.Get(issuer.New(i.opts)))
}

// URL is [issuer.Issuer.URL].
func (i *Issuer) URL() string { return i.current.Load().URL() }

// Audience is [issuer.Issuer.Audience].
func (i *Issuer) Audience() string { return i.current.Load().Audience() }

// JWKSURL is [issuer.Issuer.JWKSURL].
func (i *Issuer) JWKSURL() string { return i.current.Load().JWKSURL() }

// JWKS is [issuer.Issuer.JWKS].
func (i *Issuer) JWKS() []byte { return i.current.Load().JWKS() }

// Token is [issuer.Issuer.Token].
func (i *Issuer) Token(c issuer.Claims) (string, error) { return i.current.Load().Token(c) }

// Keys returns the current signing keys.
func (i *Issuer) Keys() []issuer.Key {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Clone(i.signing)
}

// Rotate replaces every signing key with a new one of the same algorithm. The former keys stay in the key
// set until Retire, as Auth0 keeps the previous key.
func (i *Issuer) Rotate() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	var next []issuer.Key
	for _, key := range i.signing {
		private, err := i.draw(key.Algorithm)
		if err != nil {
			return err
		}
		next = append(next, must.Get(issuer.NewKey(private)))
	}
	i.signing = next
	i.publish(slices.Concat(next, i.opts.Keys))
	return nil
}

// Retire removes the former keys from the key set.
func (i *Issuer) Retire() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.publish(i.signing)
}

// Fetches returns how often the key set was requested, with or without success.
func (i *Issuer) Fetches() int64 { return i.fetches.Load() }

// SetDown makes every request fail with 503, or ends that.
func (i *Issuer) SetDown(down bool) { i.down.Store(down) }

// SetDelay delays every response. Zero ends it.
func (i *Issuer) SetDelay(d time.Duration) { i.delay.Store(int64(d)) }

// ServeHTTP is [issuer.Issuer.ServeHTTP] with the delay and the outage.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/.well-known/jwks.json" {
		i.fetches.Add(1)
	}
	if d := time.Duration(i.delay.Load()); d > 0 && wait.Sleep(r.Context(), d) != nil {
		return
	}
	if i.down.Load() {
		http.Error(w, "the issuer is down", http.StatusServiceUnavailable)
		return
	}
	i.current.Load().ServeHTTP(w, r)
}
