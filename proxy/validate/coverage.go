package validate

import (
	"errors"
	"hash/fnv"
	"math/bits"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/proxy/wire/header"
	"sluice/waf/openapi"
)

const (
	// minMissedPaths is more than the health checks and the like that a correct document leaves out.
	minMissedPaths = 8
	// A missed path is forgotten after one to two coverageWindows.
	coverageWindow = time.Hour
)

var errNoMatch = errors.New("requests are not validated, because none matches its OpenAPI document, " +
	"except perhaps those for one path such as a health check, while the service serves other paths; " +
	"the document may lack a prefix such as /api, or be that of another API")

// coverage notices that a version of a document describes none of the requests that its service serves. Requests write
// to it about 64 times in a window, and never once matched is set.
type coverage struct {
	document *openapi.Document
	matched  atomic.Bool
	probe    atomic.Uint32 // the hash of the one documented path that may be a health check; 0: none yet
	missed   atomic.Uint64 // a bit for the hash of each undocumented path that was served in this window

	mu           sync.Mutex // guards the fields below, which requests do not use
	missedBefore uint64     // in the previous window
	windowEnd    time.Time
}

// coverageOf returns the coverage of the current version of the document.
func (d *Document) coverageOf(document *openapi.Document) *coverage {
	known := d.coverage.Load()
	if known != nil && known.document == document {
		return known
	}
	d.coverage.CompareAndSwap(known, &coverage{document: document})
	return d.coverage.Load()
}

// Observe records the service's response to a request, and whether the document has its operation. d may be nil.
func (d *Document) Observe(r *http.Request, path string, documented bool, status int, response http.Header) {
	if d == nil || !d.checks {
		return
	}
	d.coverageOf(d.Source.Document()).observe(r, path, documented, status, response)
}

func (c *coverage) observe(r *http.Request, path string, documented bool, status int, response http.Header) {
	if c.matched.Load() || status == http.StatusNotFound {
		return
	}
	if documented {
		if !c.mayBeHealthCheck(r, path) {
			c.matched.Store(true)
		}
		return
	}
	// Scanners get errors, or the page that a web application serves at every path.
	if status/100 != 2 || !strings.HasSuffix(header.MediaType(response), "json") {
		return
	}
	bit := uint64(1) << (hashOf(path) % 64)
	if c.missed.Load()&bit == 0 {
		c.missed.Or(bit)
	}
}

// mayBeHealthCheck reports whether a documented request has no input, and the same path as all such requests before.
func (c *coverage) mayBeHealthCheck(r *http.Request, path string) bool {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	if !reads || r.URL.RawQuery != "" {
		return false
	}
	hash := hashOf(path)
	if c.probe.Load() == 0 {
		c.probe.CompareAndSwap(0, hash)
	}
	return c.probe.Load() == hash
}

func hashOf(path string) uint32 {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(path)) // it never fails
	return hash.Sum32()
}

// trouble returns errNoMatch or nil. Its regular calls also advance the window.
func (c *coverage) trouble(now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !now.Before(c.windowEnd) {
		c.missedBefore = c.missed.Swap(0)
		c.windowEnd = now.Add(coverageWindow)
	}
	if c.matched.Load() || bits.OnesCount64(c.missedBefore|c.missed.Load()) < minMissedPaths {
		return nil
	}
	return errNoMatch
}
