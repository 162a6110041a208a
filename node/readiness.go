package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"sluice/internal/wait"
	"sluice/node/view"
	"sluice/telemetry"
)

// basis returns what this node tells the others about its policies and keys.
func (a *app) basis() view.Basis {
	ready, _ := a.health.Ready()
	_, withKeys := a.keys.Count()
	return view.Basis{
		Database: a.policies.Store.Identity(), Ready: ready, Policies: a.policies.InForce(), Keys: withKeys > 0,
	}
}

// isUnreadyFor reports whether the condition of readiness with this name does not hold.
func (a *app) isUnreadyFor(name string) bool {
	_, reasons := a.health.Ready()
	return slices.ContainsFunc(reasons, func(r telemetry.Reason) bool { return r.Name == name })
}

// halfAreReady reports whether at least half of the cluster's nodes are ready and have something that this one lacks.
// Only ready nodes count, so nodes never wait for each other.
func (a *app) halfAreReady(ctx context.Context, has func(view.Basis) bool) bool {
	if !a.gossip.Configured() {
		return false
	}
	others := a.traffic.OtherBases(ctx)
	nodes := a.startConfig.Cluster.Nodes
	if nodes == 0 {
		nodes = len(others) + 1
	}
	ready := 0
	for _, b := range others {
		if b.Ready && has(b) {
			ready++
		}
	}
	return 2*ready >= nodes
}

var (
	errNoKeys     = errors.New("it has the keys of no issuer, and other nodes are ready with them")
	errNoPolicies = errors.New("it has no policies, and other nodes are ready with them")
)

// yieldWithoutKeys keeps a process that has started without the keys of any issuer unready, whenever half of the nodes
// can take its traffic. The caller ends the condition "keys" at last. It runs after the start, so that neither a service
// manager nor an upgrade waits for it.
func (a *app) yieldWithoutKeys(ctx context.Context) {
	until := time.Now()
	explain := sync.OnceFunc(func() { a.log.Error("this node stays unready: " + errNoKeys.Error()) })
	for range wait.Poll(ctx, memberPoll) {
		inUse, withKeys := a.keys.Count()
		joining := a.isUnreadyFor("limits") // until that ends, members may still appear
		switch {
		case inUse == 0, withKeys > 0, !a.gossip.Configured():
			return
		case a.halfAreReady(ctx, func(b view.Basis) bool { return b.Keys }):
			explain()
			a.health.Set("keys", errNoKeys)
			until = time.Now().Add(memberWait)
		case !joining && time.Now().After(until):
			a.health.Set("keys", nil)
		}
	}
}
