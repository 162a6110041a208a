package openapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/internal/weburl"
)

// This file finds out whether a prefix that routes strip also begins paths of the service itself, as /orders begins
// /orders/{id}. The document alone cannot tell: a service with the root /orders may list that path and name no server,
// and yet run its handler /admin for /orders/admin. But such a service also returns its document below the prefix.

// literalPrefixes are the prefixes that a service did not take for its root while it had a document.
type literalPrefixes struct {
	document *Document
	prefixes []string
}

// SetStripped names the escaped prefixes for [Source.TakesLiterally]. The source's URLs must be directly below those of
// the service's upstreams.
func (l *Library) SetStripped(s *Source, prefixes []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := s.doubtfulPrefixes()
	s.stripped = prefixes
	if !slices.Equal(before, s.doubtfulPrefixes()) {
		s.due = time.Time{}
	}
}

// TakesLiterally reports whether the document lists an escaped path below a literal prefix, and the last refresh has
// shown that the prefix is not the service's root. It does not block.
func (s *Source) TakesLiterally(prefix, rest string) bool {
	known := s.literal.Load()
	if known == nil || known.document != s.Document() || !slices.Contains(known.prefixes, prefix) {
		return false
	}
	return known.document.paths.below(prefix).lists(rest)
}

// doubtfulPrefixes returns the stripped prefixes that begin paths of the document, and are none of its servers. It needs
// the library's mutex.
func (s *Source) doubtfulPrefixes() (prefixes []string) {
	d := s.Document()
	for _, prefix := range s.stripped {
		if d != nil && d.paths.below(prefix) != nil && !slices.Contains(d.bases, prefix) {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// findLiteralPrefixes follows each refresh, because a deployment can add a root without changing the document.
func (l *Library) findLiteralPrefixes(ctx context.Context, s *Source) {
	l.mu.Lock()
	doubtful := s.doubtfulPrefixes()
	stale := s.lastError != ""
	l.mu.Unlock()
	if stale || len(doubtful) == 0 {
		s.literal.Store(nil)
		return
	}
	found := &literalPrefixes{document: s.Document()}
	schedules := make(map[string]probeSchedule, len(doubtful))
	for _, prefix := range doubtful {
		schedule := s.prefixProbes[prefix]
		switch {
		case schedule.skip > 0:
			schedule.skip--
		case l.lacksRoot(ctx, s, prefix):
			found.prefixes = append(found.prefixes, prefix)
			schedule = probeSchedule{}
		default:
			schedule.backOff()
		}
		schedules[prefix] = schedule
	}
	s.prefixProbes = schedules
	s.literal.Store(found)
}

// lacksRoot reports whether each upstream shows that it has no document below a prefix.
func (l *Library) lacksRoot(ctx context.Context, s *Source, prefix string) bool {
	large := largeSlot{slots: l.large}
	defer large.release()
	for _, address := range s.location.URLs {
		if strings.HasPrefix(address, "unix://") { // such a URL cannot have a longer path
			return false
		}
		slash := strings.LastIndexByte(address, '/')
		below := s.location
		below.URLs = []string{address[:slash] + prefix + address[slash:]}
		below.forwardedPrefix = prefix
		timing := s.pace // a copy, so that this request does not slow the refreshes
		text, _, err := below.fetch(ctx, "", &large, &timing)
		if !isNoDocument(text, err) {
			return false
		}
	}
	return len(s.location.URLs) > 0
}

// isNoDocument reports whether the service's router has chosen another handler than that of the document, or none. A
// 401, a redirect or a page may come from a middleware before the router, so they prove nothing.
func isNoDocument(text []byte, err error) bool {
	if err != nil {
		status, _ := errors.AsType[statusError](err)
		return status == http.StatusNotFound || status == http.StatusMethodNotAllowed ||
			status == http.StatusUnprocessableEntity
	}
	var document struct {
		Version any `json:"openapi"`
	}
	_ = json.Unmarshal(text, &document) // a list or a text is no document either
	return json.Valid(text) && document.Version == nil
}

// below returns the node of an escaped prefix that the paths have without parameters, or nil.
func (n *node) below(prefix string) *node {
	for segment := range strings.SplitSeq(prefix[1:], "/") {
		n = n.fixed[weburl.DecodePath(segment)]
		if n == nil {
			return nil
		}
	}
	return n
}

// lists reports whether the rest of a path has an operation for any method. Each parameter is within one segment.
func (n *node) lists(path string) bool {
	if path == "" {
		return len(n.ops) > 0
	}
	segment, _, _ := strings.Cut(path[1:], "/")
	text, rest := weburl.DecodePath(segment), path[1+len(segment):]
	if next := n.fixed[text]; next != nil && next.lists(rest) {
		return true
	}
	return text != "" && slices.ContainsFunc(n.variable, func(v *variable) bool {
		return (v.pattern == nil || v.pattern.MatchString(text)) && v.next.lists(rest)
	})
}
