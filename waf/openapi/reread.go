package openapi

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/internal/wait"
)

// RereadFiles reads the documents in files now. It returns which of these files are not in use.
func (l *Library) RereadFiles(ctx context.Context) []error {
	l.mu.Lock()
	sources := slices.Collect(maps.Values(l.sources))
	l.mu.Unlock()
	var faults []error
	for _, s := range sources {
		if s.location.File == "" {
			continue
		}
		if why := l.reread(ctx, s); why != "" {
			faults = append(faults, fmt.Errorf("the previous version of %s stays in use: %s", s.location.File, why))
		}
	}
	return faults
}

// reread refreshes a source as soon as no other refresh owns it. It returns why that has failed, or "".
func (l *Library) reread(ctx context.Context, s *Source) string {
	for range wait.Poll(ctx, 10*time.Millisecond) {
		if s.refreshing.CompareAndSwap(false, true) {
			defer s.refreshing.Store(false)
			l.refreshSource(ctx, s)
			break
		}
	}
	if ctx.Err() != nil {
		return "there was no time to read it, so it waits for its next refresh"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return s.lastError
}
