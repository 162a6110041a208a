package certs

import (
	"context"
	"os"
	"time"

	"sluice/internal/wait"
)

// recheckAfter is how often all files are read although none has changed: a certificate may have become valid
// meanwhile.
const recheckAfter = time.Minute

// Run reloads the files when they change, until ctx is done.
func (s *Store) Run(ctx context.Context) error {
	return follow(ctx, s.o.Poll, s.files, func() {
		s.Check()
		s.afterCheck()
	})
}

// follow calls check at once, when files have changed and every recheckAfter, until ctx is done.
//
// It polls, because file systems report too little: nothing over a network, and nothing here when a link further
// up in the path changes. A certificate and its key are written one after the other, and do not match in between.
// So they are checked when they have stayed the same from one poll to the next.
func follow(ctx context.Context, poll time.Duration, paths []string, check func()) error {
	last := make([]os.FileInfo, len(paths))
	var checked time.Time // zero: check at once, because the files may have changed since they were opened
	changed := false
	for range wait.Poll(ctx, poll) {
		steady := true
		for i, path := range paths {
			now, _ := os.Stat(path) // nil for a missing file
			steady = steady && sameState(now, last[i])
			last[i] = now
		}
		changed = changed || !steady
		settled := changed && steady
		if settled || time.Since(checked) >= recheckAfter {
			check()
			checked = time.Now()
			changed = !steady
		}
	}
	return nil
}

// sameState reports whether a file has not been written or replaced between two polls.
func sameState(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
