package notices

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/tenant/store"
)

// platform receives notices, and has the state that its nodes share.
type platform struct {
	t   *testing.T
	db  *store.Store
	doc *conf.Document

	mu     sync.Mutex // guards the fields below
	now    time.Time
	limits []Limit
	status int
	ids    []string
	bodies []string
}

func newPlatform(t *testing.T) *platform {
	t.Helper()
	p := &platform{t: t, now: time.Now(), status: http.StatusNoContent}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.ids = append(p.ids, r.Header.Get("Webhook-Id"))
		p.bodies = append(p.bodies, string(body))
		w.Header().Set("Retry-After", "600")
		w.WriteHeader(p.status)
	}))
	t.Cleanup(server.Close)
	p.doc = &conf.Document{Notices: &conf.Notices{
		URL: conf.Secret(server.URL), Secret: "sixteen characters",
		Thresholds: []conf.Percent{0.8, 1}, KeyExpiry: conf.Duration(7 * 24 * time.Hour),
	}}
	p.db = must.Get(store.Open(store.Options{URL: "sqlite://" + filepath.Join(t.TempDir(), "s.db"), Timeout: time.Minute}))
	t.Cleanup(func() { p.db.Close() })
	return p
}

// node returns a node that has learned nothing from the database, as if its news were late.
func (p *platform) node() *Service {
	return New(Options{
		Store: p.db, Config: func() *conf.Document { return p.doc }, Log: slog.New(slog.DiscardHandler),
		Limits: func(context.Context) ([]Limit, error) { return p.limits, nil },
		Now:    func() time.Time { return p.now },
	})
}

// expect lets the nodes check and send at once, and compares what has arrived with a part of each wanted body.
func (p *platform) expect(nodes []*Service, want ...string) {
	p.t.Helper()
	p.bodies = nil
	var running sync.WaitGroup
	for _, s := range nodes {
		running.Go(func() {
			if err := s.check(p.t.Context()); err != nil {
				p.t.Error(err)
			}
			s.sendDue(p.t.Context())
		})
	}
	running.Wait()
	if len(p.bodies) != len(want) {
		p.t.Fatalf("got %q, want %q", p.bodies, want)
	}
	for _, part := range want {
		if !slices.ContainsFunc(p.bodies, func(body string) bool { return strings.Contains(body, part) }) {
			p.t.Errorf("no notice of %q has %s", p.bodies, part)
		}
	}
}

func TestEachThresholdIsSentOnceInAPeriod(t *testing.T) {
	p := newPlatform(t)
	nodes := []*Service{p.node(), p.node(), p.node()}
	p.limits = []Limit{{Tenant: "acme", Name: "ai", Unit: "USD", Size: 3, Used: 2.39, Ends: p.now.Add(time.Hour)}}
	l := &p.limits[0]
	p.expect(nodes)
	l.Used = 2.4
	p.expect(nodes, `"percent":80`)
	l.Used = 3
	p.expect(nodes, `"percent":100`)
	p.expect([]*Service{p.node()}) // after a restart

	l.Size = 3.5
	p.expect(nodes, `"size":3.5`)
	p.now = l.Ends
	l.Ends, l.Used = l.Ends.Add(24*time.Hour), 4
	p.expect(nodes, `"percent":80`, `"percent":100`)
	if len(slices.Compact(slices.Sorted(slices.Values(p.ids)))) != 5 {
		t.Errorf("five notices have the ids %v", p.ids)
	}
}

func TestASlidingLimitHasOneNoticeInEachWindow(t *testing.T) {
	p := newPlatform(t)
	nodes := []*Service{p.node(), p.node()}
	p.limits = []Limit{{Tenant: "acme", Name: "tenant", Size: 10, Used: 9, Window: 24 * time.Hour}}
	p.expect(nodes, `"percent":80`)
	p.now = p.now.Add(23 * time.Hour)
	p.expect(nodes)
	p.now = p.now.Add(time.Hour)
	p.expect(nodes, `"percent":80`)
	if p.ids[0] == p.ids[1] {
		t.Errorf("both have the id %s, so the platform would drop the second", p.ids[0])
	}
}

func TestAnotherNodeRetriesWithTheSameID(t *testing.T) {
	p := newPlatform(t)
	first, second := p.node(), p.node()
	p.limits = []Limit{{Tenant: "acme", Name: "tenant", Size: 10, Used: 8, Ends: p.now.Add(time.Hour)}}
	p.status = http.StatusServiceUnavailable
	p.expect([]*Service{first}, "acme")
	p.status = http.StatusOK
	p.now = p.now.Add(9 * time.Minute) // within Retry-After
	p.expect([]*Service{first, second})
	if err := second.Trouble(); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("the trouble is %v, want the status 503", err)
	}
	p.now = p.now.Add(time.Minute)
	p.expect([]*Service{second}, "acme")
	p.expect([]*Service{first, second})
	if p.ids[0] != p.ids[1] || first.Trouble() != nil {
		t.Errorf("the ids are %v, and the trouble is %v", p.ids, first.Trouble())
	}
}

func TestKeysHaveANoticeBeforeTheyExpire(t *testing.T) {
	p := newPlatform(t)
	nodes := []*Service{p.node()}
	const day = 24 * time.Hour
	follow := func(id string, life time.Duration) {
		body := must.Get(json.Marshal(store.Key{Tenant: "acme", Name: id, CreatedAt: p.now, Expires: p.now.Add(life)}))
		nodes[0].Follow([]store.Object{{Kind: store.KindKey, ID: id, Body: body}}, false)
	}
	follow("monthly", 30*day)
	follow("short", 2*day)
	follow("revoked", 30*day)
	p.expect(nodes)
	p.now = p.now.Add(day + time.Second)
	p.expect(nodes, `"key":"short"`)
	nodes[0].Follow([]store.Object{{Kind: store.KindKey, ID: "revoked"}}, false)
	p.now = p.now.Add(22*day - 2*time.Second)
	p.expect(nodes)
	p.now = p.now.Add(2 * time.Second)
	p.expect(nodes, `"key":"monthly"`)
	p.expect(nodes)
}

func TestANoticeIsGivenUpADayAfterItsPeriod(t *testing.T) {
	p := newPlatform(t)
	var log strings.Builder
	s := p.node()
	s.o.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
	ends := p.now.Add(time.Hour)
	p.limits = []Limit{{Tenant: "acme", Name: "tenant", Size: 10, Used: 8, Ends: ends}}
	p.status = http.StatusServiceUnavailable
	p.expect([]*Service{s}, "acme")

	p.limits = nil // the next period has begun
	p.now = ends.Add(23 * time.Hour)
	p.expect([]*Service{s}, "acme")
	if log.Len() > 0 {
		t.Errorf("before the day is over, the log has %s", &log)
	}
	p.now = ends.Add(25 * time.Hour)
	p.expect([]*Service{s})
	if !strings.Contains(log.String(), "without being delivered") || !strings.Contains(log.String(), "acme") {
		t.Errorf("the log has %q, want an error with the notice", &log)
	}
}
