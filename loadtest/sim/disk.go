package sim

import (
	"slices"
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

// checkpoint begins a new segment of the journal while the node runs, like limiter/journal. The parts of the checkpoint
// are written so far apart, between the node's other records. The last one removes the earlier segments.
func (n *node) checkpoint(apart time.Duration) {
	if !n.w.Disks || !n.alive || n.checkpointing == n.node {
		return
	}
	process, begins := n.node, len(n.disk)
	n.checkpointing = process
	var at lease.Checkpoint
	var writePart func()
	writePart = func() {
		if !n.alive || n.node != process {
			return
		}
		last := false
		if !n.paused {
			n.disk, last = process.AppendCheckpoint(n.disk, n.clock(), &at)
		}
		if !last {
			n.w.after(apart, writePart)
			return
		}
		n.disk = slices.Clone(n.disk[begins:])
		n.checkpointing = nil
	}
	writePart()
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
