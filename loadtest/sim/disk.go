package sim

import (
	"time"

	"sluice/limiter/lease"
)

// save writes the changes that are due, or all, to the node's disk.
func (n *node) save(all bool) {
	for n.w.Disks {
		before := len(n.disk)
		n.disk = n.node.AppendUnsaved(n.disk, n.clock(), all)
		if !all || len(n.disk) == before {
			return
		}
	}
}

// load reads the disk into a new process, which replaces it by a checkpoint.
func (n *node) load() {
	if !n.w.Disks {
		return
	}
	now := n.clock()
	since := func(then lease.Instant) time.Duration { return time.Duration(now.MonoNS - then.MonoNS) }
	if err := n.node.Load(now, n.disk, since); err != nil {
		panic("BUG: " + err.Error())
	}
	n.node.Loaded(now)
	n.disk = nil
	var at lease.Checkpoint
	for last := false; !last; {
		n.disk, last = n.node.AppendCheckpoint(n.disk, now, &at)
	}
}
