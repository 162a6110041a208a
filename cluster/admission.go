package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/internal/wait"
)

// A name belongs to one address until its member is dead or has left. A node that starts under the name at another
// address gets the list of members, but they do not list it. Nobody tells it when the name is free, and the library
// announces it only at its next push/pull, after 30 s or more. So the node keeps applying, until every member
// addresses it.

// applyInterval is the time between two exchanges with members that do not list this node.
const applyInterval = time.Second

// NotifyMerge sees the list of the other node in a join, and notes when it has this node's name at another address.
func (l *memberList) NotifyMerge(theirs []*memberlist.Node) error {
	self := l.view.Load().byName[l.n.id.name]
	if self == nil {
		return nil // the library is still starting
	}
	own := addressOf(self.node.Load())
	for _, node := range theirs {
		if address := addressOf(node); node.Name == l.n.id.name && address != own {
			l.rival.Store(&address)
		}
	}
	return nil
}

// unaware returns the peers that do not seem to list this node: they have addressed no frame to it lately.
func (l *memberList) unaware() []*peer {
	limit := l.suspectTimeout()
	return slices.DeleteFunc(slices.Clone(l.others()), func(p *peer) bool { return p.addressedUsWithin(limit) })
}

// applyLoop exchanges members with peers that have this node's name at another address.
func (n *Node) applyLoop() {
	for range wait.Ticks(n.ctx, applyInterval) {
		if n.members.rival.Load() == nil {
			continue
		}
		unaware := n.members.unaware()
		if len(unaware) == 0 {
			n.members.rival.Store(nil)
			continue
		}
		n.join(unaware[rand.IntN(len(unaware))].node.Load().Address())
	}
}

// NameTaken returns an error while no other member lists this node, because they have its name at another address.
func (n *Node) NameTaken() error {
	rival := n.members.rival.Load()
	others := len(n.members.others())
	if rival == nil || others == 0 || len(n.members.unaware()) < others {
		return nil
	}
	return fmt.Errorf("the cluster has the name %s at %s: this node joins when that one is dead or has left; "+
		"if both are to run, give each its own node.name", n.id.name, rival)
}
