package kube

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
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

// changes are objects by their keys; nil is a deleted one.
type changes = map[object.Key]object.Object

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
	isWanted := func(key object.Key) bool { return key.Kind == kind }
	return hasKey(p.batch, isWanted) || hasKey(p.later, isWanted)
}

func hasKey(held changes, wanted func(object.Key) bool) bool {
	for key := range held {
		if wanted(key) {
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
	l := newListing(p.batch, p.passed)
	workers.Go(func() {
		l.err = l.fetch(ctx, client)
		p.listed <- l
	})
}

func (p *pending) receive(l listing) {
	p.listing = &l
	if l.err != nil {
		p.err = l.err
		p.abandon()
	}
	p.timer = time.After(max(checkWait, apiserver.RetryAfter(l.err)))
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

// confirmed returns the changes that may go into the store now, and ends their check.
func (p *pending) confirmed(store *object.Store) changes {
	if p.listing == nil {
		return nil
	}
	if _, lags := p.lagging(store); lags {
		return nil
	}
	// A change that has arrived later may have been made earlier, or may itself depend on one that is not listed.
	if p.restarts < maxRestarts && hasKey(p.later, p.listing.covers) {
		p.restarts++
		p.abandon()
		return nil
	}
	batch := p.batch
	for key, o := range p.later {
		_, inBatch := batch[key]
		if inBatch && o == nil && slices.Contains(routeKinds, key.Kind) { // its policy may be gone, too
			batch[key] = nil
		}
	}
	*p = pending{later: p.later, listed: p.listed, passed: true}
	return batch
}

// lagging returns an object of which the listing has a newer state than its watch has reported.
func (p *pending) lagging(store *object.Store) (_ object.Key, lags bool) {
	for _, keys := range []iter.Seq[object.Key]{maps.Keys(p.listing.versions), maps.Keys(p.batch)} {
		for key := range keys {
			if p.lags(store, key) {
				return key, true
			}
		}
	}
	for _, kind := range p.listing.kinds {
		for key := range store.In(kind, p.listing.namespaceOf(kind)) {
			if p.lags(store, key) {
				return key, true
			}
		}
	}
	return object.Key{}, false
}

func (p *pending) lags(store *object.Store, key object.Key) bool {
	listed, exists := p.listing.versions[key]
	o := p.latest(store, key)
	switch {
	case !p.listing.covers(key), o == nil && !exists:
		return false
	case o != nil && exists && o.Metadata().UID == listed.UID:
		return o.Metadata().Generation < listed.Generation
	}
	_, changedSince := p.later[key] // it was made or deleted after the list
	return !changedSince
}
