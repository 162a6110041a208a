package view

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/cluster/query"
	"sluice/internal/shardmap"
	"sluice/internal/wait"
	"sluice/limiter"
	"sluice/node/admin/liveapi"
	"sluice/node/admin/usageapi"
	"sluice/proxy/quota"
	"sluice/telemetry/lastseen"
	"sluice/telemetry/series"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Tenancy lists all tenants with their usage in the cluster, when they were last seen, and their settings.
// It updates the list only while somebody requests it.
type Tenancy struct {
	d     *Deps
	topic *query.Topic[tenancyRequest, tenancyResponse]

	budgets        atomic.Pointer[[]BudgetUse] // nil: there are none
	budgetPart     int                         // of seen, which updateBudgetUse has read last
	longLimitsPart int                         // the same for LongLimits

	bySettings, byKeys, byClaims, byRequests wordIndex // see Known

	wanted wait.Signal // the list is requested

	mu        sync.Mutex
	latest    *usageapi.TenantUsages // guarded by mu; nil: not requested for a while
	latestOf  listedPolicies         // guarded by mu; the policies in latest
	built     chan struct{}          // guarded by mu; closed when the next list is ready
	lastAsked time.Time              // guarded by mu

	overrides map[string]tenantOverride // only for Run; the settings in latest
}

// listedPolicies identifies the policies of a moment.
type listedPolicies struct {
	revision int64
	tenants  shardmap.Map[*store.Object]
}

func (t *Tenancy) policies() listedPolicies {
	return listedPolicies{t.d.Store.Applied(), t.d.Gateway.TenantPolicies()}
}

// tenancyRequest is a request to another node.
type tenancyRequest struct {
	Uses    *int           `json:"uses,omitempty"` // asks for the tenants of the parts from this one on
	History *tenantRequest `json:"history,omitempty"`
	Counts  []limiter.Key  `json:"counts,omitempty"`
	Knows   string         `json:"knows,omitempty"`    // asks whether the node knows this tenant
	SentJWT []string       `json:"sent_jwt,omitempty"` // asks which of these tenants have sent a JWT within a day
}

type tenantRequest struct {
	Tenant string        `json:"tenant"`
	Window time.Duration `json:"window"`
	Whole  bool          `json:"whole,omitempty"` // all routes together
}

type tenancyResponse struct {
	// Uses has as many parts as fit a message.
	Uses    [][]localTenantUse       `json:"uses,omitempty"`
	History map[string][]series.Step `json:"history,omitempty"` // by route
	Counts  []limiter.Count          `json:"counts,omitempty"`  // of the keys in the request
	Knows   bool                     `json:"knows,omitempty"`
	SentJWT []string                 `json:"sent_jwt,omitempty"`
}

// localTenantUse is what one node knows about a tenant.
type localTenantUse struct {
	lastseen.Tenant
	Used int64 `json:"u,omitempty"` // in the window, on this node
}

// maxUsesBytes is the largest size of the tenants in a response, so that it fits a message.
const maxUsesBytes = 600 << 10

// NewTenancy returns the list of this node.
func NewTenancy(d *Deps) *Tenancy {
	t := &Tenancy{d: d, wanted: wait.NewSignal(), built: make(chan struct{})}
	t.topic = query.Add(d.Member, query.Options[tenancyRequest, tenancyResponse]{Name: "tenancy", Local: t.local})
	return t
}

func (t *Tenancy) local(ctx context.Context, q *tenancyRequest) *tenancyResponse {
	a := new(tenancyResponse)
	if q.Uses != nil {
		quotaOf, size := t.d.Gateway.TenantQuotas(), 0
		for i := max(0, *q.Uses); i < lastseen.Parts && size < maxUsesBytes; i++ {
			part := t.localUses(ctx, i, quotaOf)
			for j := range part {
				size += 60 + len(part[j].Name) + len(part[j].Tier)
			}
			a.Uses = append(a.Uses, part)
		}
	}
	a.Counts, _ = t.d.Limits.Counts(ctx, q.Counts) // none while the limiter stops
	a.Knows = q.Knows != "" && t.KnownHere(q.Knows)
	for _, id := range q.SentJWT {
		if t.d.LastSeen.SentJWT(id, time.Now().Add(-24*time.Hour)) {
			a.SentJWT = append(a.SentJWT, id)
		}
	}
	if q.History != nil {
		a.History = t.localHistory(q.History)
	}
	return a
}

// tenantQuotas returns the quota of a tenant whose credentials name this tier.
type tenantQuotas = func(tenant, tier string) (quota.Bucket, bool)

func (t *Tenancy) localUses(ctx context.Context, part int, quotaOf tenantQuotas) []localTenantUse {
	tenants := t.d.LastSeen.Part(part, time.Now())
	list, buckets := make([]localTenantUse, len(tenants)), make([]limiter.RuleKey, 0, len(tenants))
	for i, one := range tenants {
		list[i].Tenant = one
		if s, ok := quotaOf(one.Name, one.Tier); ok {
			buckets = append(buckets, s.RuleKey)
		}
	}
	uses, err := t.d.Limits.Uses(ctx, buckets)
	if err != nil || len(uses) != len(list) { // the limiter is stopping, or there is no configuration yet
		return list
	}
	for i, n := range uses {
		list[i].Used = n
	}
	return list
}

// Intervals of the list of all tenants.
const (
	tenantListInterval = 5 * time.Second  // how often it is updated while it is requested
	tenantListIdle     = 30 * time.Second // how long after the last request the updates stop
	tenantListTimeout  = time.Second      // how long a request waits for a list with the latest settings
	// tenantListPace bounds the share of a core that a long list takes: each tenant keeps its numbers for so long.
	tenantListPace = 300 * time.Microsecond
)

// Uses implements [usageapi.Group]. It waits only for the first list and, for a short time, when settings
// have changed since the latest list. So operators see the changes that they have made.
func (t *Tenancy) Uses(ctx context.Context) (*usageapi.TenantUsages, error) {
	timeout := time.After(tenantListTimeout)
	for began, waiting := time.Now(), true; ; {
		policies := t.policies()
		t.mu.Lock()
		t.lastAsked = time.Now()
		latest := t.latest
		made := t.built
		of := t.latestOf
		t.mu.Unlock()
		if latest != nil {
			same := of.tenants == policies.tenants && (of.revision == policies.revision || isLong(latest))
			if same || !waiting || latest.At.After(began) {
				return latest, nil
			}
		}
		t.wanted.Send()
		select {
		case <-made:
		case <-timeout:
			waiting = false
		case <-ctx.Done():
			return nil, errors.New("the tenants could not be counted in time")
		}
	}
}

// Run updates the list until ctx ends.
func (t *Tenancy) Run(ctx context.Context) error {
	tick := time.Tick(tenantListInterval)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.wanted:
		case <-tick:
			t.mu.Lock()
			idle := time.Since(t.lastAsked) > tenantListIdle
			if idle {
				t.latest, t.latestOf = nil, listedPolicies{}
			}
			early := t.latest != nil && isLong(t.latest) && time.Since(t.latest.At) < lifeOf(t.latest)
			t.mu.Unlock()
			if idle {
				t.overrides = nil
			}
			if idle || early {
				continue
			}
		}
		policies := t.policies()
		t.readOverrides(policies.tenants)
		fresh := t.build(ctx)
		t.mu.Lock()
		t.latest, t.latestOf = fresh, policies
		close(t.built)
		t.built = make(chan struct{})
		t.mu.Unlock()
	}
}

// isLong reports whether a list is too long to be made at each tick, or for each change of any policy.
func isLong(list *usageapi.TenantUsages) bool { return lifeOf(list) > tenantListInterval }

func lifeOf(list *usageapi.TenantUsages) time.Duration {
	return time.Duration(len(list.Tenants)) * tenantListPace
}

// build makes the list from the reports of all nodes and the settings.
func (t *Tenancy) build(ctx context.Context) *usageapi.TenantUsages {
	began := time.Now()
	all := map[string]*localTenantUse{}
	var nodes, missing []string
	for from := 0; from < lastseen.Parts && ctx.Err() == nil; {
		responses, silent := t.topic.Ask(ctx, &tenancyRequest{Uses: &from})
		missing = append(missing, silent...)
		parts := lastseen.Parts
		for name, a := range responses {
			if len(a.Uses) == 0 { // the node has another version
				missing = append(missing, name)
			} else {
				nodes, parts = append(nodes, name), min(parts, len(a.Uses))
			}
		}
		for _, a := range responses {
			for _, part := range a.Uses[:min(parts, len(a.Uses))] {
				for i := range part {
					merge(all, &part[i])
				}
			}
		}
		from += parts
	}
	nodes = slices.DeleteFunc(nodes, func(name string) bool { return slices.Contains(missing, name) })
	u := &usageapi.TenantUsages{At: began, Nodes: distinct(nodes), Missing: missing}
	t.fill(ctx, u, all)
	return u
}

// merge adds another node's data about a tenant. The tier is that of the latest request.
func merge(all map[string]*localTenantUse, one *localTenantUse) {
	known := all[one.Name]
	if known == nil {
		all[one.Name] = one
		return
	}
	known.Used += one.Used
	known.Limited += one.Limited
	if one.Tier != "" && (known.Tier == "" || one.LastSec > known.LastSec) {
		known.Tier = one.Tier
	}
	known.LastSec = max(known.LastSec, one.LastSec)
}

// tenantOverride has a tenant's settings that the list shows.
type tenantOverride struct {
	revision        int64
	name, suspended string
	raised          time.Time
}

// readOverrides makes t.overrides have the settings in objects. It parses only those that have changed.
func (t *Tenancy) readOverrides(objects shardmap.Map[*store.Object]) {
	next := make(map[string]tenantOverride, objects.Len())
	for id, o := range objects.All() {
		if d, known := t.overrides[id]; known && d.revision == o.Revision {
			next[id] = d
		} else if one, configured := settingsOf(&objects, id); configured {
			d = tenantOverride{revision: o.Revision, name: one.Name, suspended: one.Suspended}
			if one.Raise != nil {
				d.raised = one.Raise.Until
			}
			next[id] = d
		}
	}
	t.overrides = next
}

// fill lists the tenants that have settings, claims or a report in all.
func (t *Tenancy) fill(ctx context.Context, u *usageapi.TenantUsages, all map[string]*localTenantUse) {
	ids := slices.AppendSeq(slices.Collect(maps.Keys(all)), maps.Keys(t.overrides))
	for id := range t.d.Gateway.TenantClaims().All() {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	quotaOf, now := t.d.Gateway.TenantQuotas(), time.Now()
	u.Tenants = make([]usageapi.TenantUsage, 0, len(ids))
	counted := make([]int, 0, len(ids)) // indices of the tenants in buckets
	buckets := make([]limiter.RuleKey, 0, len(ids))
	corrected := map[string]int64{}
	for _, id := range ids {
		here := all[id]
		d, configured := t.overrides[id]
		one := usageapi.TenantUsage{Tenant: id, Name: d.name, Configured: configured, Suspended: d.suspended}
		if d.raised.After(now) {
			one.RaisedUntil = d.raised
		}
		if here != nil {
			one.Used = here.Used
			one.Refused = here.Limited
			one.TokenTier = here.Tier
			one.LastSeen = time.Unix(here.LastSec, 0).UTC()
		}
		facts := t.Facts(id, one.TokenTier)
		one.Name = cmp.Or(one.Name, facts.TokenName)
		one.TokenTier = cmp.Or(facts.TokenTier, one.TokenTier)
		one.TierSource = facts.TierSource
		if s, ok := quotaOf(id, one.TokenTier); ok {
			one.Tier = s.Tier
			one.Limit = s.Size
			one.Overridden = s.Source == plan.FromTenant || s.Raise != nil
			if s.Corrected != 0 {
				corrected[id] = s.Corrected
			}
			one.Per = s.Per.String()
			if here == nil || t.d.Limits.Shared() {
				counted = append(counted, len(u.Tenants))
				buckets = append(buckets, s.RuleKey)
			}
		}
		u.Tenants = append(u.Tenants, one)
	}
	// The nodes have counted only their own requests since they started.
	used, missing, err := t.used(ctx, buckets)
	if err != nil {
		missing = []string{"the authority of the quotas"}
	}
	for i, n := range used {
		one := &u.Tenants[counted[i]]
		one.Used = max(one.Used, n)
	}
	u.Missing = distinct(append(u.Missing, missing...))
	for i := range u.Tenants {
		if one := &u.Tenants[i]; one.Limit > 0 {
			one.Used = max(0, one.Used+corrected[one.Tenant])
			one.UsedRatio = float64(one.Used) / float64(one.Limit)
		}
	}
}

// localHistory returns a tenant's traffic on this node.
func (t *Tenancy) localHistory(q *tenantRequest) map[string][]series.Step {
	now, out := time.Now().Truncate(time.Second), map[string][]series.Step{}
	if q.Whole {
		out[""] = t.d.Traffic.Store.History(series.Key{Kind: series.Tenant, Name: q.Tenant}, now, q.Window)
		return out
	}
	for _, name := range t.d.Traffic.Store.Keys(series.TenantRoute) {
		if tenant, route := series.Parts(name); tenant == q.Tenant {
			key := series.Key{Kind: series.TenantRoute, Name: name}
			if steps := t.d.Traffic.Store.History(key, now, q.Window); steps != nil {
				out[route] = steps
			}
		}
	}
	return out
}

// History implements [liveapi.Group.TenantHistory].
func (t *Tenancy) History(ctx context.Context, tenant string, d time.Duration, byNode bool) liveapi.TenantHistory {
	q := &tenantRequest{Tenant: tenant, Window: d, Whole: byNode}
	responses, missing := t.topic.Ask(ctx, &tenancyRequest{History: q})
	h := liveapi.TenantHistory{Series: map[string]liveapi.History{}, Missing: missing}
	parts := map[string][][]series.Step{}
	for node, a := range responses {
		for name, steps := range a.History {
			if len(steps) > 0 {
				name = cmp.Or(name, node)
				parts[name] = append(parts[name], steps)
			}
		}
	}
	h.Nodes = slices.Sorted(maps.Keys(responses))
	for name, histories := range parts {
		starts, points, err := series.MergeHistories(histories...)
		if err == nil { // otherwise a node has another version: show the data of the others
			h.Series[name] = liveapi.History{Starts: starts, Points: points}
		}
	}
	return h
}
