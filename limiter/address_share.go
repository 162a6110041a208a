package limiter

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/limiter/core"
)

// Nodes can share the counts of addresses. Each node still decides alone, and then reports what it has admitted:
//
//	Decide ──▶ outbox ──▶ message ──▶ ReceiveAddresses ──▶ the address's own bucket, if this node has one,
//	                                                       or else the table of received counts
//
// Every failure drops a report, so sharing errs towards admitting. A request never counts twice: only the process that
// has admitted it reports it, it does so once, and the cluster delivers a message at most once.

const (
	// sharePause is the least time between two rounds of messages.
	sharePause = 100 * time.Millisecond
	// A round has at most shareMessages for each peer, and shareDatagrams for all peers together, but at least one for
	// each. So a flood cannot fill the queue that these messages have in common with leases and bans.
	shareMessages  = 8
	shareDatagrams = 64
	// maxReceived is the size of the table of received counts.
	maxReceived = 1 << 16
)

// AddressPeers are the nodes with which a limiter shares the counts of addresses. One goroutine of [Limiter.Run] calls
// the methods, which must not block.
type AddressPeers interface {
	// Count returns the number of other nodes.
	Count() int
	// Send sends a message to [Limiter.ReceiveAddresses] of all other nodes, each of which must get it at most once. It
	// returns false if it has left out a node. It must not keep the message.
	Send(message []byte) bool
}

// dropReason says why a report was dropped.
type dropReason uint8

const (
	dropFull        dropReason = iota // the outbox or the round had no room
	dropUnsent                        // see AddressPeers.Send
	dropOff                           // this process does not share, or has handed its addresses over
	dropLate                          // the requests are outside their window by this node's clock
	dropOtherWindow                   // this node counts the key in another window
	dropEvicted                       // the table of received counts had no room
	dropGarbled                       // counts messages, whose requests are not known
	dropReasons
)

var dropNames = [dropReasons]string{"full", "unsent", "off", "late", "other_window", "evicted", "garbled"}

// addressSharing is the state of a limiter that has AddressPeers.
type addressSharing struct {
	peers  AddressPeers
	outbox outbox

	mu      sync.Mutex                // guards scratch; requests never take it
	scratch [addressRuns + 1]core.Run // room for a log while a run is inserted
}

// dropCounts has the dropped tokens for each reason.
type dropCounts [dropReasons]atomic.Int64

// ShareAddresses turns the sharing of addresses on or off, at any time. It does nothing without [Options].AddressPeers.
func (l *Limiter) ShareAddresses(on bool) {
	if on && l.sharing != nil {
		l.addresses.received.CompareAndSwap(nil, newAddresses(maxReceived))
	} else {
		l.addresses.received.Store(nil)
	}
}

// DroppedAddressCounts returns how many tokens of addresses were not shared, by reason. It returns nil without
// [Options].AddressPeers.
func (l *Limiter) DroppedAddressCounts() map[string]int64 {
	if l.sharing == nil {
		return nil
	}
	counts := make(map[string]int64, dropReasons)
	for reason, name := range dropNames {
		counts[name] = l.addresses.dropped[reason].Load()
	}
	return counts
}

// reportAddresses puts the addresses of an admitted request into the outbox, while sharing is on. It leaves out holds,
// because those may be refunded, and a lost refund would reject requests.
func (l *Limiter) reportAddresses(now Instant, charges []Charge, steps []step, d *Decision) {
	for i := range charges {
		ch, q := &charges[i], &d.Quotas[i]
		if steps[i].state != charged || ch.Hold.ID != 0 || l.addresses.received.Load() == nil {
			continue
		}
		l.sharing.outbox.add(&addressReport{
			key: ch.Key, window: ch.Rule.addressWindow(), atUnixNS: now.UnixNS, tokens: steps[i].cost,
			left: float32(q.Remaining) / float32(q.Limit),
		})
	}
}

// sendAddresses sends the outbox until ctx ends. After a quiet time, a report leaves at once.
func (l *Limiter) sendAddresses(ctx context.Context) {
	var buffers roundBuffers
	for wait.For(ctx, l.sharing.outbox.filled) == nil {
		l.sendRound(&buffers)
		if wait.Sleep(ctx, sharePause) != nil {
			return
		}
	}
}

// roundBuffers are reused by each round.
type roundBuffers struct {
	reports []addressReport
	message [maxAddressMessage]byte
}

// sendRound empties the outbox. It sends the most urgent reports, and drops those for which a round has no room.
func (l *Limiter) sendRound(buffers *roundBuffers) {
	reports, displaced := l.sharing.outbox.drain(buffers.reports[:0])
	buffers.reports = reports
	l.addresses.dropped[dropFull].Add(displaced)
	peers := l.sharing.peers
	forEachPeer := shareDatagrams / max(1, peers.Count())
	for range max(1, min(forEachPeer, shareMessages)) {
		if len(reports) == 0 {
			return
		}
		message, n := encodeReports(buffers.message[:], reports)
		if !peers.Send(message) {
			l.addresses.dropped[dropUnsent].Add(sumTokens(reports[:n]))
		}
		reports = reports[n:]
	}
	l.addresses.dropped[dropFull].Add(sumTokens(reports))
}

func sumTokens(reports []addressReport) (sum int64) {
	for i := range reports {
		sum += reports[i].tokens
	}
	return sum
}

// ReceiveAddresses counts the requests that another node has admitted. The limiter must have [Options].AddressPeers.
func (l *Limiter) ReceiveAddresses(message []byte) {
	var room [maxReports]addressReport
	reports, ok := decodeReports(room[:0], message)
	if !ok {
		l.addresses.dropped[dropGarbled].Add(1)
		return
	}
	l.sharing.mu.Lock()
	defer l.sharing.mu.Unlock()
	now := l.clock()
	for i := range reports {
		l.addresses.receive(&reports[i], now, l.sharing.scratch[:0])
	}
}
