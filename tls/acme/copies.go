package acme

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"sluice/tenant/store"
)

const (
	// maxCached is how many certificates of tenants are in memory.
	maxCached = 1000
	// handshakeWait is how long a handshake waits for the database.
	handshakeWait = 2 * time.Second
)

// copies caches the certificates of tenants on this node: all of them on disk, so that they are served while the
// database is down, and those in use in memory. The time of a file identifies its certificate.
type copies struct {
	dir     string
	db      *store.Store
	reading *semaphore.Weighted // a place for each handshake that reads the database

	outdated sync.Map      // the domains whose file is missing, or older than the certificate in the database
	cache    sync.Map      // domain → *cached
	size     atomic.Int64  // of cache
	changes  atomic.Uint64 // counts the calls of invalidate
	evicting sync.Mutex
}

type cached struct {
	cert *tls.Certificate
	used atomic.Bool // since the last eviction
}

// file returns the path of a copy. A domain can be too long for the name of a file.
func (c *copies) file(domain string) string { return filepath.Join(c.dir, hashOf(domain)+".pem") }

// get returns the certificate of a domain, or nil.
func (c *copies) get(domain string) *tls.Certificate {
	if found, ok := c.cache.Load(domain); ok {
		e := found.(*cached)
		if !e.used.Load() { // so that cores do not write the same line
			e.used.Store(true)
		}
		return e.cert
	}
	changes := c.changes.Load()
	first, second := c.fromDisk, c.fromDatabase
	if _, outdated := c.outdated.Load(domain); outdated {
		first, second = second, first
	}
	cert := first(domain)
	if cert == nil {
		cert = second(domain)
	}
	if cert == nil {
		return nil
	}
	if _, had := c.cache.LoadOrStore(domain, &cached{cert: cert}); !had && c.size.Add(1) > maxCached {
		c.evict()
	}
	if c.changes.Load() != changes { // it may have been replaced since it was read
		c.drop(domain)
	}
	return cert
}

func (c *copies) fromDisk(domain string) *tls.Certificate { return parse(os.ReadFile(c.file(domain))) }

// fromDatabase serves the moment between an order and its copy, and a node whose disk fails.
func (c *copies) fromDatabase(domain string) *tls.Certificate {
	ctx, cancel := context.WithTimeout(context.Background(), handshakeWait)
	defer cancel()
	if c.reading.Acquire(ctx, 1) != nil {
		return nil
	}
	defer c.reading.Release(1)
	return parse(c.db.CertificatePEM(ctx, domain))
}

func parse(pem []byte, err error) *tls.Certificate {
	if err != nil {
		return nil
	}
	cert, err := tls.X509KeyPair(pem, pem)
	if err != nil {
		return nil
	}
	return &cert
}

// evict makes room for a tenth more. It keeps the copies that were used since the last time, while there are others.
func (c *copies) evict() {
	if !c.evicting.TryLock() {
		return
	}
	defer c.evicting.Unlock()
	for range 2 {
		for domain, e := range c.cache.Range {
			if c.size.Load() <= maxCached*9/10 {
				return
			}
			if !e.(*cached).used.Swap(false) {
				c.drop(domain.(string))
			}
		}
	}
}

func (c *copies) drop(domain string) {
	if _, had := c.cache.LoadAndDelete(domain); had {
		c.size.Add(-1)
	}
}

func (c *copies) invalidate(domain string) {
	c.changes.Add(1)
	c.drop(domain)
}

// expect notes that the database has the certificate that arrived at a time. Unless that is the copy, handshakes read
// the database until fetch has copied it.
func (c *copies) expect(domain string, at time.Time) {
	if info, err := os.Stat(c.file(domain)); err == nil && info.ModTime().Equal(at) && info.Size() > 0 {
		c.outdated.Delete(domain)
	} else if was, _ := c.outdated.Swap(domain, at); was == at {
		return
	}
	c.invalidate(domain)
}

// fetch copies the certificate that is expected. It does not wait for the disk: a copy that a crash has left empty is
// fetched again.
func (c *copies) fetch(ctx context.Context, domain string, at time.Time) error {
	if _, outdated := c.outdated.Load(domain); !outdated {
		return nil
	}
	pem, err := c.db.CertificatePEM(ctx, domain)
	if errors.Is(err, store.ErrAbsent) {
		return nil // somebody has deleted the row
	}
	if err != nil {
		return err
	}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	temp, err := os.CreateTemp(c.dir, "*.tmp")
	if err != nil {
		return err
	}
	_, err = temp.Write(pem)
	err = errors.Join(err, temp.Close(), os.Chtimes(temp.Name(), at, at))
	if err == nil {
		err = os.Rename(temp.Name(), c.file(domain))
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	c.outdated.Delete(domain)
	c.invalidate(domain)
	return nil
}

// retain deletes the copies of all other domains.
func (c *copies) retain(domains []string) {
	keep := make(map[string]bool, len(domains))
	for _, domain := range domains {
		keep[c.file(domain)] = true
	}
	files, _ := os.ReadDir(c.dir) // there may be none yet
	for _, f := range files {
		hash, isCopy := strings.CutSuffix(f.Name(), ".pem")
		if path := filepath.Join(c.dir, f.Name()); isCopy && len(hash) == len(hashOf("")) && !keep[path] {
			_ = os.Remove(path) // it is not served any more
		}
	}
}
