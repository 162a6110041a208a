package acme

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/task"
	"sluice/tenant/store"
	"sluice/tls/acmedns"
)

// platform is a node with a database and no own names.
type platform struct {
	node
	revision int64
}

// startPlatform is called in a bubble of synctest.
func startPlatform(t *testing.T, o *fakeCA, change func(*conf.ACME)) *platform {
	t.Helper()
	db, err := store.Open(store.Options{URL: "sqlite://" + filepath.Join(t.TempDir(), "db")})
	if err != nil {
		t.Fatal(err)
	}
	reading, stop := context.WithTimeout(t.Context(), time.Millisecond) // after one reading, the database counts as up
	defer stop()
	if err := db.Follow(reading, func([]store.Object, bool) {}); err != nil {
		t.Fatal(err)
	}
	entries, err := replicated.Open(replicated.Options{})
	if err != nil {
		t.Fatal(err)
	}
	p, a := &platform{node: node{Manager: o.manager(Options{Entries: entries})}}, settings
	a.Domains = nil
	change(&a)
	p.UseDatabase(db)
	p.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &a}}})
	p.run = task.Start(p.Run)
	t.Cleanup(func() {
		p.end(t)
		db.Close()
	})
	return p
}

func (p *platform) add(tenant string, names ...string) (list []store.Domain) {
	var objects []store.Object
	for _, name := range names {
		p.revision++
		o := store.Object{
			Kind: store.KindDomain, ID: name, Revision: p.revision, UpdatedMS: time.Now().UnixMilli(),
			Body: must.JSON(store.Domain{Tenant: tenant}),
		}
		d, _ := store.Parse[store.Domain](o)
		objects, list = append(objects, o), append(list, d)
	}
	p.UseObjects(objects, false)
	return list
}

func numbered(format string, count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf(format, i))
	}
	return names
}

func perMinute(count int) *conf.ACMELimit {
	return &conf.ACMELimit{Count: count, Per: conf.Duration(time.Duration(count) * time.Minute)}
}

// TestTheQueueIsFairAndRenewsFirst allows one order a minute. A certificate is due for renewal after ten.
func TestTheQueueIsFairAndRenewsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 15*time.Minute)
		p := startPlatform(t, o, func(a *conf.ACME) { a.Limits.Orders = perMinute(1) })
		p.add("big", numbered("big%02d.test", 12)...)
		time.Sleep(90 * time.Second)
		p.add("small", "small0.test", "small1.test")
		time.Sleep(10*time.Minute + 30*time.Second)
		var got []string
		for _, r := range o.requests() {
			got = append(got, strings.TrimSuffix(r.domain, ".test"))
		}
		want := "big00 big01 small0 big02 small1 big03 big04 big05 big06 big07 big00 big01"
		if strings.Join(got, " ") != want {
			t.Errorf("the orders are\n%s, want\n%s", strings.Join(got, " "), want)
		}
	})
}

// TestTheForecastComesTrue has names that wait for their registered domain, and others that pass them.
func TestTheForecastComesTrue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 90*day)
		p := startPlatform(t, o, func(a *conf.ACME) {
			a.Limits.Orders, a.Limits.Certificates = perMinute(3), &conf.ACMELimit{Count: 2, Per: conf.Duration(20 * time.Minute)}
		})
		domains := append(p.add("one", numbered("a%d.one.co.uk", 4)...), p.add("many", numbered("many%d.co.uk", 6)...)...)
		time.Sleep(20 * time.Second)
		expected, end := p.Reports(t.Context(), domains), time.Now().Add(time.Duration(p.Queue(0).Seconds)*time.Second)
		time.Sleep(time.Until(end) + 10*time.Second)
		queued := 0
		for _, r := range expected {
			cert := p.Certificate(r.Name)
			if cert == nil {
				t.Fatalf("%s has no certificate at the end of the queue", r.Name)
			}
			if r.Status == store.DomainQueued {
				if queued++; cert.Leaf.NotBefore.Sub(r.Expected).Abs() > 70*time.Second {
					t.Errorf("%s has come at %s, and was expected at %s", r.Name, cert.Leaf.NotBefore, r.Expected)
				}
			}
		}
		if last := slices.Max(o.since(end.Add(-20 * time.Minute))); queued != 7 || last < 19*time.Minute {
			t.Errorf("%d were queued, and the last came after %s; want 7, and 20 minutes", queued, last)
		}
	})
}

func TestAPauseOfTheCAStopsAllOrders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 90*day)
		o.until = time.Now().Add(20 * time.Minute)
		o.close(acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: "too many new orders (300) from this account"})
		p := startPlatform(t, o, func(*conf.ACME) {})
		p.add("a", "a.test")
		time.Sleep(time.Minute)
		o.close(nil)
		later := p.add("b", "b.test")
		time.Sleep(18 * time.Minute)
		if r := p.Reports(t.Context(), later)[0]; len(o.requests()) != 1 || !strings.Contains(r.Detail, "too many new orders") {
			t.Errorf("%d orders during the pause, and %+v", len(o.requests()), r)
		}
		if time.Sleep(2 * time.Minute); p.Certificate("a.test") == nil || p.Certificate("b.test") == nil {
			t.Error("no certificates after the pause")
		}
	})
}

// TestWhatALimitConcerns has messages as Let's Encrypt's server words them.
func TestWhatALimitConcerns(t *testing.T) {
	n := name{domain: "api.acme.com"}
	n.use(newSetup(&settings, false))
	for detail, want := range map[string]string{
		`too many new orders (300) from this account in the last 3h0m0s`:                      n.orders().of,
		`too many certificates (50) already issued for "acme.com" in the last 168h0m0s`:       n.certificates().of,
		`too many certificates (5) already issued for this exact set of identifiers`:          "",
		`too many failed authorizations (5) for "api.acme.com" in the last 1h0m0s`:            "",
		`Your account is temporarily prevented from requesting certificates for api.acme.com`: "",
	} {
		if got := rateLimitScope(&n, detail); got != want {
			t.Errorf("%s: %q, want %q", detail, got, want)
		}
	}
}

func TestOnlyADNSResponseGivesADomainUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 90*day)
		p := startPlatform(t, o, func(a *conf.ACME) { a.GiveUp = conf.Duration(10 * time.Minute) })
		d := p.add("acme", "api.acme.test")[0]
		for _, step := range []struct {
			verdict acmedns.Verdict
			minutes time.Duration
			want    string
		}{
			{acmedns.Unknown, 15, store.DomainWaiting},
			{acmedns.Right, 3, store.DomainActive},
			{acmedns.Unknown, 15, store.DomainActive},
			{acmedns.Flawed, 15, store.DomainActive},
			{acmedns.Elsewhere, 9, store.DomainActive},
			{acmedns.Elsewhere, 5, store.DomainGivenUp},
			{acmedns.Right, 3, store.DomainActive},
		} {
			o.change(func() { o.verdict = step.verdict })
			time.Sleep(step.minutes * time.Minute)
			_, alerts := p.Signals()
			if got := p.Status(d); got != step.want || len(alerts) > 0 != (got == store.DomainGivenUp) {
				t.Fatalf("%+v: the domain is %s, with the alerts %q", step, got, alerts)
			}
		}
		p.UseObjects([]store.Object{{Kind: store.KindDomain, ID: d.Name}}, false)
		if p.Certificate(d.Name) != nil {
			t.Error("a removed domain is served")
		}
		p.add("other", d.Name)
		if time.Sleep(time.Minute); p.Certificate(d.Name) == nil || len(o.requests()) != 1 {
			t.Errorf("%d orders, want the first certificate to serve the domain again", len(o.requests()))
		}
	})
}

func TestOnlySomeCertificatesAreInMemory(t *testing.T) {
	c := &copies{dir: t.TempDir()}
	text, err := certificateFor("any.test", 1, time.Now(), day)
	if err != nil {
		t.Fatal(err)
	}
	names := numbered("%d.test", maxCached+200)
	for _, name := range names {
		if err := os.WriteFile(c.file(name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	busy := c.get(names[0])
	for _, name := range names {
		if c.get(name) == nil || c.get(names[0]) != busy || c.size.Load() > maxCached {
			t.Fatalf("at %s: %d in memory; the one in use is kept: %v", name, c.size.Load(), c.get(names[0]) == busy)
		}
	}
}

func TestDomainsAreServedWhileDNSOrTheCAFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 30*time.Minute) // a renewal is due after 20 minutes
		p := startPlatform(t, o, func(*conf.ACME) {})
		active := p.add("acme", "api.acme.test")[0]
		time.Sleep(time.Minute)
		first := p.Certificate(active.Name)

		o.change(func() { o.verdict = acmedns.Unknown })
		added := p.add("globex", "api.globex.test")[0]
		time.Sleep(22 * time.Minute)
		renewed := p.Certificate(active.Name)
		if first == nil || renewed == nil || renewed.Leaf.Equal(first.Leaf) || p.Status(added) != store.DomainWaiting {
			t.Fatalf("without DNS, the active domain is not renewed, or the new one is %s", p.Status(added))
		}

		o.change(func() { o.verdict = acmedns.Right })
		o.close(errors.New("closed"))
		time.Sleep(20 * time.Minute)
		many := p.add("initech", numbered("%d.initech.test", 21)...)
		time.Sleep(2 * time.Minute)
		failures, _ := p.Signals()
		if served := p.Certificate(active.Name); served == nil || !served.Leaf.Equal(renewed.Leaf) || len(failures) != 20 {
			t.Errorf("without the CA, the certificate is gone, or %d domains have an alert, not 20", len(failures))
		}
		o.close(nil)
		time.Sleep(10 * time.Minute)
		if p.Certificate(active.Name).Leaf.Equal(renewed.Leaf) || p.Status(many[0]) != store.DomainActive {
			t.Errorf("the orders are not retried: the new domain is %s", p.Status(many[0]))
		}
	})
}
