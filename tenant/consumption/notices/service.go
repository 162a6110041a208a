package notices

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tenant/store"
)

const (
	// checkInterval is how often limits and keys are checked.
	checkInterval = 5 * time.Second
	// sendInterval is how often a node looks for notices to send.
	sendInterval = time.Second
)

// Options connect a [Service] with the other components.
type Options struct {
	Store  *store.Store
	Config func() *conf.Document // the one in force
	// Limits returns the long limits of tenants that were active lately. With many, each call has others.
	Limits func(context.Context) ([]Limit, error)
	Now    func() time.Time
	Log    *slog.Logger
}

// Service raises and sends notices. Its methods are safe for concurrent use.
type Service struct {
	o Options

	// Of the goroutine that sends.
	client    *http.Client
	clientTLS conf.ReceiverTLS

	mu       sync.Mutex       // guards the fields below
	entries  map[string]entry // as in the database, by id
	keys     map[string]key   // those that expire, by id
	checkErr error            // of the last check
}

// entry is a notice in the database.
type entry struct {
	MessageID string          `json:"message_id,omitempty"`
	Body      json.RawMessage `json:"body,omitempty"` // nil: it was sent
	Tries     int             `json:"tries,omitempty"`
	Next      time.Time       `json:"next,omitzero"` // no node tries before
	Error     string          `json:"error,omitempty"`

	id       string
	revision int64
	expires  time.Time
}

// New returns a service that does nothing while the configuration has no notices.
func New(o Options) *Service {
	s := &Service{o: o, entries: map[string]entry{}, keys: map[string]key{}}
	s.useTLS(conf.ReceiverTLS{})
	return s
}

// Follow takes the objects that [store.Store.Follow] reports.
func (s *Service) Follow(objects []store.Object, all bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if all {
		clear(s.entries)
		clear(s.keys)
	}
	for _, o := range objects {
		switch o.Kind {
		case store.KindNotice:
			s.learnLocked(o)
		case store.KindKey:
			delete(s.keys, o.ID)
			if !bytes.Contains(o.Body, []byte(`"expires"`)) { // this saves the parsing of most keys
				continue
			}
			k, err := store.Parse[store.Key](o) // the gateway reports a fault
			if err == nil && !k.Expires.IsZero() {
				s.keys[k.ID] = key{Tenant: k.Tenant, ID: k.ID, Name: k.Name, Expires: k.Expires.UTC(), created: k.CreatedAt}
			}
		}
	}
}

func (s *Service) learnLocked(o store.Object) {
	if o.Body == nil {
		delete(s.entries, o.ID)
		return
	}
	if o.Revision < s.entries[o.ID].revision {
		return
	}
	e := entry{id: o.ID, revision: o.Revision, expires: time.UnixMilli(o.ExpiresMS)}
	if err := json.Unmarshal(o.Body, &e); err != nil {
		s.o.Log.Warn("a notice in the database cannot be read", "object", o.ID, telemetry.KeyError, err)
		e.Body = nil
	}
	s.entries[o.ID] = e
}

// save writes an entry if nobody has changed it since it was read, and returns it with its new revision.
func (s *Service) save(ctx context.Context, e entry) (entry, error) {
	o := store.Object{Kind: store.KindNotice, ID: e.id, Body: must.PlainJSON(e), ExpiresMS: e.expires.UnixMilli()}
	current, err := s.o.Store.Swap(ctx, e.revision, o, s.o.Now())
	if err == nil || errors.Is(err, store.ErrChanged) {
		s.mu.Lock()
		s.learnLocked(current)
		s.mu.Unlock()
	}
	e.revision = current.Revision
	return e, err
}

// Run checks and sends until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() { s.sendAll(ctx) })
	for range wait.Ticks(ctx, checkInterval) {
		err := s.check(ctx)
		s.mu.Lock()
		s.checkErr = err
		s.mu.Unlock()
	}
	return nil
}

// check raises the notices that are due and that the database does not have.
func (s *Service) check(ctx context.Context) error {
	doc, now := s.o.Config(), s.o.Now().UTC().Truncate(time.Millisecond)
	s.forgetExpired(now)
	if doc.Notices == nil {
		return nil
	}
	due := s.dueKeys(doc.Notices.KeyExpiry.Std(), now)
	var limits []Limit
	var limitsErr error
	if doc.Limits.Mode != "shadow" && len(doc.Notices.Thresholds) > 0 {
		limits, limitsErr = s.o.Limits(ctx)
	}
	for _, l := range limits {
		due = append(due, l.noticesOf(doc.Notices.Thresholds, now)...)
	}
	for _, n := range due {
		if err := s.raise(ctx, n); err != nil {
			return fmt.Errorf("a notice cannot be saved: %w", err)
		}
	}
	if limitsErr != nil {
		return fmt.Errorf("the use of limits cannot be read: %w", limitsErr)
	}
	return nil
}

func (s *Service) forgetExpired(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.entries, func(_ string, e entry) bool {
		expired := !now.Before(e.expires)
		if expired && e.Body != nil {
			s.o.Log.Error("a notice has expired without being delivered", "notice", string(e.Body))
		}
		return expired
	})
}

func (s *Service) dueKeys(ahead time.Duration, now time.Time) (due []notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.keys {
		if k.due(ahead, now) {
			due = append(due, k.notice(now))
		}
	}
	return due
}

func (s *Service) raise(ctx context.Context, n notice) error {
	s.mu.Lock()
	_, known := s.entries[n.id]
	s.mu.Unlock()
	if known {
		return nil
	}
	e := entry{MessageID: "msg_" + n.id, Body: must.PlainJSON(n), id: n.id, revision: store.NoRevision, expires: n.expires}
	if n.sliding {
		e.MessageID = "msg_" + idOf(n.id, n.Timestamp.UnixMilli())
	}
	_, err := s.save(ctx, e)
	if errors.Is(err, store.ErrChanged) {
		return nil // another node was faster
	}
	return err
}

// Trouble returns why notices are late, or nil. All nodes know when the receiver fails.
func (s *Service) Trouble() error {
	if s.o.Config().Notices == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := 0
	var latest entry
	for _, e := range s.entries {
		if e.Body == nil {
			continue
		}
		waiting++
		if e.Error != "" && e.revision > latest.revision {
			latest = e
		}
	}
	if latest.Error == "" {
		return s.checkErr
	}
	return telemetry.Troubles(s.checkErr, fmt.Errorf("the webhook fails, with %d waiting: %s", waiting, latest.Error))
}
