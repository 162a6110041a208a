package day

import (
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// Renewal says when clients get new tokens.
type Renewal struct {
	Every time.Duration // how long a client uses a token
	Ahead time.Duration // it renews the token this long before the expiry; longer than any plan is in use

	// Sign returns a token that expires after ttl. Several goroutines call it at once.
	Sign func(tenant *Tenant, ttl time.Duration) (string, error)
}

// Renew replaces the tokens that expire within r.Ahead. The first tokens have different ages, so that renewals are
// spread evenly from the start.
func (d *Day) Renew(now time.Time, r Renewal) error {
	var signers errgroup.Group
	signers.SetLimit(runtime.NumCPU())
	for _, tenant := range slices.Concat(d.ordinary, d.greedy) {
		if tenant.expires.Sub(now) > r.Ahead {
			continue
		}
		ttl := r.Ahead + r.Every
		if tenant.token == "" {
			ttl -= time.Duration(d.random.Int64N(int64(r.Every)))
		}
		tenant.expires = now.Add(ttl)
		signers.Go(func() (err error) {
			tenant.token, err = r.Sign(tenant, ttl)
			return err
		})
	}
	return signers.Wait()
}
