package node

import (
	"fmt"
	"log/slog"
	"path/filepath"

	"sluice/cluster"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/node/upgrade"
)

// openReplicated opens the node's store of replicated entries. A single node has one, too. In a cluster,
// gossip spreads the entries to every node. They survive restarts and upgrades.
//
// Each component uses its own kinds, encodes its own values, and keeps its own copy of what Watch reports.
func openReplicated(doc *conf.Document, chain *upgrade.Chain, log *slog.Logger) (*replicated.Store, error) {
	s, err := replicated.Open(replicated.Options{
		Node: uint64(cluster.NewID(doc.Node.Name)), Path: filepath.Join(doc.Node.DataDir, "facts.snap"), Logger: log,
	})
	if err != nil {
		return nil, fmt.Errorf("open the replicated entries: %w", err)
	}
	if chain.HasPredecessor() {
		s.Freeze() // the predecessor still writes them
	}
	return s, nil
}

// replicatedPart hands over the entries. Writes during the handover are refused instead of lost.
func replicatedPart(s *replicated.Store) upgrade.Part {
	return upgrade.Part{
		Name:    "facts",
		Export:  func(send func([]byte) error) error { s.Freeze(); return send(s.Encode()) },
		Restore: s.Restore,
		Resume:  func() error { s.Thaw(); return nil },
	}
}
