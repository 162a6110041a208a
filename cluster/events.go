package cluster

// event is a change of a member that waits to be logged. The library's lock may be held when it happens.
type event struct {
	what   string // joined, gone, updated, suspected, cleared or conflicted
	member Member
}

// eventQueue is how many events wait. More are not logged; Members still returns the current state.
const eventQueue = 1024

func (n *Node) emit(what string, m Member) {
	select {
	case n.events <- event{what, m}:
	default:
	}
}

func (n *Node) logEvents() {
	for {
		select {
		case e := <-n.events:
			m := &e.member
			n.log.Info("member "+e.what, "node", m.Name, "address", m.Address.String(), "replica", m.ID.String(),
				"state", m.State.String())
		case <-n.ctx.Done():
			return
		}
	}
}
