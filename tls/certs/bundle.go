package certs

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"sluice/telemetry"
)

// bundle follows files with authorities and revocation lists. While their content cannot be used, what was made of the
// content before stays in force.
type bundle struct {
	files []bundleFile
	use   func(contents [][]byte) error
	poll  time.Duration
	log   *slog.Logger

	mu          sync.Mutex        // guards the fields below, and reading the files
	sum         [sha256.Size]byte // of the content in force
	lastWarning string
}

type bundleFile struct {
	what, path string
	most       int64 // bytes
}

func newBundle(o Options, use func(contents [][]byte) error, files ...bundleFile) *bundle {
	o = o.withDefaults()
	return &bundle{files: files, use: use, poll: o.Poll, log: o.Logger}
}

// follow calls check when the files change, until ctx is done.
func (b *bundle) follow(ctx context.Context, check func()) error {
	var paths []string
	for _, f := range b.files {
		paths = append(paths, f.path)
	}
	follow(ctx, b.poll, paths, check)
	return nil
}

// Check reads the files now. Files that cannot be used change nothing, and cause one warning for each fault.
func (b *bundle) Check() {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed, err := b.load()
	switch {
	case err == nil:
		b.lastWarning = ""
		if changed {
			b.log.Info("authorities reloaded", telemetry.KeyFile, b.files[0].path)
		}
	case err.Error() != b.lastWarning:
		b.lastWarning = err.Error()
		b.log.Warn("authorities not reloaded, those before are still in force", telemetry.KeyError, err)
	}
}

// load uses the content of the files, if it has changed. The caller holds mu, or is the only one that knows b.
func (b *bundle) load() (changed bool, err error) {
	contents := make([][]byte, len(b.files))
	h := sha256.New()
	for i, f := range b.files {
		if contents[i], err = readFile(f.what, f.path, f.most); err != nil {
			return false, err
		}
		fmt.Fprintf(h, "%d\n", len(contents[i]))
		h.Write(contents[i])
	}
	sum := [sha256.Size]byte(h.Sum(nil))
	if sum == b.sum {
		return false, nil
	}
	if err := b.use(contents); err != nil {
		return false, err
	}
	b.sum = sum
	return true, nil
}
