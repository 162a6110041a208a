package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry"
)

// KeyStoreOptions configure a [KeyStore]. The zero value is safe.
type KeyStoreOptions struct {
	// Client fetches key sets. Default: a client that keeps no connections and follows up to three redirects,
	// but never from https to http.
	Client *http.Client

	// Logger gets failures and changes. Default: discarded.
	Logger *slog.Logger

	// Now is the clock for ages, schedules and cool-downs. Timers always use the real clock. Default: time.Now.
	Now func() time.Time

	// Cooldown is the time between the fetches that unknown keys cause, after a burst of five. Default: 5s.
	Cooldown time.Duration

	// Wait is how long a request waits for a fetch at most: see the package's section on rotation.
	// Default: 2s.
	Wait time.Duration

	// File has the key sets that [KeyStore.Save] writes, for a start while an issuer is down. Default: none.
	File string
}

const (
	// fetchTimeout bounds one fetch.
	fetchTimeout = 5 * time.Second
	// A key set is refreshed when its Cache-Control max-age has passed, but not earlier than minRefresh and not
	// later than maxRefresh. Without max-age it is refreshed after usualRefresh.
	minRefresh, usualRefresh, maxRefresh = time.Minute, 8 * time.Minute, time.Hour
	// filePoll is how often a file:// key set is read.
	filePoll = 5 * time.Second
	// grace is how long an unused key set is kept, for requests with the previous configuration and in case that
	// configuration returns.
	grace = 5 * time.Minute
)

// KeyStore has the key sets of issuers, one for each JWKS URL, and refreshes them. It lives as long as the
// process, across configurations. It is safe for concurrent use.
type KeyStore struct {
	opts KeyStoreOptions

	// live has the sources in use and those in their grace period. Requests read it without a lock. It is
	// replaced as a whole, under mu.
	live atomic.Pointer[map[string]*keySource]

	unsaved    wait.Signal // the file is outdated
	saved      sync.Map    // of keySetRecord, by URL: the file's content, until AwaitKeys returns
	issuers    sync.Map    // the pairs of URL and issuer that this process has compiled
	lastIssuer sync.Map    // the last of these issuers, by URL

	mu       sync.Mutex // guards the following; taken before a source's mutex
	imported map[string]keySetRecord
	running  context.Context // nil unless Run is running
	sources  sync.WaitGroup  // Add is called only under mu while running is set
}

// NewKeyStore returns a key store. It fetches nothing before Run.
func NewKeyStore(o KeyStoreOptions) *KeyStore {
	o.Cooldown = cmp.Or(o.Cooldown, 5*time.Second)
	o.Wait = cmp.Or(o.Wait, 2*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Client == nil {
		o.Client = newClient()
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	ks := &KeyStore{opts: o, imported: map[string]keySetRecord{}, unsaved: wait.NewSignal()}
	ks.loadSaved()
	ks.live.Store(&map[string]*keySource{})
	return ks
}

// Run fetches the key sets in use and refreshes them until ctx ends. It returns nil after all of its goroutines
// have ended. Only one call may run at a time.
func (ks *KeyStore) Run(ctx context.Context) error {
	ks.mu.Lock()
	if ks.running != nil {
		ks.mu.Unlock()
		return errors.New("auth: the key store is running already")
	}
	ks.running = ctx
	for _, s := range *ks.live.Load() {
		ks.startLocked(s)
	}
	ks.mu.Unlock()

	<-ctx.Done()

	ks.mu.Lock()
	ks.running = nil
	ks.mu.Unlock()
	ks.sources.Wait()
	ks.opts.Client.CloseIdleConnections()
	return nil
}

func (ks *KeyStore) startLocked(s *keySource) {
	ctx := ks.running
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = true
	ks.sources.Go(func() { s.run(ctx) })
}

// Use sets which key sets are in use: those of the verifier that is being activated ([Verifier.KeySets]). New
// ones are fetched in the background. Others are removed after a grace period. Use does not wait.
func (ks *KeyStore) Use(urls ...string) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	next := maps.Clone(*ks.live.Load())
	for _, url := range urls {
		s := next[url]
		if s == nil {
			s = newKeySource(ks, url)
			record, ok := ks.imported[url]
			if !ok { // from a version that used no discovery documents
				record, ok = ks.imported[keySetAt(url)]
			}
			if ok {
				s.adopt(record)
			}
			next[url] = s
			if ks.running != nil {
				ks.startLocked(s)
			}
		}
		s.setUsed(true)
	}
	for url, s := range next {
		if slices.Contains(urls, url) {
			continue
		}
		if ks.running != nil {
			s.setUsed(false) // after the grace period, its goroutine calls remove
		} else {
			delete(next, url)
		}
	}
	// Imported keys that are not in use now are not kept.
	clear(ks.imported)
	ks.live.Store(&next)
}

// remove removes a source after its grace period, unless it is in use again.
func (ks *KeyStore) remove(s *keySource) bool {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	if s.inUse() {
		return false
	}
	next := maps.Clone(*ks.live.Load())
	delete(next, s.url)
	ks.live.Store(&next)
	return true
}

// AwaitKeys waits until every key set in use has keys. If ctx ends first, it uses the saved ones, and the error names
// a set that still has none. A process calls it, with a time limit, before it reports that it is ready for traffic.
func (ks *KeyStore) AwaitKeys(ctx context.Context) (err error) {
	defer ks.saved.Clear()
	for _, s := range *ks.live.Load() {
		if !s.inUse() || wait.For(ctx, s.loaded) == nil {
			continue
		}
		s.recall()
		if !isClosed(s.loaded) {
			err = errors.Join(errors.New("auth: no keys yet from "+s.name), s.lastError(), ctx.Err())
		}
	}
	return err
}

// Count returns how many key sets are in use, and how many of them have a key.
func (ks *KeyStore) Count() (inUse, withKeys int) {
	for _, s := range *ks.live.Load() {
		if !s.inUse() {
			continue
		}
		inUse++
		if set := s.set.Load(); set != nil && len(set.keys) > 0 {
			withKeys++
		}
	}
	return inUse, withKeys
}

// Trouble returns which of the key sets at these URLs cannot be fetched or have no key that can be used, or nil.
func (ks *KeyStore) Trouble(urls []string) error {
	var list []error
	live := *ks.live.Load()
	for _, url := range urls {
		if source := live[url]; source != nil {
			list = append(list, source.stats().trouble())
		}
	}
	return telemetry.Troubles(list...)
}

func (s KeySetStats) trouble() error {
	switch {
	case s.Error != "" && s.Keys > 0:
		return fmt.Errorf("the key set %s is not refreshed, so withdrawn keys stay valid: %s", s.URL, s.Error)
	case s.Error != "":
		return fmt.Errorf("there is no key set from %s, so its tokens are rejected: %s", s.URL, s.Error)
	case s.Keys == 0 && !s.LastSuccess.IsZero():
		return fmt.Errorf("the key set %s has no key that can be used, so its tokens are rejected", s.URL)
	}
	return nil
}

// KeySetStats is the state of one key set.
type KeySetStats struct {
	URL         string        // without a password
	Keys        int           // usable keys
	Refused     []string      // why listed keys are not used
	LastSuccess time.Time     // when the keys were last fetched; zero: never
	Age         time.Duration // since LastSuccess; 0 without one
	Fetches     uint64        // attempts
	Failures    uint64        // failed attempts
	Unknown     uint64        // tokens that named a key which is not in the set
	Error       string        // of the last attempt; empty when it succeeded
}
