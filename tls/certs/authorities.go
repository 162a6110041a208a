package certs

import (
	"context"
	"crypto/x509"
	"sync/atomic"

	"sluice/internal/pemtext"
)

// Authorities has the authorities that verify servers. It lives as long as the configuration names the file.
type Authorities struct {
	*bundle
	pool atomic.Pointer[x509.CertPool]
}

// OpenAuthorities loads the authorities from a PEM file.
func OpenAuthorities(path string, o Options) (*Authorities, error) {
	a := new(Authorities)
	a.bundle = newBundle(o, func(contents [][]byte) error {
		pool, err := pemtext.Pool(path, contents[0])
		if err == nil {
			a.pool.Store(pool)
		}
		return err
	}, bundleFile{"authorities", path, maxFile})
	_, err := a.load()
	return a, err
}

// Run reloads the file when it changes, until ctx is done.
func (a *Authorities) Run(ctx context.Context) error { return a.follow(ctx, a.Check) }

// Pool returns the authorities of this moment.
func (a *Authorities) Pool() *x509.CertPool { return a.pool.Load() }
