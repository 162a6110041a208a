package outage

import (
	"cmp"
	"sync"
	"time"
)

// Watch has one node's knowledge of the customers.
type Watch struct {
	stripes   []stripe
	ownStripe func() int

	// firstMinute is the one in which the watch began. It teaches nothing: quick answers end before the first long poll
	// does, so customers would get a vote who never have a clean minute.
	firstMinute uint32

	mu        sync.Mutex // guards the fields below; requests never take it, but rejected handshakes do
	taken     []batch    // of each stripe; empty except during a collection
	window    window
	addresses addresses
	votes     votes
	active    []customerID // at the last Count
	isAlerted bool         // the last query has said that the alert is pending or fires
	isChanged bool         // since the state was last saved
}

// New returns a watch that knows no customer. ownStripe returns a number below stripes, which differs between
// processors.
func New(now time.Time, stripes int, ownStripe func() int) *Watch {
	w := &Watch{
		firstMinute: minuteOf(now) + 1,
		stripes:     make([]stripe, stripes), ownStripe: ownStripe, taken: make([]batch, stripes),
		window: newWindow(), addresses: newAddresses(), votes: votes{},
	}
	for i := range stripes {
		w.stripes[i].current, w.taken[i] = newBatch(), newBatch()
	}
	return w
}

// collectLocked moves the requests from the stripes into the window.
func (w *Watch) collectLocked(now time.Time) {
	for i := range w.stripes {
		s := &w.stripes[i]
		s.mu.Lock()
		s.current, w.taken[i] = w.taken[i], s.current
		s.mu.Unlock()
	}
	w.window.advance(now)
	for _, b := range w.taken { // first, because they may show that an address is shared
		for from, t := range b.known {
			w.addresses.note(from, b.tls[from], now)
			w.addLocked(from.customer, t, b.causes[from])
		}
	}
	for _, b := range w.taken {
		for from, t := range b.unknown {
			w.addLocked(w.addresses.ofOnlyCustomer(from.network, now).Customer, t, b.causes[from])
		}
		// The addresses of these are not noted, or a tenant would seem to share its address with its own users.
		for from, t := range b.tenantless {
			id := from.customer
			if !w.votes[id].HasVote {
				id = cmp.Or(w.addresses.ofOnlyCustomer(from.network, now).Customer, id)
			}
			if id != from.customer { // a well-served customer may have a user without a tenant
				t.Commonplace = t.Unanswered
			}
			w.addLocked(id, t, b.causes[from])
		}
		b.clear()
	}
}

// addLocked counts requests for a customer, unless that is unknown.
func (w *Watch) addLocked(id customerID, t counts, cause Cause) {
	if id != 0 {
		w.window.add(id, t, cause)
		w.isChanged = true
	}
}

// forget drops the addresses and the histories that have expired.
func (w *Watch) forget(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := len(w.addresses.byHash) + len(w.votes)
	w.addresses.forget(now)
	w.votes.forget(minuteOf(now))
	if len(w.addresses.byHash)+len(w.votes) < before {
		w.isChanged = true
	}
}
