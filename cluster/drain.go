package cluster

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/internal/wait"
)

// A successor never sees a message that its predecessor has read, so a node drains before it hands over.
//
// The library queues the messages of packets for one goroutine, and has no call that tells whether this queue is empty.
// It handles the newest message first, so a marker that follows all packets proves nothing by arriving. But a queue
// with a depth of 1 admits the marker only when it is empty. If that marker arrives, all packets have been handled.
//
// This relies on more than the library promises. It asks that its configuration stay unchanged, and only its log tells
// of a full queue. The depth changes only in a node that is about to close, while the library reads no packet.
// TestAHandoverWaitsForEachPacketThatWasRead guards both in an update of the library.

const (
	// packetsTimeout ends the wait for the library's queue. No flood prolongs that wait, because the queue is bounded
	// and the sockets are no longer read. Only a process that gets no CPU time reaches it.
	packetsTimeout = time.Second
	// exchangesTimeout ends the wait for streams and subscribers. It is short, because anybody can keep a stream open.
	exchangesTimeout = 100 * time.Millisecond

	drainPoll = 200 * time.Microsecond

	packetsLost  = "the handover may lose gossip packets that were not handled in time"
	exchangesCut = "the handover ends gossip exchanges that are still in flight"
)

// marker is the marker's payload, which is no frame, and its source in the library's log.
const marker = "drain-marker"

// markerNode has no IP address. The transport does not send the packets for it, but passes them back.
var (
	markerNode    = &memberlist.Node{Name: marker}
	markerAddress = markerNode.FullAddress()
)

// drain is the state with which a node knows that its work is done.
type drain struct {
	packetsTimeout, exchangesTimeout time.Duration

	config            *memberlist.Config // that the library uses; set before the node is running
	arrived, rejected wait.Signal        // each marker causes one of the two
	inFlight          atomic.Int64       // messages for subscribers, syncLoop and streams, until they are handled
}

func (d *drain) init() {
	d.packetsTimeout = packetsTimeout
	d.exchangesTimeout = exchangesTimeout
	d.arrived = wait.NewSignal()
	d.rejected = wait.NewSignal()
}

// awaitDrained waits until all that was read has been handled, and the replies are sent. The node has stopped reading.
func (n *Node) awaitDrained() {
	if !n.hasStarted() || n.ctx.Err() != nil {
		return
	}
	if err := n.awaitPackets(); err != nil {
		n.log.Warn(packetsLost, attrError(err))
	}
	if err := n.awaitExchanges(); err != nil {
		n.log.Warn(exchangesCut, attrError(err))
	}
}

// awaitPackets waits until the library has handled all packets.
func (n *Node) awaitPackets() error {
	ctx, cancel := context.WithTimeout(n.ctx, n.drain.packetsTimeout)
	defer cancel()
	if err := wait.For(ctx, n.running); err != nil {
		return err
	}
	// The library reads the depth only while it queues a packet. After this marker, it has queued the last one.
	if _, err := n.passMarker(ctx); err != nil {
		return err
	}
	n.drain.config.HandoffQueueDepth = 1
	for range wait.Poll(ctx, drainPoll) {
		arrived, err := n.passMarker(ctx)
		if arrived || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// passMarker has the library encrypt a marker and receive it. It returns false if the queue was full.
func (n *Node) passMarker(ctx context.Context) (arrived bool, err error) {
	if err := n.list.Load().SendBestEffort(markerNode, []byte(marker)); err != nil {
		return false, err
	}
	select {
	case n.sockets.packets <- n.sockets.marker.Load():
	case <-ctx.Done():
		return false, ctx.Err()
	}
	select {
	case <-n.drain.arrived:
		return true, nil
	case <-n.drain.rejected:
		return false, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

func markerPacket(encrypted []byte) *memberlist.Packet {
	return &memberlist.Packet{Buf: slices.Clone(encrypted), From: &net.UnixAddr{Name: marker}, Timestamp: time.Now()}
}

// awaitExchanges waits until no message is in flight. The order of its tests matters: the library closes a stream after
// it has passed the message on, and a message counts as in flight until its reply does.
func (n *Node) awaitExchanges() error {
	ctx, cancel := context.WithTimeout(n.ctx, n.drain.exchangesTimeout)
	defer cancel()
	for range wait.Poll(ctx, drainPoll) {
		if !n.sockets.hasIncoming() && n.drain.inFlight.Load() == 0 {
			return nil
		}
	}
	return ctx.Err()
}
