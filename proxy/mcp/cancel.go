package mcp

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"
)

// A client can make its own call fail, for which it must get no refund. It has three ways, and each uses another
// request, which may pass any node.
//
// It cancels the call, which most servers end with an error. The node of the notification tells all others before it
// forwards that.
//
// It responds with an error to a request that the server has sent in the call's stream, such as one for sampling. That
// is announced like a cancellation.
//
// It repeats the id of a request in flight. The official servers then send each response to the newest request with its
// id, so an expensive call gets a cheap one's error, or nothing. A call that has failed asks all nodes for its id.

// CallID identifies the requests with one id in one session, or a whole session. It is the same on every node.
type CallID uint64

// callID returns the CallID of an id, or that of the session for "".
func (x *Exchange) callID(id string) CallID {
	sum := sha256.Sum256(appendTexts(ownerOf(x.Caller), x.session.id, plainID(id)))
	return CallID(binary.BigEndian.Uint64(sum[:]))
}

// madeItFail reports whether the client is the reason why its call has failed. mayBeMisrouted says that the call has got
// an error message or nothing, and not a status or a broken connection, which no repeated id explains.
func (x *Exchange) madeItFail(mayBeMisrouted bool) bool {
	return x.Record.Attempts > 0 && (x.wasCancelled() || x.gotError() || (mayBeMisrouted && x.wasRepeated()))
}

// EndsOtherCall reports whether the message cancels a call, ends a session, or responds to a request of the server.
func (x *Exchange) EndsOtherCall() bool {
	m := &x.message
	return m.cancels != "" || m.method == endSession || m.method == clientResponse
}

// CancelsByLeaving returns true: without a session, a client cancels a call by closing its response.
func (x *Exchange) CancelsByLeaving() bool { return true }

// announce tells all nodes what the request cancels.
func (x *Exchange) announce(id string) {
	node, c := x.guard.node, x.callID(id)
	node.Cancelled(c)
	if node.TellOthers != nil {
		node.TellOthers(x.Head.HTTP.Context(), c)
	}
}

// Cancelled notes that a client has cancelled a call, or ended a session.
func (n *Node) Cancelled(c CallID) {
	n.cancellations.change(uint64(c), func(time.Time) time.Time { return time.Now() })
}

// overtaking is how long before a call its cancellation may have come, and still reach the server after it.
const overtaking = 5 * time.Second

// wasCancelled reports whether the client has cancelled the call, or ended its session.
func (x *Exchange) wasCancelled() bool {
	cancelled := func(id string) bool {
		return x.guard.node.cancellations.get(uint64(x.callID(id))).After(x.Head.Start.Add(-overtaking))
	}
	return cancelled(x.message.id) || (x.session.id != "" && cancelled(""))
}

// maxAsked is how many requests of the server a call remembers.
const maxAsked = 32

// errorTo names the client's error response to the server's request with an id. The two sides choose their ids apart.
func errorTo(id string) string { return "error to " + plainID(id) }

// gotError reports whether the server has ended the call after the client sent an error for one of its requests.
func (x *Exchange) gotError() bool {
	return x.answer.responded && slices.ContainsFunc(x.answer.asked, func(c CallID) bool {
		return x.guard.node.cancellations.get(uint64(c)).After(x.Head.Start)
	})
}

// idUse is what a node knows of the requests with one CallID.
type idUse struct {
	inFlight int
	until    time.Time // when the server last had one of the others
}

// stillRunning is how long a server is taken to work on a request whose client has left, or may resume it.
const stillRunning = time.Minute

// useID notes a request that is about to be forwarded. Without a session, servers do not confuse ids.
func (x *Exchange) useID() {
	if x.session.id == "" || x.message.id == "" {
		return
	}
	x.usedID = x.callID(x.message.id)
	x.guard.node.ids.change(uint64(x.usedID), func(u idUse) idUse { return idUse{u.inFlight + 1, u.until} })
}

// releaseID notes that the server is done with the request after some time. It may be called again.
func (x *Exchange) releaseID(after time.Duration) {
	if x.usedID == 0 || x.releasedID {
		return
	}
	x.releasedID = true
	until := time.Now().Add(after)
	x.guard.node.ids.change(uint64(x.usedID), func(u idUse) idUse {
		if u.until.After(until) {
			until = u.until
		}
		return idUse{max(u.inFlight-1, 0), until}
	})
}

// IDQuery asks whether a request with an id was at the server within the last time.
type IDQuery struct {
	ID     CallID        `json:"id"`
	Within time.Duration `json:"within"`
}

// HasUsed responds to the query of another node.
func (n *Node) HasUsed(q IDQuery) bool { return n.usesOf(q) > 0 }

// usesOf counts the requests that a query asks for. Those that have ended count as one.
func (n *Node) usesOf(q IDQuery) int {
	u := n.ids.get(uint64(q.ID))
	if time.Since(u.until) < q.Within {
		return u.inFlight + 1
	}
	return u.inFlight
}

// maxQueries bounds the calls that wait for other nodes, which in an outage all would. The others are refunded.
const maxQueries = 16

// wasRepeated reports whether another request of the session had the call's id meanwhile. Call it before releaseID.
func (x *Exchange) wasRepeated() bool {
	if x.usedID == 0 {
		return false
	}
	node, q := x.guard.node, IDQuery{x.usedID, time.Since(x.Head.Start)}
	if node.usesOf(q) > 1 {
		return true
	}
	if node.OthersHaveUsed == nil || !node.queries.Take(1, maxQueries) {
		return false
	}
	defer node.queries.Release(1)
	return node.OthersHaveUsed(q)
}
