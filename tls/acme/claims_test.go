package acme

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/task"
	"sluice/tenant/store"
	"sluice/tls/acmedns"
)

// claimsPlatform is a platform that follows its database, with TXT records.
type claimsPlatform struct {
	*platform
	t       *testing.T
	records sync.Map // of acmedns.Record
}

func startClaimsPlatform(t *testing.T, o *fakeCA) *claimsPlatform {
	p := &claimsPlatform{t: t}
	p.platform = startPlatform(t, o, func(a *conf.ACME) { a.GiveUp = conf.Duration(10 * time.Minute) })
	synctest.Wait()
	p.lookUpProof = func(_ context.Context, r acmedns.Record) (bool, error) {
		_, has := p.records.Load(r)
		return has, nil
	}
	following := task.Start(func(ctx context.Context) error { return p.db.Follow(ctx, p.UseObjects) })
	t.Cleanup(func() { following.Stop(context.Background()) })
	return p
}

func (p *claimsPlatform) put(operator, kind, id string, body any) {
	by := store.Entry{Time: time.Now(), Operator: operator}
	must.Get(p.db.Put(p.t.Context(), by, store.AnyRevision, kind, id, must.JSON(body)))
}

func (p *claimsPlatform) claim(name, tenant string, lasts time.Duration) store.DomainClaim {
	c := store.NewDomainClaim(name, tenant, time.Now())
	c.Expires = time.Now().Add(lasts)
	p.put("ann of "+tenant, store.KindDomainClaim, c.ID(), c)
	return c
}

func (p *claimsPlatform) publish(c store.DomainClaim) {
	p.records.Store(acmedns.Proof(c.Name, c.Token), true)
}

// claimOf returns the claim that the database has.
func (p *claimsPlatform) claimOf(name, tenant string) (store.DomainClaim, bool) {
	o, err := p.db.Get(p.t.Context(), store.KindDomainClaim, store.DomainClaimID(name, tenant))
	if errors.Is(err, store.ErrAbsent) {
		return store.DomainClaim{}, false
	}
	return must.Get(store.Parse[store.DomainClaim](o)), true
}

// wantOwner waits, and checks whose visitors a name has.
func (p *claimsPlatform) wantOwner(after time.Duration, name, want string) {
	p.t.Helper()
	time.Sleep(after)
	got := ""
	if d, ok := p.Domains.Find(name); ok {
		got = d.Visitor.Tenant
	}
	if hasCertificate := p.Certificate(name) != nil; got != want || hasCertificate != (want != "") {
		p.t.Fatalf("%s belongs to %q, want %q; it has a certificate: %t", name, got, want, hasCertificate)
	}
}

// Invariant 6.
func TestOnlyItsOwnProofGivesATenantADomain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "api.acme.test"
		o := newFakeCA(t, 90*day)
		p := startClaimsPlatform(t, o)
		strangers, own := p.claim(name, "stranger", 10*time.Minute), p.claim(name, "acme", day)
		p.wantOwner(time.Minute, name, "") // although it leads to the gateway
		p.publish(own)
		p.wantOwner(time.Minute, name, "acme")
		p.publish(strangers)
		p.wantOwner(10*time.Minute, name, "acme")
		if _, remains := p.claimOf(name, "stranger"); remains {
			t.Error("a claim outlives its end")
		}

		// The domain is sold, and its next owner points it at the gateway. The old record is still there.
		o.change(func() { o.verdict = acmedns.Elsewhere })
		time.Sleep(15 * time.Minute)
		o.change(func() { o.verdict = acmedns.Right })
		p.wantOwner(5*time.Minute, name, "")
		p.publish(p.claim(name, "buyer", day))
		p.wantOwner(time.Minute, name, "buyer")
	})
}

func TestADomainOfAnEarlierSelfServiceNeedsAProofUnlessItIsActive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const active, waiting = "active.acme.test", "waiting.acme.test"
		o := newFakeCA(t, 90*day)
		p := startClaimsPlatform(t, o)
		p.put("olga", store.KindDomain, active, store.Domain{Tenant: "acme"})
		p.wantOwner(time.Minute, active, "acme")
		for _, name := range []string{active, waiting} {
			p.put("ann of acme", store.KindDomain, name, store.Domain{Tenant: "acme"})
		}
		p.wantOwner(time.Minute, active, "acme")
		p.wantOwner(0, waiting, "")
		c, isClaim := p.claimOf(waiting, "acme")
		if !isClaim || len(o.requests()) != 1 {
			t.Fatalf("the waiting domain is a claim: %t; there were %d orders", isClaim, len(o.requests()))
		}
		p.publish(c)
		p.wantOwner(time.Minute, waiting, "acme")
	})
}
