package view

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/cluster"
	"sluice/conf"
	"sluice/limiter"
	"sluice/node/admin/clusterapi"
	"sluice/node/admin/usageapi"
	"sluice/node/member"
	"sluice/proxy/quota"
	"sluice/telemetry"
)

// quotaQueryTimeout bounds a request to another node. A quota may need three, one after the other: to its owner,
// to its replica, and to all members.
const (
	quotaQueryTimeout = time.Second
	quotaTimeout      = 4 * quotaQueryTimeout
)

// Quota implements clusterapi.Cluster.
func (v *Cluster) Quota(ctx context.Context, tenant, tier, route string) (clusterapi.QuotaStatus, error) {
	q, err := v.d.Gateway.Bucket(tenant, tier, route)
	if err != nil {
		return clusterapi.QuotaStatus{}, err
	}
	s := clusterapi.QuotaStatus{Tenant: tenant, Name: q.Name, Nodes: []clusterapi.Allocation{}}
	if !v.d.Limits.Shared() {
		u := v.d.Limits.Usage(q.Rule, q.Key)
		s.Authority = "local"
		s.Known = u.Known
		s.Limit = u.Limit
		s.Used = u.Used
		s.Free = u.Remaining
		return s, nil
	}
	ctx, cancel := context.WithTimeout(ctx, quotaTimeout)
	defer cancel()
	h, err := v.readAllocations(ctx, q.Key)
	if err != nil {
		return s, err
	}
	s.Authority = h.Authority
	s.Known = h.Known
	s.Limit = h.Limit
	s.Used = h.Used
	s.Leased = h.Held
	s.Owner, s.Replica = v.nameOf(h.Owner), v.nameOf(h.Replica)
	s.Home, s.Standby = s.Owner, s.Replica
	s.Free = max(0, h.Limit-h.Used-h.Held)
	for _, n := range h.Nodes {
		s.Nodes = append(s.Nodes, clusterapi.Allocation{
			Node: v.nameOf(n.Incarnation), Incarnation: fmt.Sprintf("%08x", uint32(n.Incarnation)),
			Leased: n.Held, Used: n.Used, Reclaimed: n.Reclaimed,
		})
	}
	slices.SortStableFunc(s.Nodes, func(a, b clusterapi.Allocation) int { return int(b.Leased - a.Leased) })
	return s, nil
}

// readAllocations reads the allocation table of a key from the authority.
func (v *Cluster) readAllocations(ctx context.Context, k limiter.Key) (limiter.Allocations, error) {
	h, err := v.d.Limits.Allocations(ctx, k)
	if err != nil {
		return h, fmt.Errorf("the count of this quota cannot be read: %w", err)
	}
	here := func(owner uint64) bool { return cluster.NodeID(owner).Stable() == v.ID().Stable() }
	if h.Known || h.Owner == 0 || here(h.Owner) {
		return h, nil
	}
	there, err := v.allocationsAt(ctx, h.Owner, k)
	switch {
	case err == nil:
	case here(h.Replica):
		return h, nil
	case h.Replica != 0:
		there, err = v.allocationsAt(ctx, h.Replica, k)
	}
	if err != nil {
		return h, fmt.Errorf("the count of this quota is on %s, which does not respond: %w", v.nameOf(h.Owner), err)
	}
	return there, nil
}

// maxUsageQueries is how many allocation tables are requested at the same time.
const maxUsageQueries = 8

// Usage implements [usageapi.Group.Limits].
func (v *Cluster) Usage(ctx context.Context, tenant, tier string) []usageapi.Usage {
	ctx, cancel := context.WithTimeout(ctx, quotaTimeout)
	defer cancel()
	quotas := v.d.Gateway.Buckets(tenant, tier)
	list := make([]usageapi.Usage, len(quotas))
	var asking errgroup.Group
	asking.SetLimit(maxUsageQueries)
	for i, q := range quotas {
		asking.Go(func() error { list[i] = v.usage(ctx, q); return nil })
	}
	_ = asking.Wait() // none fails
	return list
}

// usage returns the state of a bucket as its plan has it.
func (v *Cluster) usage(ctx context.Context, q quota.Bucket) usageapi.Usage {
	u := v.counted(ctx, q)
	u.Plan = q.Limit
	u.Limit = q.Size
	u.Counted = u.Used
	u.Used = q.Used(u.Counted)
	u.Remaining = max(0, u.Limit-u.Used)
	u.Corrected, u.BillingDay = q.Corrected, q.BillingDay
	u.Routes = q.Routes
	u.Reserve, u.Of = q.Reserve, q.Of
	u.Period, u.CountsUntil = q.Per, q.Rule.CountsUntil(time.Now())
	if q.Credit != nil {
		u.Credit, u.Expires = q.Credit.ID, q.Credit.Until
		u.Reset, u.Corrected = time.Time{}, 0
	}
	return u
}

// counted returns the state of a bucket as the limiter has it.
func (v *Cluster) counted(ctx context.Context, q quota.Bucket) usageapi.Usage {
	here := v.d.Limits.Usage(q.Rule, q.Key)
	u := usageapi.Usage{
		Policy: q.Name, Tier: q.Tier, Scope: usageapi.ScopeNode,
		Limit: here.Limit, Used: here.Used, Remaining: here.Remaining,
		Window: conf.Duration(q.Rule.Window()), Nodes: []usageapi.NodeUsage{},
		Concurrent: q.Present.Concurrent, InFlight: q.InFlight, Unit: q.Unit.Name, Decimals: q.Unit.Decimals,
	}
	if q.Per.Calendar() {
		u.Per = q.Per.String()
	}
	reset := func(after time.Duration) {
		if after > 0 {
			u.Reset = time.Now().Add(after).UTC().Round(time.Millisecond)
		}
	}
	reset(here.ResetAfter)
	if !v.d.Limits.Shared() {
		return u
	}
	h, err := v.readAllocations(ctx, q.Key)
	if err != nil {
		v.d.Log.Warn("a tenant's usage is known only for this node", telemetry.KeyError, err.Error())
		return u
	}
	u.Scope = usageapi.ScopeCluster
	soonest, silent := v.addUnreported(ctx, q.Key, &h)
	soonest = q.Rule.ResetAfter(limiter.Now(), soonest)
	u.Silent = silent
	soonerElsewhere := soonest > 0 && soonest < here.ResetAfter
	if here.ResetAfter == 0 || soonerElsewhere {
		reset(soonest)
	}
	u.Used, u.Remaining = h.Used, max(0, u.Limit-h.Used)
	for _, n := range h.Nodes {
		if n.Reclaimed && n.Used == 0 {
			continue
		}
		u.Nodes = append(u.Nodes, usageapi.NodeUsage{Node: v.nameOf(n.Incarnation), Used: n.Used, Held: n.Held})
	}
	u.Nodes = byNode(u.Nodes)
	return u
}

// byNode sorts the entries of an allocation table by node, and adds up those of a node that has been restarted.
func byNode(entries []usageapi.NodeUsage) []usageapi.NodeUsage {
	slices.SortStableFunc(entries, func(a, b usageapi.NodeUsage) int { return strings.Compare(a.Node, b.Node) })
	sums := entries[:0]
	for _, e := range entries {
		if last := len(sums) - 1; last >= 0 && sums[last].Node == e.Node {
			sums[last].Used += e.Used
			sums[last].Held += e.Held
		} else {
			sums = append(sums, e)
		}
	}
	return sums
}

// addUnreported adds to a key's allocation table what nodes have used and not reported yet. It returns when
// the oldest use leaves the window, and the names of the nodes that do not respond.
func (v *Cluster) addUnreported(
	ctx context.Context, k limiter.Key, h *limiter.Allocations,
) (reset time.Duration, silent []string) {
	silent = recentlyDead(v.Membership)
	var mu sync.Mutex // guards h, reset and silent
	add := func(node string, own limiter.NodeUsage, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			silent = append(silent, node)
			return
		}
		h.AddUnreported(own)
		if own.Reset > 0 && (reset == 0 || own.Reset < reset) {
			reset = own.Reset
		}
	}
	own, err := v.d.Limits.OwnUsage(ctx, k)
	add(v.d.Config.Node.Name, own, err)
	var asking sync.WaitGroup
	for _, m := range v.topic.Others() {
		if member.SharesLimits(m.Meta) {
			asking.Go(func() {
				var own limiter.NodeUsage
				err := v.askAbout(ctx, m, askOwnUsage, k, &own)
				add(m.Name, own, err)
			})
		}
	}
	asking.Wait()
	slices.Sort(silent)
	return reset, silent
}
