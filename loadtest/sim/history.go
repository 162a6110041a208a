package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/limiter/lease"
)

// history has the last events of a run, for the report of a failure. Changes of the cluster are kept apart from the
// traffic, which would soon displace them.
type history struct{ changes, traffic recent }

// recent has the last events of one kind.
type recent struct {
	events [40]pastEvent
	count  int
}

// pastEvent is formatted only in a report, so its detail must not change afterwards.
type pastEvent struct {
	at     time.Duration
	node   int // or noNode
	what   string
	detail any // may be nil
}

const noNode = -1

func (r *recent) add(e pastEvent) {
	r.events[r.count%len(r.events)] = e
	r.count++
}

func (r *recent) String() string {
	var b strings.Builder
	for i := max(0, r.count-len(r.events)); i < r.count; i++ {
		e := r.events[i%len(r.events)]
		fmt.Fprintf(&b, "%12.4f s  ", e.at.Seconds())
		if e.node != noNode {
			fmt.Fprintf(&b, "node %d ", e.node)
		}
		b.WriteString(e.what)
		if e.detail != nil {
			fmt.Fprintf(&b, " %+v", e.detail)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// elapsed is the time since the start of the run.
func (s *Simulation) elapsed() time.Duration { return time.Duration(s.now) - time.Hour }

// noteChange records a change of the cluster or of its weather.
func (s *Simulation) noteChange(node int, what string, detail any) {
	s.history.changes.add(pastEvent{s.elapsed(), node, what, detail})
}

// noteTraffic records a message, or a call of Redis.
func (n *node) noteTraffic(what string, detail any) {
	n.w.history.traffic.add(pastEvent{n.w.elapsed(), n.id, what, detail})
}

// noteMessage records a message, unless it is a sign of life.
func (n *node) noteMessage(e *lease.Envelope, lost bool) {
	switch {
	case slices.Contains([]lease.MessageKind{lease.MsgPing, lease.MsgPong, lease.MsgRollCall, lease.MsgRollReply}, e.Kind):
	case lost:
		n.noteTraffic("loses", message{e})
	default:
		n.noteTraffic("sends", message{e})
	}
}

// noteCalls records the takes and claims of a pipeline that has ended, or its failure.
func (n *node) noteCalls(calls []lease.Call, results []lease.Result, err error) {
	if err != nil {
		n.noteTraffic("gets no reply from Redis", nil)
		return
	}
	for i, c := range calls {
		switch c.Kind {
		case lease.CallTake:
			n.noteTraffic("takes from Redis:", item{Key: c.Key, Take: c.Take, Reply: results[i].Reply})
		case lease.CallClaim:
			n.noteTraffic("claims a term in Redis", nil)
		case lease.CallBeat, lease.CallProbe:
		}
	}
}

// nodeState is what a history says of a node.
type nodeState struct {
	process       lease.Member
	alive, paused bool
	term          uint64
	authority     string
	joined        bool
}

func (s nodeState) String() string {
	switch {
	case !s.alive:
		return "stopped"
	case s.paused:
		return "paused"
	}
	return fmt.Sprintf("process %x in term %x of %s: joined %v", s.process, s.term, s.authority, s.joined)
}

// noteState records the node's state if it has changed.
func (n *node) noteState() {
	state := nodeState{alive: n.alive, paused: n.paused}
	if n.alive && !n.paused {
		state.process = n.name
		state.term, state.authority = n.node.TermID(), n.node.Authority()
		state.joined = n.node.Joined()
	}
	if state != n.state {
		n.state = state
		n.w.noteChange(n.id, "is", state)
	}
}

// withHistory adds the last events to an error, which may be nil.
func (s *Simulation) withHistory(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w\nThe last changes:\n%sThe last messages and calls:\n%s", err, &s.history.changes, &s.history.traffic)
}
