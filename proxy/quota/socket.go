package quota

import (
	"sluice/limiter"
	"sluice/proxy/meter"
)

// SocketMeter reads the messages that a service sends on a WebSocket, and charges each response when it ends.
type SocketMeter struct {
	socket  *meter.Socket
	receipt *Receipt
}

// MeterSocket returns the meter for a request that has become a WebSocket, or nil if its messages have no cost.
func (r *Receipt) MeterSocket() *SocketMeter {
	if r.metering == nil {
		return nil
	}
	socket := r.metering.Socket()
	if socket == nil {
		return nil
	}
	return &SocketMeter{socket, r}
}

// BeginMessage begins a message.
func (m *SocketMeter) BeginMessage(compressed bool) { m.socket.BeginMessage(compressed) }

// Payload reads the next part of the message.
func (m *SocketMeter) Payload(p []byte) { _, _ = m.socket.Write(p) } // it never fails

// EndMessage charges a response that has ended, and reports whether a new request would now be rejected.
func (m *SocketMeter) EndMessage() (spent bool) {
	r := m.receipt
	steps, ended := m.socket.EndMessage()
	if !ended || !r.metering.admitted {
		return false
	}
	r.settleCost(steps)
	return steps > 0 && r.isBudgetSpent()
}

// isBudgetSpent reports whether an enforced limit that counts the request's measured cost has nothing left.
func (r *Receipt) isBudgetSpent() bool {
	now := limiter.Now()
	for i := range r.numCharges {
		ch := &r.charges[i]
		if ch.Hold.ID == 0 || ch.Shadow {
			continue
		}
		hasRoom := r.hasRoom(now, ch.Rule, ch.Key)
		if r.inTurns {
			hasRoom = hasRoom || r.turns[i].shadow
			for p := r.turns[i].first; p != nil && !hasRoom; p = p.after(r.route.name) {
				rule := p.rule.In(r.now)
				key := r.limiter.KeyString(rule, r.tenant)
				hasRoom = p != r.charged[i] && !p.isClosed() && r.hasRoom(now, rule, key)
			}
		}
		if !hasRoom {
			return true
		}
	}
	return false
}

// hasRoom reports whether a limit has a token left, or nobody can tell. It takes none.
func (r *Receipt) hasRoom(now limiter.Instant, rule *limiter.Rule, key limiter.Key) bool {
	charges := []limiter.Charge{{Rule: rule, Key: key, Cost: 1, Hold: limiter.NewHold(1, false)}}
	var d limiter.Decision
	r.limiter.Decide(now, charges, &d)
	if d.Admitted {
		r.limiter.Settle(now, &charges[0], 0)
	}
	return d.Admitted || d.Quotas[0].Unanswered || d.Quotas[0].BurstRefused
}
