package certs

import (
	"context"
	"crypto/x509"
	"sync"
	"sync/atomic"

	"sluice/internal/pemtext"
	"sluice/telemetry"
)

// bundle follows files with CAs and revocation lists. While their content cannot be used, what was made of the
// content before stays in force.
type bundle struct {
	o   Options
	use func(contents [][]byte) error

	mu sync.Mutex // guards the source, and what use writes
	source
}

// open loads the files for the first time.
func (b *bundle) open(o Options, use func(contents [][]byte) error, files ...file) error {
	b.o = o.withDefaults()
	b.use = use
	b.files = files
	_, err := b.load(use)
	return err
}

// Check reads the files now. Files that cannot be used change nothing, and cause one warning for each fault.
func (b *bundle) Check() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if changed, fault := b.reload(b.use); changed {
		b.o.Logger.Info("CAs reloaded", telemetry.KeyFile, b.files[0].path)
	} else if fault != nil {
		b.o.Logger.Warn("CAs not reloaded, those before are still in force", telemetry.KeyError, fault)
	}
}

// Trouble returns why the present content of the files is not in use, or nil.
func (b *bundle) Trouble() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.trouble()
}

// CAs is a file of CA certificates that verify servers. It lives as long as the configuration names the file.
type CAs struct {
	bundle
	pool atomic.Pointer[x509.CertPool]
}

// OpenCAs loads the CAs from a PEM file.
func OpenCAs(path string, o Options) (*CAs, error) {
	a := new(CAs)
	return a, a.open(o, func(contents [][]byte) error {
		pool, err := pemtext.Pool(path, contents[0])
		if err == nil {
			a.pool.Store(pool)
		}
		return err
	}, file{"CAs", path, maxFile})
}

// Run reloads the file when it changes, until ctx is done.
func (a *CAs) Run(ctx context.Context) error {
	return follow(ctx, a.o.Poll, a.paths(), a.Check)
}

// Pool returns the CAs of this moment.
func (a *CAs) Pool() *x509.CertPool { return a.pool.Load() }
