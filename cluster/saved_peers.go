package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/wait"
)

// A node saves the addresses of its peers. A seed node, which the others join and whose own join list is
// empty, then finds them right after it was killed. Otherwise it would be alone until one of them tries its
// address again.

const (
	savePeersInterval = time.Second         // between checks whether the members have changed
	savedPeerTTL      = 30 * 24 * time.Hour // how long a node that is not seen again is tried
	maxPeersFile      = 1 << 20
)

// savedPeer is one entry of the file of [Options.PeersFile].
type savedPeer struct {
	Name    string         `json:"name"`
	Address netip.AddrPort `json:"address"`
	Seen    time.Time      `json:"seen"` // when it was last a member
}

// readPeers reads the file. A missing file, as at the first start, is not an error.
func readPeers(path string) (list []savedPeer, err error) {
	f, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err == nil && f.Size() > maxPeersFile:
		err = errors.New("it is too large")
	}
	if err != nil {
		return nil, fmt.Errorf("read the saved peers: %w", err)
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("read the saved peers from %s: %w", path, err)
	}
	return list, nil
}

// writePeers replaces the file. It does not sync: a power failure may lose the file, which only saves time.
func writePeers(path string, list []savedPeer) error {
	text, err := json.MarshalIndent(list, "", " ")
	if err != nil {
		return err
	}
	return atomicfile.Write(path, append(text, '\n'), 0o600)
}

// loadPeers adds the saved peers to the addresses that joinLoop tries.
func (n *Node) loadPeers() {
	list, err := readPeers(n.o.PeersFile)
	if err != nil {
		n.log.Warn("the addresses of the other nodes are not known; only the join list is tried", attrError(err))
		return
	}
	now := n.o.Now()
	for _, p := range list {
		if p.Name == n.id.name || !p.Address.IsValid() || now.Sub(p.Seen) > savedPeerTTL {
			continue
		}
		n.savedPeers = append(n.savedPeers, p)
		n.members.noteFailed(p.Address)
	}
}

// savePeersLoop writes the file when the members have changed.
func (n *Node) savePeersLoop() {
	var last *view
	for range wait.Poll(n.ctx, savePeersInterval) {
		if v := n.members.view.Load(); v != last {
			last = v
			if err := writePeers(n.o.PeersFile, n.peersToSave()); err != nil {
				n.log.Warn("the addresses of the other nodes are not saved", attrError(err))
			}
		}
	}
}

// peersToSave returns the members, and former members that may come back, newest first.
func (n *Node) peersToSave() []savedPeer {
	list := []savedPeer{}
	now, members := n.o.Now(), n.Members()
	for _, m := range members {
		switch {
		case m.Self:
		case m.Present():
			list = append(list, savedPeer{m.Name, m.Address, now})
		case m.State == Dead:
			list = append(list, savedPeer{m.Name, m.Address, m.Since})
		}
	}
	for _, p := range n.savedPeers {
		// When the node was seen again in this run, its current record counts.
		met := func(m Member) bool { return m.Name == p.Name || m.Address == p.Address }
		if !slices.ContainsFunc(members, met) {
			list = append(list, p)
		}
	}
	slices.SortFunc(list, func(a, b savedPeer) int {
		return cmp.Or(b.Seen.Compare(a.Seen), cmp.Compare(a.Name, b.Name))
	})
	return list[:min(len(list), maxFailedPeers)]
}
