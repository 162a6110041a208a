package cluster

import "sync/atomic"

// eventQueue is how many events wait to be logged. More are dropped and counted; Members still
// returns the current state.
const eventQueue = 1024

type events struct {
	queue   chan Event
	emitted atomic.Uint64
	dropped atomic.Uint64
}

// emit never blocks, because the library's lock may be held.
func (e *events) emit(ev Event) {
	e.emitted.Add(1)
	select {
	case e.queue <- ev:
	default:
		e.dropped.Add(1)
	}
}

func (n *Node) logEvents() {
	for {
		select {
		case ev := <-n.events.queue:
			n.log.Info("member "+ev.Kind.String(), "node", ev.Member.Name, "address", ev.Member.Address.String(),
				"replica", ev.Member.ID.String(), "state", ev.Member.State.String())
		case <-n.stop:
			return
		}
	}
}
