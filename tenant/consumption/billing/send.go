package billing

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"net/http"
	"slices"
	"sync"
	"time"

	"sluice/internal/callout"
	"sluice/internal/wait"
)

// delivery sends some events to a receiver. It ends at the first failure that is no refusal.
type delivery struct {
	to *receiver

	mu      sync.Mutex       // guards the fields below
	results map[*event]error // nil for one that was taken, or its refusal; absent: not known
	unsure  map[*event]bool  // the receiver may have taken them without saying so
	failure error
	broke   []*event  // those at which the receiver failed with 500
	next    time.Time // when the next request may start
}

// deliver sends events until ctx ends. The result belongs to the caller.
func deliver(ctx context.Context, to *receiver, events []*event) *delivery {
	d := &delivery{to: to, results: map[*event]error{}, unsure: map[*event]bool{}}
	seed := maphash.MakeSeed()
	lanes := make([][]*event, to.callers)
	for _, e := range events {
		lane := maphash.String(seed, e.Customer) % uint64(len(lanes))
		lanes[lane] = append(lanes[lane], e)
	}
	size := to.fits.Limit(to.batch)
	var callers sync.WaitGroup
	for _, lane := range lanes {
		callers.Go(func() {
			for batch := range slices.Chunk(lane, size) {
				d.send(ctx, batch)
			}
		})
	}
	callers.Wait()
	return d
}

// send sends one batch. Receivers refuse a batch as a whole for one event, so it then sends each alone.
func (d *delivery) send(ctx context.Context, batch []*event) {
	if !d.awaitTurn(ctx) {
		return
	}
	began := time.Now()
	err := d.to.post(ctx, batch)
	if ctx.Err() == nil {
		d.adjustSize(len(batch), time.Since(began), err)
	}
	response, responded := errors.AsType[*responseError](err)
	if err != nil && mayHaveTaken(err) {
		d.markUnsure(batch)
	}
	refused := responded && response.isRefusal()
	// Some versions of Lago return 500 for a batch with an event that they have.
	serverError := responded && response.status == http.StatusInternalServerError
	if len(batch) > 1 && (refused || serverError) {
		for one := range slices.Chunk(batch, 1) {
			d.send(ctx, one)
		}
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil && !refused {
		d.failure = cmp.Or(d.failure, err)
		if serverError {
			d.broke = append(d.broke, batch...)
		}
		return
	}
	for _, e := range batch {
		d.results[e] = err
	}
}

// adjustSize lets the result of a request decide the size of those in the next delivery.
func (d *delivery) adjustSize(events int, took time.Duration, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	response, responded := errors.AsType[*responseError](err)
	tooLarge := responded && response.status == http.StatusRequestEntityTooLarge
	switch {
	case err == nil:
		d.to.fits.Succeeded(events, took, callTimeout)
	case events > 1 && (tooLarge || callout.TimedOut(err)):
		d.to.fits.Shrink(events)
	}
}

func (d *delivery) markUnsure(batch []*event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range batch {
		d.unsure[e] = true
	}
}

// awaitTurn waits until the receiver's rate allows a request. It returns false when the delivery has ended.
func (d *delivery) awaitTurn(ctx context.Context) bool {
	failed := func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return d.failure != nil
	}
	if ctx.Err() != nil || failed() {
		return false
	}
	d.mu.Lock()
	pause := max(0, time.Until(d.next))
	d.next = time.Now().Add(pause + d.to.pause)
	d.mu.Unlock()
	return wait.Sleep(ctx, pause) == nil && !failed()
}
