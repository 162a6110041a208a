package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"time"

	"sluice/internal/humanize"
	"sluice/internal/memory"
	"sluice/internal/resources"
	"sluice/internal/wait"
	"sluice/node/hugepages"
	"sluice/node/upgrade"
	"sluice/telemetry"
)

// Shares of the hard limit, which is the memory of the container, the systemd unit or the machine.
const (
	// memoryShare is what Go's runtime may use. The rest is for the pages of the program, SQLite and the kernel's socket
	// buffers.
	memoryShare = 0.8
	// upgradeShare is what the two processes of an upgrade may reach before it is given up. Beyond it, the kernel would
	// soon kill one of them, and probably the one that serves.
	upgradeShare = 0.95
	// crowdShare is what a crowd adds to a new process although that sheds load: its connections, and their rejections.
	crowdShare = 0.15
)

// memoryLimit has the limits of this process in bytes. During an upgrade, two processes share the hard one.
type memoryLimit struct {
	hard int64 // 0: it is not known
	soft int64 // of Go's runtime while this process is the only one
}

// readMemoryLimit returns the limits. The soft one is GOMEMLIMIT if the operator has set that. They are valid despite
// an error.
func readMemoryLimit() (memoryLimit, error) {
	hard, err := resources.MemoryLimit()
	l := memoryLimit{hard: int64(hard), soft: memory.Limit()}
	if hard > 0 && os.Getenv("GOMEMLIMIT") == "" {
		l.soft = int64(float64(hard) * memoryShare)
	}
	return l, err
}

// limitMemory makes the garbage collector run as often as necessary near the memory limit. GOGC keeps its default: a
// request leaves so little garbage that adjusting it gains nothing.
func limitMemory(log *slog.Logger) memoryLimit {
	l, err := readMemoryLimit()
	if err != nil {
		log.Debug("memory limit not read", telemetry.KeyError, err)
	}
	if debug.SetMemoryLimit(l.soft) != l.soft {
		log.Debug("memory limit set", telemetry.KeyBytes, l.soft)
	}
	return l
}

// leastForHugePages is the hard limit below which an upgrade may need every page.
const leastForHugePages = 256 << 20

// hasRoomForHugePages reports whether a process that uses so many bytes is far below its limits.
func (l memoryLimit) hasRoomForHugePages(used int64) bool {
	return l.hard >= leastForHugePages && used < min(l.hard, l.soft)/4
}

// useHugePages makes huge pages until ctx ends.
func (a *app) useHugePages(ctx context.Context) error {
	hugepages.Run(ctx, func() bool {
		used, known := resources.MemoryUsed()
		now := memoryLimit{hard: a.memoryLimit.hard, soft: memory.Limit()} // an upgrade lowers the soft one
		return known && now.hasRoomForHugePages(int64(used))
	})
	return nil
}

// sharePoll is how often a process looks at the memory of the other. One that starts can take 10 MiB in that time.
const sharePoll = 10 * time.Millisecond

// shareWith lowers the soft limit by the memory of the other process of an upgrade, until that has ended or ctx ends.
// The budget for requests and load shedding follow it. overflow is called while the two have no room together.
//
// A GOMEMLIMIT below the default may stand for a hard limit that this process cannot see. So the two keep their garbage
// small while they exceed it together. That is too uncertain a reason to shed load or to give the upgrade up.
func (l memoryLimit) shareWith(ctx context.Context, pid int, overflow func(error)) {
	if l.hard == 0 {
		return
	}
	defer debug.SetMemoryLimit(l.soft)
	together := max(l.soft, int64(float64(l.hard)*memoryShare))
	belowDefault := l.soft < together
	var tight gcHold
	defer tight.set(false)
	for range wait.Ticks(ctx, sharePoll) {
		other, runs := resources.MemoryUsedBy(pid)
		if !runs || other == 0 { // a process that has ended has no memory, even before it is reaped
			return
		}
		// The least that remains keeps the garbage collector from running all the time.
		limit := min(l.soft, max(together-int64(other), l.soft/4))
		if change := limit - memory.Limit(); max(change, -change) > l.soft/100 { // each change stops the world
			debug.SetMemoryLimit(limit)
		}
		own, _ := resources.MemoryUsed()
		tight.set(belowDefault && int64(own+other) > l.soft)
		if err := l.checkBoth(int64(other), int64(own)); err != nil {
			overflow(err)
		}
	}
}

// checkBoth returns an error unless the two processes of an upgrade fit into the hard limit with so many bytes.
func (l memoryLimit) checkBoth(running, next int64) error {
	if l.hard == 0 || float64(running+next) <= upgradeShare*float64(l.hard) {
		return nil
	}
	return fmt.Errorf("two processes do not fit into the memory limit of %s: the running one has %s, and the new one "+
		"needs at least %s; raise the limit (MemoryMax of the unit), try again with less traffic, or restart instead",
		humanize.Bytes(float64(l.hard)), humanize.Bytes(float64(running)), humanize.Bytes(float64(next)))
}

// checkRoom implements [upgrade.Options].CheckRoom. A crowd at this process will come to the successor, too.
func (a *app) checkRoom(pid int) error {
	own, _ := resources.MemoryUsed() // memory that is not known counts as none
	next, _ := resources.MemoryUsedBy(pid)
	arriving := min(a.gateway.Memory().Traffic(), int64(crowdShare*float64(a.memoryLimit.hard)))
	return a.memoryLimit.checkBoth(int64(own), int64(next)+arriving)
}

// shareWithPredecessor is shareWith for a process that an upgrade has started. It gives the upgrade up if there is no
// room for it. That is measured and not predicted, so an upgrade that fits never fails.
func (l memoryLimit) shareWithPredecessor(ctx context.Context, chain *upgrade.Chain) error {
	if p := chain.Predecessor(); p != nil {
		l.shareWith(ctx, p.PID, chain.Abandon)
	}
	return nil
}

// makeRoom returns this process's garbage to the system and keeps it small, if a successor may need the room.
func (l memoryLimit) makeRoom() (undo func()) {
	used, _ := resources.MemoryUsed()
	if l.hard == 0 || int64(used) < min(l.hard/4, l.soft/3) {
		return func() {}
	}
	var tight gcHold
	tight.set(true)
	debug.FreeOSMemory()
	return func() { tight.set(false) }
}

// prepareUpgrade implements [upgrade.Options].Pause.
func (a *app) prepareUpgrade() (resume func(replaced bool), err error) {
	resumeReloads, err := a.reloader.Pause()
	undo := a.memoryLimit.makeRoom()
	return func(replaced bool) {
		if !replaced {
			undo()
		}
		resumeReloads(replaced)
	}, err
}
