package certs

import (
	"context"
	"crypto/x509"
	"sync"
	"sync/atomic"

	"sluice/internal/pemtext"
	"sluice/telemetry"
)

// bundle follows files with authorities and revocation lists. While their content cannot be used, what was made of the
// content before stays in force.
type bundle struct {
	o   Options
	use func(contents [][]byte) error

	mu sync.Mutex // guards the source, and what use writes
	source
}

// open loads the files for the first time.
func (b *bundle) open(o Options, use func(contents [][]byte) error, files ...file) error {
	b.o, b.use, b.files = o.withDefaults(), use, files
	_, err := b.load(use)
	return err
}

// Check reads the files now. Files that cannot be used change nothing, and cause one warning for each fault.
func (b *bundle) Check() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if changed, fault := b.reload(b.use); changed {
		b.o.Logger.Info("authorities reloaded", telemetry.KeyFile, b.files[0].path)
	} else if fault != nil {
		b.o.Logger.Warn("authorities not reloaded, those before are still in force", telemetry.KeyError, fault)
	}
}

// Authorities has the authorities that verify servers. It lives as long as the configuration names the file.
type Authorities struct {
	bundle
	pool atomic.Pointer[x509.CertPool]
}

// OpenAuthorities loads the authorities from a PEM file.
func OpenAuthorities(path string, o Options) (*Authorities, error) {
	a := new(Authorities)
	return a, a.open(o, func(contents [][]byte) error {
		pool, err := pemtext.Pool(path, contents[0])
		if err == nil {
			a.pool.Store(pool)
		}
		return err
	}, file{"authorities", path, maxFile})
}

// Run reloads the file when it changes, until ctx is done.
func (a *Authorities) Run(ctx context.Context) error {
	return follow(ctx, a.o.Poll, a.paths(), a.Check)
}

// Pool returns the authorities of this moment.
func (a *Authorities) Pool() *x509.CertPool { return a.pool.Load() }
