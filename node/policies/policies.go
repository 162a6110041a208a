// Package policies has what operators change at run time. The database keeps it, and the gateway applies it.
package policies

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/clock"
	"sluice/internal/fields"
	"sluice/internal/step"
	"sluice/internal/wait"
	"sluice/node/admin/api"
	"sluice/node/admin/tenantapi"
	"sluice/proxy"
	"sluice/proxy/quota"
	"sluice/telemetry"
	"sluice/tenant/store"
	"sluice/waf/event"
)

// Policies are the settings of tenants, tiers and keys that operators change at run time. The store keeps
// them, the gateway applies them, and the admin API changes them.
type Policies struct {
	Store *store.Store // without a database, its calls fail with [store.ErrNoDatabase]
	o     Options

	mirror mirror

	rejected map[string]error // the objects that a bug keeps from being applied, by kind and id; only Run uses it
	hasCopy  bool             // the node has a copy of lost policies; only Run uses it

	inForce atomic.Bool // see InForce

	begun      chan struct{} // see Begin
	loaded     chan struct{} // see Loaded
	markLoaded func()        // closes loaded, once
}

// storeKind is the kind of the replicated entry that announces changes in the store. It reaches other nodes faster than
// the database.
const storeKind = "store"

// SnapshotFile returns the file in which a node keeps its last known policies.
func SnapshotFile(doc *conf.Document) string { return filepath.Join(doc.Node.DataDir, "policies.json") }

// storeURL returns the URL of doc's database. A node without a cluster has its own database by default. The
// nodes of a cluster must share one, so they have no default.
func storeURL(doc *conf.Document) string {
	switch {
	case doc.Store != nil:
		return doc.Store.URL.Reveal()
	case doc.Cluster == nil:
		return "sqlite://" + ownDatabase(doc)
	}
	return ""
}

// Options connect policies with the other components.
type Options struct {
	Config      func() *conf.Document // the configuration in force
	Pools       *store.Pools          // the connections of this process
	Clock       clock.Clock
	Gateway     *proxy.Gateway
	Replicated  *replicated.Store
	Bypasses    api.Temporary[tenantapi.Bypass]
	Health      *telemetry.Health
	Metrics     *telemetry.Metrics
	Log         *slog.Logger
	SecurityLog *event.Log
	// OthersDiffer is [store.Options.OthersDiffer].
	OthersDiffer func(context.Context) bool
	// Follow is called with the objects that have changed, or with all, for those that the gateway does not apply.
	Follow func(objects []store.Object, all bool)
}

// New opens the database of doc, if there is one.
func New(doc *conf.Document, o Options) (*Policies, error) {
	p := &Policies{o: o, rejected: map[string]error{}, begun: make(chan struct{}), loaded: make(chan struct{})}
	p.markLoaded = sync.OnceFunc(func() { close(p.loaded) })
	o.Bypasses.Watch(p.useBypasses)
	var err error
	p.Store, err = store.Open(store.Options{
		URL: storeURL(doc), File: SnapshotFile(doc), LostFile: lostFile(doc), Log: o.Log, Changed: p.announce,
		Pools: o.Pools, Lost: p.reportLost, LostPolicies: p.reportLostPolicies, Unavailable: p.markLoaded,
		State: func(err error) { o.Health.Degrade("store", err) }, Took: o.Metrics.Timing("sluice_store_seconds"),
		OthersDiffer: o.OthersDiffer,
	})
	if err != nil || !p.Store.Configured() {
		p.markLoaded()
		return p, err
	}
	o.Gateway.AwaitPolicies()
	o.Health.Degrade("store", errors.New("the database has not responded yet"))
	o.Health.Set("policies", errors.New("the policies could not be read yet, from the database or from the disk"))
	o.Replicated.Watch(storeKind, func([]replicated.Change) { p.Store.Wake() })
	p.mirror = mirror{store: p.Store, replicated: o.Replicated, log: o.Log}
	return p, nil
}

// Run applies changes of the policies to the gateway until ctx ends.
func (p *Policies) Run(ctx context.Context) error {
	if !p.Store.Configured() {
		return nil
	}
	defer p.Store.Close()
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { saveEvery(ctx, keyUseInterval, p.saveKeyUses) })
	background.Go(func() { saveEvery(ctx, claimsInterval, p.saveClaims) })
	background.Go(func() { p.prune(ctx) })
	background.Go(func() { p.mirror.Run(ctx) })
	return p.Store.Follow(ctx, func(objects []store.Object, all bool) {
		if wait.For(ctx, p.begun) != nil {
			return
		}
		p.apply(objects, all)
		p.o.Health.Degrade("rejected policies", telemetry.Troubles(slices.Collect(maps.Values(p.rejected))...))
		p.mirror.merge(objects, all)
		p.inForce.Store(true)
		p.o.Health.Set("policies", nil)
		p.markLoaded()
	})
}

// Begin says that the gateway has its first configuration. Objects wait for that, because one that is compiled together
// with the configuration would take the start with it if it met a bug.
func (p *Policies) Begin() { close(p.begun) }

// apply applies objects. If a bug stops that, it applies each half by itself, and so all but the objects that meet the
// bug. Their previous versions stay.
func (p *Policies) apply(objects []store.Object, all bool) {
	err := step.Do("policies", func() {
		p.loadClaims(objects, all)
		p.o.Gateway.UsePolicies(objects, all)
		p.o.Follow(objects, all)
	})
	switch {
	case err == nil && all:
		clear(p.rejected)
	case err == nil:
		for _, o := range objects {
			delete(p.rejected, o.Kind+" "+o.ID)
		}
	case all, len(objects) > 1:
		p.apply(objects[:len(objects)/2], false)
		p.apply(objects[len(objects)/2:], false)
	case len(objects) == 1:
		name := objects[0].Kind + " " + objects[0].ID
		p.rejected[name] = fmt.Errorf("the last change of the %s is not in force: %w", name, err)
	}
}

// pruneInterval is how often expired data is deleted from the database.
const pruneInterval = time.Hour

// prune deletes expired data until ctx ends. While a deletion waits for its second look, the node is degraded.
func (p *Policies) prune(ctx context.Context) {
	for ctx.Err() == nil && !p.Store.Retired() { // a replaced process does not learn of a longer retention
		next := pruneInterval
		err := p.pruneOnce(ctx)
		_, held := errors.AsType[*store.HeldError](err)
		switch {
		case held:
			next = time.Minute // so that the alert ends soon after its cause
			fallthrough
		case err == nil:
			p.o.Health.Degrade("retention of the audit log", err)
		default:
			p.o.Log.Debug("old audit entries cannot be deleted at the moment", telemetry.KeyError, err)
		}
		_ = wait.Sleep(ctx, next) // the loop checks ctx
	}
}

func (p *Policies) pruneOnce(ctx context.Context) error {
	now := p.o.Clock.At(time.Now()).Earliest
	if err := p.expireClaims(ctx, now); err != nil {
		return err
	}
	auditFrom, err := p.Store.MayDelete(ctx, store.AuditLog, now.Add(-p.o.Config().Admin.Audit.Keep.Std()), now)
	if err != nil {
		return err
	}
	rows, err := p.Store.Prune(ctx, now, auditFrom)
	if rows > 0 {
		p.o.Log.Info("old audit entries deleted", "rows", rows)
	}
	return err
}

// keyUseInterval is how often the times at which keys were last used are saved.
const keyUseInterval = 30 * time.Second

func (p *Policies) saveKeyUses(ctx context.Context) {
	p.o.Gateway.Keys().SaveUses(func(used map[string]time.Time) error { return p.Store.Touch(ctx, used) })
}

// saveEvery calls save after each period, and once more when ctx has ended.
func saveEvery(ctx context.Context, period time.Duration, save func(context.Context)) {
	for range wait.Ticks(ctx, period) {
		save(ctx)
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	save(last)
}

// Loaded returns a channel that is closed when the policies are in force, however long that takes. It is also closed
// when the database is down and no policies are on the disk, because a node must join its cluster then, too.
func (p *Policies) Loaded() <-chan struct{} { return p.loaded }

// InForce reports whether the gateway has the policies, from the database or from the disk.
func (p *Policies) InForce() bool { return p.inForce.Load() }

// Collect emits metrics of the policies and the database.
func (p *Policies) Collect(emit telemetry.Emit) {
	tenants, tiers, keys := p.o.Gateway.CountPolicies()
	emit("sluice_policies", float64(tenants), "tenant")
	emit("sluice_policies", float64(tiers), "tier")
	emit("sluice_policies", float64(keys), "key")
	lists, rules := p.o.Gateway.CountSecurityPolicies()
	emit("sluice_policies", float64(lists), "address_list")
	emit("sluice_policies", float64(rules), "security_rule")
	emit("sluice_emergency_active", float64(len(p.o.Bypasses.List())), "bypass")
	if !p.Store.Configured() {
		return
	}
	emit("sluice_store_up", float64(fields.Flag(p.Store.Up())), p.Store.Dialect())
	emit("sluice_store_errors_total", float64(p.Store.Errors()), p.Store.Dialect())
}

// announce announces a change to the other nodes and logs it.
func (p *Policies) announce(by store.Entry, objects []store.Object) {
	now := time.Now()
	text := []byte(now.UTC().Format(time.RFC3339Nano))
	if err := p.o.Replicated.Set(storeKind, "changed", text, now.Add(time.Minute)); err != nil {
		// The other nodes still see it in the database.
		p.o.Log.Debug("a change was not announced by gossip", telemetry.KeyError, err)
	}
	for _, o := range objects {
		by.Kind, by.ID = o.Kind, o.ID
		by.After = o.Body
		p.logCall(&by)
	}
}

// useBypasses applies the bypasses that operators have started on any node to the gateway.
func (p *Policies) useBypasses(all []tenantapi.Bypass) {
	var list []quota.Bypass
	for _, b := range all {
		list = append(list, quota.Bypass{Tenant: b.Tenant, Route: b.Route, Until: b.Until})
	}
	p.o.Gateway.UseBypasses(list)
	if len(list) > 0 {
		p.o.Log.Warn("limits are bypassed", "bypasses", len(list))
	} else {
		p.o.Log.Info("no limit is bypassed any more")
	}
}
