package member

import (
	"bytes"

	"sluice/cluster"
	"sluice/limiter"
)

// addressesTopic is the topic on which limiters report the requests of addresses that they have admitted.
const addressesTopic = "addresses"

// AddressPeers returns the nodes to which the limiter reports the counts of addresses.
func (g *Membership) AddressPeers() limiter.AddressPeers { return addressPeers{g} }

// ReceiveAddresses passes the other nodes' counts of addresses to receive. It must be called before Join.
func (g *Membership) ReceiveAddresses(receive func(message []byte)) {
	g.OnNewMember(func(n *cluster.Node) {
		n.Topic(addressesTopic).Subscribe(func(_ cluster.NodeID, message []byte) { receive(message) })
	})
}

type addressPeers struct{ g *Membership }

// Count implements [limiter.AddressPeers].
func (p addressPeers) Count() (count int) {
	n := p.g.Current()
	if n == nil {
		return 0
	}
	for _, m := range n.Members() {
		if m.Present() && !m.Self {
			count++
		}
	}
	return count
}

// Send implements [limiter.AddressPeers]. It does not broadcast, because the repetitions would compete with bans.
func (p addressPeers) Send(message []byte) bool {
	n := p.g.Current()
	if n == nil {
		return false
	}
	topic := n.Topic(addressesTopic)
	toAll := true
	for _, m := range n.Members() {
		if m.Self || !m.Present() {
			continue
		}
		if !p.hasOurKey(m.Meta) {
			toAll = false
			continue
		}
		if err := topic.Send(m.ID, message); err != nil {
			toAll = false
		}
	}
	return toAll
}

// hasOurKey reports whether a member hashes addresses with the same key as this node.
func (p addressPeers) hasOurKey(meta []byte) bool {
	return SharesLimits(meta) && bytes.Equal(meta[metaKey:metaNonce], p.g.limitsKey[:])
}
