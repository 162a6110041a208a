package lease

import "time"

// A new term may have every node present every lease, and owners need seconds for some hundred thousand. So takes that
// no request waits for are sent only while few others are in flight. Otherwise they would fill the owners' queues,
// count as lost there, and be repeated on top of that.

const (
	// The bounds of the window, in takes.
	windowMin = 2 * itemsEach
	windowMax = 128 * itemsEach

	// lostAfter is how long, beyond the time that messages take, a take without a reply counts as in flight.
	lostAfter = 100 * time.Millisecond
	// queuedMost is how long takes may wait in queues before the window shrinks. Those of requests wait behind them.
	queuedMost = lostAfter / 2
	// backoffMax bounds how much longer a take counts as in flight after late replies.
	backoffMax = time.Second
)

// window is the flow control of the takes to owners. It grows with each quick reply while it holds takes back, and
// shrinks with each slow or missing one. Only late replies cause a backoff, so a lost message is still repeated soon.
type window struct {
	inFlight  int           // takes that no request waits for
	emptyTrip time.Duration // the round trip without the queues that these takes cause
	grown     int           // beyond windowMin
	backoff   time.Duration // doubles with each late message, and decays with each tick
}

// room returns how many more takes may be sent. It is 0 or enough for a whole message: with less, messages would
// get ever smaller.
func (w *window) room() int {
	room := windowMin + w.grown - w.inFlight
	if room < min(takesEach, (windowMin+w.grown)/2) {
		return 0
	}
	return room
}

// isSlow reports whether a reply has waited in queues for too long. It may have come through two copies.
func (w *window) isSlow(took time.Duration) bool { return took > queuedMost+2*w.emptyTrip }

// timeout is the time after which a take counts as lost.
func (w *window) timeout(roundTrip time.Duration) time.Duration {
	return lostAfter + 2*roundTrip + w.backoff
}

// resize adds so many takes to the window, within its bounds.
func (w *window) resize(by int) { w.grown = min(max(0, w.grown+by), windowMax-windowMin) }

func (w *window) backOff() { w.backoff = min(2*w.backoff+lostAfter/4, backoffMax) }

func (w *window) tick(roundTrip time.Duration) {
	w.backoff -= w.backoff / 16
	if w.inFlight == 0 || roundTrip < w.emptyTrip {
		w.emptyTrip = roundTrip
	}
}
