package kube

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/kube/apiserver"
	"sluice/kube/object"
)

// Each kind has a watch of its own, and any of them may be late, broken or silently stuck. So a route can arrive before
// the policy that was applied for it, and the deletion of a policy before that of its route. Changes therefore wait
// until lists, which were requested after they arrived, show that the store lacks nothing that came before them.

const (
	// checkWait is how long a list may take, and then a watch to deliver what it shows, before that counts as trouble.
	checkWait = 2 * time.Second
	// maxRestarts is how often a check begins again because of newer changes. Then these wait for the next one, so
	// that a busy namespace cannot stop the others.
	maxRestarts = 3
)

var (
	// guardKinds can close a route. They are listed for every change.
	guardKinds = []*object.Kind{
		object.RoutePolicies, object.BackendTLSPolicies, object.Gateways, object.ListenerSets, object.ReferenceGrants,
	}
	// routeKinds have many objects. They are listed unless only routes have changed.
	routeKinds = []*object.Kind{object.HTTPRoutes, object.GRPCRoutes}
)

// changes are objects by their keys; nil is a deleted one.
type changes = map[object.Key]object.Object

// listing is what the API server has of some kinds, or why that is not known.
type listing struct {
	versions map[*object.Kind]map[object.Key]apiserver.Version
	err      error
}

// pending has the changes that are not in the store yet. It belongs to the controller's goroutine.
type pending struct {
	batch changes // that are being checked; nil: there is no check
	later changes // that have arrived since

	listed   chan listing
	listing  *listing         // of the check; nil: it has not arrived
	timer    <-chan time.Time // ends a wait of the check, or the pause after a failure; nil: neither
	restarts int
	err      error // why the last check has not succeeded
	passed   bool  // some check has
}

func newPending() pending { return pending{later: changes{}, listed: make(chan listing, 1)} }

// holder returns the changes that have the latest state of an object, or nil if the store has it.
func (p *pending) holder(key object.Key) changes {
	for _, held := range []changes{p.later, p.batch} {
		if _, ok := held[key]; ok {
			return held
		}
	}
	return nil
}

// latest returns an object as its watch has last reported it, or nil.
func (p *pending) latest(store *object.Store, key object.Key) object.Object {
	if held := p.holder(key); held != nil {
		return held[key]
	}
	return store.Get(key)
}

// all returns the latest state of the objects that wait.
func (p *pending) all() changes {
	all := make(changes, len(p.batch)+len(p.later))
	maps.Copy(all, p.batch)
	maps.Copy(all, p.later)
	return all
}

func (p *pending) isEmpty() bool { return len(p.batch)+len(p.later) == 0 }

// has reports whether an object of a kind waits.
func (p *pending) has(kind *object.Kind) bool {
	isWanted := func(k *object.Kind) bool { return k == kind }
	return hasKind(p.batch, isWanted) || hasKind(p.later, isWanted)
}

func hasKind(held changes, wanted func(*object.Kind) bool) bool {
	for key := range held {
		if wanted(key.Kind) {
			return true
		}
	}
	return false
}

// begin starts a check if one is due. Its listing arrives in p.listed.
func (p *pending) begin(ctx context.Context, workers *sync.WaitGroup, client *apiserver.Client) {
	due := len(p.later) > 0 || !p.passed
	if !due || p.batch != nil || p.timer != nil {
		return
	}
	p.batch = p.later
	p.later = changes{}
	p.timer = time.After(checkWait)
	kinds := guardKinds
	if hasKind(p.batch, func(k *object.Kind) bool { return !slices.Contains(routeKinds, k) }) {
		kinds = slices.Concat(guardKinds, routeKinds)
	}
	workers.Go(func() { p.listed <- listVersions(ctx, client, kinds) })
}

func listVersions(ctx context.Context, client *apiserver.Client, kinds []*object.Kind) listing {
	lists := make([]map[object.Key]apiserver.Version, len(kinds))
	var group errgroup.Group
	for i, kind := range kinds {
		group.Go(func() (err error) {
			lists[i], err = client.Versions(ctx, kind)
			if err != nil {
				return fmt.Errorf("list the kind %s: %w", kind.Name, err)
			}
			return nil
		})
	}
	l := listing{err: group.Wait(), versions: map[*object.Kind]map[object.Key]apiserver.Version{}}
	for i, kind := range kinds {
		l.versions[kind] = lists[i]
	}
	return l
}

func (p *pending) receive(l listing) {
	p.listing = &l
	if l.err != nil {
		p.err = l.err
		p.abandon()
	}
	p.timer = time.After(checkWait)
}

// timeOut handles the end of p.timer.
func (p *pending) timeOut(store *object.Store) {
	p.timer = nil
	switch {
	case p.batch == nil:
	case p.listing == nil:
		p.err = errors.New("the API server is slow to list")
	default:
		if key, lags := p.lagging(store); lags {
			p.err = fmt.Errorf("the watch has not delivered the state of %s", key)
			p.abandon()
		}
	}
}

// abandon ends the check. Its changes wait for the next one.
func (p *pending) abandon() {
	p.later = p.all()
	p.batch = nil
	p.listing = nil
	p.timer = nil
}

// confirmed returns the changes that may go into the store now. ok is false unless a check has just succeeded.
func (p *pending) confirmed(store *object.Store) (_ changes, ok bool) {
	if p.listing == nil {
		return nil, false
	}
	if _, lags := p.lagging(store); lags {
		return nil, false
	}
	// A change that has arrived later may have been made earlier, or may itself depend on one that is not listed.
	overtaken := hasKind(p.later, func(k *object.Kind) bool {
		_, listed := p.listing.versions[k]
		return listed
	})
	if overtaken && p.restarts < maxRestarts {
		p.restarts++
		p.abandon()
		return nil, false
	}
	batch := p.batch
	*p = pending{later: p.later, listed: p.listed, passed: true}
	return batch, true
}

// lagging returns an object of which the listing has a newer state than its watch has reported.
func (p *pending) lagging(store *object.Store) (_ object.Key, lags bool) {
	for kind, versions := range p.listing.versions {
		for key := range versions {
			if p.lags(store, key) {
				return key, true
			}
		}
		for key := range store.All(kind) {
			if p.lags(store, key) {
				return key, true
			}
		}
	}
	for key := range p.batch {
		if _, listed := p.listing.versions[key.Kind]; listed && p.lags(store, key) {
			return key, true
		}
	}
	return object.Key{}, false
}

func (p *pending) lags(store *object.Store, key object.Key) bool {
	listed, exists := p.listing.versions[key.Kind][key]
	o := p.latest(store, key)
	switch {
	case o == nil && !exists:
		return false
	case o != nil && exists && o.Metadata().UID == listed.UID:
		return o.Metadata().Generation < listed.Generation
	}
	_, changedSince := p.later[key] // it was made or deleted after the list
	return !changedSince
}
