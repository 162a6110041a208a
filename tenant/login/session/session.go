package session

import (
	"context"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"sluice/internal/must"
)

const (
	cookiePurpose = "session of " // and the application
	maxCookie     = 256           // bytes; longer texts are no cookies of a store
	maxText       = 256           // bytes of a name or a user agent that are kept
	// touchEvery is how often use is reported at most, unless a tenth of the idle time is less.
	touchEvery = time.Minute
	// memoTime is how long after its last use a session keeps its memo.
	memoTime = 5 * touchEvery
)

// ErrFull is returned when there are [MaxSessions] sessions of users.
var ErrFull = errors.New("the gateway has as many sessions as it can keep")

// Session is a session at this node. It is safe for concurrent use.
type Session struct {
	store  *Store
	record atomic.Pointer[Record]
	key    atomic.Pointer[[]byte] // of the content; nil until this process has seen the cookie
	lock   lock                   // guarded by store.mu
	memo   atomic.Pointer[any]
}

// Memo returns what the application has made of the content, or nil. The store drops it when the session rests or ends.
func (s *Session) Memo() any {
	if memo := s.memo.Load(); memo != nil {
		return *memo
	}
	return nil
}

// SetMemo sets what [Session.Memo] returns.
func (s *Session) SetMemo(memo any) { s.memo.Store(&memo) }

func idOf(cookie string) string {
	sum := sha256.Sum256([]byte(cookie))
	return hex.EncodeToString(sum[:12])
}

func keyOf(cookie string) []byte {
	return must.Get(hkdf.Key(sha256.New, []byte(cookie), nil, "sluice session content", 32))
}

// wallNow returns the time as it is after a way through JSON, so that all nodes compare records alike.
func wallNow() time.Time { return time.Now().UTC() }

// Begin stores a new session with a content that only the cookie opens. r says whose it is and how long it lasts.
func (s *Store) Begin(ctx context.Context, r Record, content any) (x *Session, cookie string, err error) {
	if r.OfUser() && !s.makeRoom(ctx) {
		return nil, "", ErrFull
	}
	cookie = s.Seal(ctx, cookiePurpose+r.App, rand.Text())
	r.Secret = SecretOf(cookie)
	x, err = s.begin(ctx, cookie, r, content)
	return x, cookie, err
}

// BeginNamed is [Store.Begin] for a link whose text the caller has chosen, and which nobody must be able to guess. A
// node finds it once it has heard of it.
func (s *Store) BeginNamed(ctx context.Context, text string, r Record, content any) (*Session, error) {
	r.Secret = s.newestSecret(ctx).ID
	return s.begin(ctx, text, r, content)
}

func (s *Store) begin(ctx context.Context, cookie string, r Record, content any) (*Session, error) {
	key := keyOf(cookie)
	r.ID = idOf(cookie)
	r.Version = 1
	r.Sealed = seal(key, r.App, content)
	r.Name = shortened(r.Name)
	r.Host = shortened(r.Host)
	r.Agent = shortened(r.Agent)
	r.Until = r.Until.UTC()
	r.Began = wallNow()
	r.Seen = r.Began
	s.put(ctx, &r)
	x := s.session(r.ID)
	if x == nil || x.Record().Ended {
		return nil, errors.New("the session has ended before it began")
	}
	x.key.Store(&key)
	return x, nil
}

// shortened returns a copy of the start of text, which may share memory with a request.
func shortened(text string) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxText)], ""))
}

// Find returns the session of an application that a cookie stands for, or nil if there is none or it has ended. With
// the zero time, it also returns one that has been idle for too long.
func (s *Store) Find(ctx context.Context, app, cookie string, now time.Time) *Session {
	if len(cookie) > maxCookie {
		return nil
	}
	id := idOf(cookie)
	x := s.session(id)
	missed := x == nil && s.Open(ctx, cookiePurpose+app, cookie, new(string)) // the cookie is genuine
	mayBeOutdated := x != nil && !s.caughtUp.Load()
	if missed || mayBeOutdated {
		s.fetch(ctx, id, &Request{IDs: []string{id}})
		x = s.session(id)
	}
	if x == nil {
		return nil
	}
	if r := x.Record(); r.App != app || !r.Live(now) {
		return nil
	}
	if x.key.Load() == nil {
		x.key.Store(new(keyOf(cookie)))
	}
	return x
}

// Record returns the current record. The caller must not change it.
func (s *Session) Record() *Record { return s.record.Load() }

// Read opens the content of one of the session's records into v. An ended session has none.
func (s *Session) Read(r *Record, v any) bool { return open(*s.key.Load(), r.App, r.Sealed, v) }

// Touch notes that the session is in use. It does not wait for other nodes.
func (s *Session) Touch(now time.Time) {
	if r := s.Record(); r.Idle > 0 && now.Sub(r.Seen) > min(r.Idle/10, touchEvery) {
		s.store.putLater(&Record{ID: r.ID, Seen: now.UTC()})
	}
}

// Replace stores the version after r, with another content. The caller has locked r's version.
func (s *Session) Replace(ctx context.Context, r Record, content any) {
	r.Version++
	r.Sealed = seal(*s.key.Load(), r.App, content)
	s.store.put(ctx, &r)
}

// End ends the session on all nodes.
func (s *Session) End(ctx context.Context) { s.store.put(ctx, s.Record().ended()) }
