package openapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/callout"
	"sluice/internal/textfile"
	"sluice/internal/wait"
	"sluice/internal/weburl"
	"sluice/telemetry"
)

// poll is how often the library checks which documents are due.
const poll = 500 * time.Millisecond

// Location is where the document of a service comes from.
type Location struct {
	Service  string
	File     string        // either File
	URLs     []string      // or URLs, tried in order
	Interval time.Duration // how often to check for changes
	TLS      *tls.Config   // for https; nil: the default
	Host     string        // for the request; "": that of the URL

	// Current, unless it is nil, returns the URLs for each fetch. URLs then only tells locations apart.
	Current func() []string
}

// URLAt returns the URL of a path at an instance of a service. At a Unix socket, whose own path has no colon, that is
// unix://SOCKET:PATH.
func URLAt(instance, path string) string {
	if strings.HasPrefix(instance, "unix://") {
		return instance + ":" + path
	}
	return strings.TrimSuffix(instance, "/") + path
}

// cutSocket splits what URLAt returns for a Unix socket.
func cutSocket(url string) (socket, path string, isSocket bool) {
	rest, isSocket := strings.CutPrefix(url, "unix://")
	if !isSocket {
		return "", "", false
	}
	return strings.Cut(rest, ":")
}

func (l *Location) same(p *Location) bool {
	return l.Service == p.Service && l.File == p.File && slices.Equal(l.URLs, p.URLs) && l.Interval == p.Interval
}

// Source is the current document of one service.
type Source struct {
	location Location
	live     atomic.Pointer[Document]
	roots    atomic.Pointer[[]string] // see Roots

	refreshing atomic.Bool // the refresh that sets it owns pace and probes
	pace       pace
	probes     probeSchedule

	// Guarded by the library's mutex.
	due       time.Time
	sum       [sha256.Size]byte // of the last text that was read
	tag       string            // ETag
	refused   error             // why that text is not a valid document; nil: it is valid
	lastError string            // the error of the last fetch, "" for none
	ownRoot   string            // the prefix of the location that has turned out to be a root; "": none
}

// Document returns the document, or nil while there is none.
func (s *Source) Document() *Document { return s.live.Load() }

const ignoredPartMessage = "a part of an OpenAPI document is ignored"

// Library keeps the documents of services current. It is safe for concurrent use.
type Library struct {
	log *slog.Logger
	dir string // for copies of documents; "": no copies

	mu      sync.Mutex // guards sources and their fields; not held while fetching
	sources map[string]*Source

	parsing sync.Mutex    // held while a document is compiled, so that only one at a time needs the memory
	large   chan struct{} // see largeSlot
}

// NewLibrary returns a library. It saves copies of fetched documents in dir, for a start while a service is down.
// With an empty dir it saves none. Run fetches the documents.
func NewLibrary(dir string, log *slog.Logger) *Library {
	return &Library{
		log: cmp.Or(log, slog.New(slog.DiscardHandler)), dir: dir, sources: make(map[string]*Source),
		large: make(chan struct{}, largeAtOnce),
	}
}

// Open returns the document of a service. If the location has not changed, it returns the source in use. It reads a
// file immediately and returns its error. A document that is fetched may not be there yet; until then, the copy of
// an earlier run is used.
func (l *Library) Open(o Location) (*Source, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.sources[o.Service]; s != nil && s.location.same(&o) {
		return s, nil
	}
	s := &Source{location: o}
	if o.File != "" {
		text, err := textfile.ReadUpTo(o.File, MaxSize)
		if err != nil {
			return nil, err
		}
		d, err := Parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.File, err)
		}
		l.use(s, text, d)
		s.due = time.Now().Add(o.Interval)
		return s, nil
	}
	if l.dir != "" {
		if text, err := textfile.ReadUpTo(l.copyOf(o.Service), MaxSize); err == nil {
			if d, err := Parse(text); err == nil {
				l.use(s, text, d)
			}
		}
	}
	return s, nil
}

func (l *Library) copyOf(service string) string { return filepath.Join(l.dir, service+".openapi") }

func (l *Library) use(s *Source, text []byte, d *Document) {
	s.sum = sha256.Sum256(text)
	s.refused = nil
	s.lastError = ""
	s.setRoots(d)
	s.live.Store(d)
	for _, w := range d.Warnings {
		l.log.Warn(ignoredPartMessage, telemetry.KeyService, s.location.Service, telemetry.KeyError, w)
	}
}

// Use drops all sources but the given ones, and keeps these current.
func (l *Library) Use(inUse ...*Source) {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.sources)
	for _, s := range inUse {
		l.sources[s.location.Service] = s
	}
}

// Run keeps the documents current until ctx is done.
func (l *Library) Run(ctx context.Context) error {
	var refreshes sync.WaitGroup
	for range wait.Poll(ctx, poll) {
		l.startDue(ctx, time.Now(), &refreshes)
	}
	refreshes.Wait()
	return nil
}

// startDue starts a refresh of each source that is due, so that a service that does not answer delays no other.
func (l *Library) startDue(ctx context.Context, now time.Time, refreshes *sync.WaitGroup) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.sources {
		if now.Before(s.due) || !s.refreshing.CompareAndSwap(false, true) {
			continue
		}
		refreshes.Go(func() {
			defer s.refreshing.Store(false)
			l.refreshSource(ctx, s)
			l.tellRootFromMount(ctx, s)
		})
	}
}

// statusError is the status of a response without a document.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("status %d", int(e)) }

// errUnchanged means that the document has not changed.
var errUnchanged = errors.New("the document has not changed")

// refreshSource reads one source again.
func (l *Library) refreshSource(ctx context.Context, s *Source) {
	l.mu.Lock()
	tag := s.tag
	before := s.sum
	refused := s.refused
	l.mu.Unlock()
	large := largeSlot{slots: l.large}
	defer large.release()
	text, tag, err := s.location.fetch(ctx, tag, &large, &s.pace)
	var d *Document
	sum := sha256.Sum256(text)
	switch {
	case err != nil:
	case sum == before:
		err = cmp.Or(refused, errUnchanged)
	default:
		d, err = l.parse(text)
		before, refused = sum, err // so that a text which is refused is not compiled again
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.sum = before
	s.refused = refused
	s.due = time.Now().Add(s.pace.pause(s.location.Interval, false))
	if !errors.Is(err, errUnchanged) { // the service may have been replaced
		s.probes = probeSchedule{}
	}
	service := s.location.Service
	switch {
	case err == nil:
		l.use(s, text, d)
		s.tag = tag
		l.log.Info("a new OpenAPI document of a service is in use",
			telemetry.KeyService, service, "operations", d.Operations, "version", d.Version)
		if l.dir != "" && s.location.File == "" && l.sources[service] == s { // a reload may have replaced s
			if err := saveCopy(l.copyOf(service), text); err != nil {
				l.log.Warn("a copy of an OpenAPI document cannot be saved",
					telemetry.KeyService, service, telemetry.KeyError, err)
			}
		}
	case errors.Is(err, errUnchanged):
		s.tag, s.lastError = cmp.Or(tag, s.tag), ""
	case ctx.Err() != nil:
	default:
		if known := s.Document(); known == nil || slices.ContainsFunc(known.bases, s.mayBeMount) {
			s.due = time.Now().Add(s.pace.pause(s.location.Interval, true))
		}
		if text := err.Error(); text != s.lastError { // log it once
			s.lastError = text
			l.log.Warn("the OpenAPI document of a service cannot be read; the previous one stays in use, if there is one",
				telemetry.KeyService, service, telemetry.KeyError, err)
		}
	}
}

// parse compiles one document at a time.
func (l *Library) parse(text []byte) (*Document, error) {
	l.parsing.Lock()
	defer l.parsing.Unlock()
	return Parse(text)
}

// saveCopy writes a file and, if necessary, its directory.
func saveCopy(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return atomicfile.Write(path, text, 0o644)
}

// fetch reads the document from its file or its URLs.
func (l *Location) fetch(
	ctx context.Context, tag string, large *largeSlot, p *pace,
) (text []byte, newTag string, err error) {
	if l.File != "" {
		if err := large.take(ctx); err != nil {
			return nil, "", err
		}
		text, err = textfile.ReadUpTo(l.File, MaxSize)
		return text, "", err
	}
	err = p.measure(ctx, func(ctx context.Context) error {
		text, newTag, err = l.getFirst(ctx, tag, large, &p.firstURL)
		return err
	})
	return text, newTag, err
}

// getFirst reads the document from the first URL that has it, beginning at the index first. An instance that hangs uses
// up the time of the whole fetch, so first then moves behind it.
func (l *Location) getFirst(
	ctx context.Context, tag string, large *largeSlot, first *int,
) (text []byte, newTag string, err error) {
	urls := l.URLs
	if l.Current != nil {
		urls = l.Current()
	}
	if len(urls) == 0 {
		return nil, "", errors.New("the service has no endpoint")
	}
	var faults []error
	for i := range urls {
		at := (*first + i) % len(urls)
		client, url := l.clientFor(urls[at])
		text, newTag, err = l.get(ctx, client, url, tag, large)
		if err == nil || errors.Is(err, errUnchanged) {
			return text, newTag, err
		}
		faults = append(faults, err)
		if ctx.Err() != nil {
			*first = (at + 1) % len(urls)
			break
		}
	}
	return nil, "", errors.Join(faults...)
}

// clientFor returns a client, and the URL as it needs it. It follows no redirects: a service must not send the gateway
// to another host. Only the configuration file may name a Unix socket.
func (l *Location) clientFor(url string) (*http.Client, string) {
	o := callout.Options{TLSConfig: l.TLS, Direct: true}
	socket, path, isSocket := cutSocket(url)
	if !isSocket || l.Current != nil {
		return callout.NewClient(o), url
	}
	o.Dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	return callout.NewClient(o), "http://localhost" + path
}

func (l *Location) get(
	ctx context.Context, client *http.Client, url, tag string, large *largeSlot,
) ([]byte, string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, "", err
	}
	r.Header.Set("Accept", "application/json, application/yaml;q=0.9, */*;q=0.1")
	r.Host = cmp.Or(l.Host, r.Host)
	if tag != "" {
		r.Header.Set("If-None-Match", tag)
	}
	a, err := client.Do(r)
	if err != nil { // it is a *url.Error, which has the query
		return nil, "", fmt.Errorf("get %s: %w", weburl.Public(url), errors.Unwrap(err))
	}
	defer func() { _ = a.Body.Close() }() // it is read completely, or not needed
	switch {
	case a.StatusCode == http.StatusNotModified && tag != "":
		return nil, tag, errUnchanged
	case a.StatusCode != http.StatusOK:
		return nil, "", fmt.Errorf("%s answers with %w", weburl.Public(url), statusError(a.StatusCode))
	}
	text, err := large.readAll(ctx, a.Body)
	return text, a.Header.Get("ETag"), err
}

// Up to largeAtOnce documents of more than largeBytes are in memory as text, however many services there are.
const largeAtOnce, largeBytes = 3, 1 << 20

// largeSlot is one refresh's permission to hold a large document.
type largeSlot struct {
	slots chan struct{}
	taken bool
}

func (s *largeSlot) take(ctx context.Context) error {
	if s.taken {
		return nil
	}
	select {
	case s.slots <- struct{}{}:
		s.taken = true
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for other large documents: %w", context.Cause(ctx))
	}
}

func (s *largeSlot) release() {
	if s.taken {
		<-s.slots
	}
}

// readAll reads a document, or a byte more than MaxSize of it. It takes the slot when the document turns out to be large.
func (s *largeSlot) readAll(ctx context.Context, r io.Reader) ([]byte, error) {
	begin, err := io.ReadAll(io.LimitReader(r, largeBytes))
	if err != nil || len(begin) < largeBytes {
		return begin, err
	}
	if err := s.take(ctx); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(begin), r), MaxSize+1))
}

// Trouble returns why requests are not checked against the present document of a source, or nil.
func (l *Library) Trouble(s *Source) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch d := s.live.Load(); {
	case d == nil:
		return errors.New("requests are not validated, because there is no OpenAPI document: " +
			cmp.Or(s.lastError, "it has not been fetched yet"))
	case s.lastError != "":
		return errors.New("requests are validated by an earlier OpenAPI document: " + s.lastError)
	case d.Operations == 0:
		return errors.New("its OpenAPI document has no operations to validate requests by")
	}
	return nil
}

// Collect emits the metrics of the sources in use.
func (l *Library) Collect(emit telemetry.Emit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for service, s := range l.sources {
		operations, failing := 0, 0.0
		if d := s.live.Load(); d != nil {
			operations = d.Operations
		}
		if s.lastError != "" {
			failing = 1
		}
		emit("sluice_openapi_operations", float64(operations), service)
		emit("sluice_openapi_failing", failing, service)
	}
}
