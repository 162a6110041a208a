package quota

import (
	"sluice/limiter"
	"sluice/proxy/meter"
)

// SocketMeter reads the messages that a service sends on a WebSocket, and charges each response when it ends.
type SocketMeter struct {
	*meter.Socket
	payment *Payment
}

// MeterSocket returns the meter for a request that has become a WebSocket, or nil if its messages have no cost.
func (p *Payment) MeterSocket() *SocketMeter {
	if socket := p.reading.Socket(); socket != nil {
		return &SocketMeter{socket, p}
	}
	return nil
}

// EndMessage charges a response that has ended, and reports whether a new request would now be rejected.
func (m *SocketMeter) EndMessage() (spent bool) {
	p := m.payment
	steps, complete := m.Socket.EndMessage()
	if complete {
		p.settleMeasured(steps, true)
	}
	for i := range p.lines {
		if l := &p.lines[i]; steps > 0 && l.price.metered && !l.lifted && p.isSpent(l) {
			return true
		}
	}
	return false
}

// isSpent reports whether the limit of a line and its reserves have nothing left.
func (p *Payment) isSpent(line *line) bool {
	r, node := p.request, p.request.limits.node
	hasRoom := node.hasRoom(line.charge.Rule, line.charge.Key)
	for l := line.limit; l != nil && !hasRoom; l = l.after(r.route.name) {
		rule := l.rule.In(r.now)
		hasRoom = l != line.payer && !l.closed && node.hasRoom(rule, r.tenantKey(rule))
	}
	return !hasRoom
}

// hasRoom reports whether a limit has a token left, or nobody can tell. It takes none.
func (n *Node) hasRoom(rule *limiter.Rule, key limiter.Key) bool {
	now, ch := limiter.Now(), limiter.Charge{Rule: rule, Key: key, Cost: 1, Hold: limiter.NewHold(1, false)}
	q, fits := n.chargeAlone(now, ch)
	if fits {
		n.Limiter.Settle(now, &ch, 0)
	}
	return fits || q.Unanswered || q.BurstRefused
}
