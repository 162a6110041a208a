package openapi

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Roots returns the escaped paths of the current document's servers, with and without which the service may serve its
// handlers. The caller must not change them.
//
// A path below which the document itself is fetched may instead be the place of an API that is mounted in a larger
// application, whose other paths have handlers of their own. It counts once the document has been found without it, too.
func (s *Source) Roots() []string {
	if roots := s.roots.Load(); roots != nil {
		return *roots
	}
	return nil
}

// setRoots needs the library's mutex.
func (s *Source) setRoots(d *Document) {
	s.roots.Store(new(slices.DeleteFunc(slices.Clone(d.bases), s.mayBeMount)))
}

// mayBeMount needs the library's mutex.
func (s *Source) mayBeMount(prefix string) bool {
	return prefix != s.ownRoot && withoutPrefix(s.location.URLs, prefix) != nil
}

// probeSchedule spaces the requests of tellRootFromMount while a document stays the same. They never end, because a
// replica of another version may have responded.
type probeSchedule struct {
	gap  int // in refreshes, from the last request to the next
	skip int // how many refreshes still pass without one
}

// maxProbeGap is an hour at the default interval.
const maxProbeGap = 120

func (p *probeSchedule) backOff() {
	p.gap = min(max(1, 3*p.gap), maxProbeGap)
	p.skip = p.gap - 1
}

// isTransient reports whether a fetch has failed in a way that says nothing about its path.
func isTransient(err error) bool {
	if status, ok := errors.AsType[statusError](err); ok {
		return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests
	}
	return err != nil
}

// tellRootFromMount asks for a document without the path of its server. A transient failure proves nothing, so the next
// refresh asks again, unless the request has kept the service busy.
func (l *Library) tellRootFromMount(ctx context.Context, s *Source) {
	prefix := l.possibleMount(s)
	if prefix == "" {
		return
	}
	if s.probes.skip > 0 {
		s.probes.skip--
		return
	}
	elsewhere := s.location
	urls := withoutPrefix(elsewhere.URLs, prefix)
	elsewhere.URLs = []string{urls[s.pace.firstURL%len(urls)]}
	if current := elsewhere.Current; current != nil {
		elsewhere.Current = func() []string { return withoutPrefix(current(), prefix) }
	}
	large := largeSlot{slots: l.large}
	defer large.release()
	timing := s.pace // a copy, so that the other document does not slow the refreshes of this one
	text, _, err := elsewhere.fetch(ctx, "", &large, &timing)
	if !isTransient(err) || timing.last > retryAfter {
		s.probes.backOff()
	}
	if err != nil {
		return
	}
	sum := sha256.Sum256(text)
	l.mu.Lock()
	defer l.mu.Unlock()
	if sum == s.sum && s.refused == nil {
		s.ownRoot = prefix
		s.setRoots(s.Document())
	}
}

// possibleMount returns the path of a server that may be a root or a mount, if the last refresh has succeeded.
func (l *Library) possibleMount(s *Source) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := s.Document()
	if d == nil || s.lastError != "" {
		return ""
	}
	if i := slices.IndexFunc(d.bases, s.mayBeMount); i >= 0 {
		return d.bases[i]
	}
	return ""
}

// withoutPrefix removes an escaped prefix from the paths of URLs, and leaves out those that lack it.
func withoutPrefix(urls []string, prefix string) (shortened []string) {
	for _, address := range urls {
		if socket, path, isSocket := cutSocket(address); isSocket {
			if strings.HasPrefix(path, prefix+"/") {
				shortened = append(shortened, URLAt("unix://"+socket, path[len(prefix):]))
			}
			continue
		}
		u, err := url.Parse(address)
		if err != nil || !strings.HasPrefix(u.EscapedPath(), prefix+"/") {
			continue
		}
		u.RawPath = u.EscapedPath()[len(prefix):]
		u.Path, _ = url.PathUnescape(u.RawPath) // Parse has checked the escapes
		shortened = append(shortened, u.String())
	}
	return shortened
}
