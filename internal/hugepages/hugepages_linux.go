package hugepages

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"sluice/internal/wait"
)

const (
	blockBytes = 2 << 20 // the size and the alignment of a huge page
	pageBytes  = 4 << 10
	blockPages = blockBytes / pageBytes

	// densePages of a block must be resident. A collapse fills in the others, and Go does not count them.
	densePages = blockPages * 15 / 16
)

// The pauses before a round over all blocks. Rounds repeat, because the heap grows, and because Go breaks a huge page
// up when it returns a part of it.
const (
	firstPause = time.Second
	usualPause = 10 * time.Second
	// After a shortage, each further try would make the kernel reclaim and compact the host's memory.
	shortagePause = time.Hour
)

// restFactor times as long as a collapse took, no other one follows: requests that touch its block wait for it.
const restFactor = 10

// system is the kernel's view of the process. Only the goroutine of [Run] calls it.
type system interface {
	blocks() []block
	residentPages(block) int
	collapse(block) error
}

// block is a part of the address space that one huge page could hold.
type block struct {
	address   uintptr
	isProgram bool // it is of the program's file; otherwise it is anonymous memory
}

// Run makes huge pages until ctx ends, but only while hasRoom reports that the process is far below its memory limit.
// It returns earlier if the host or GODEBUG forbids them, or the kernel cannot make them.
func Run(ctx context.Context, hasRoom func() bool) {
	if !allowed(os.DirFS(hostSettings), os.Getenv("GODEBUG")) {
		return
	}
	self, err := openProcess()
	if err != nil {
		return
	}
	defer self.close()
	c := collapser{system: self, hasRoom: hasRoom}
	c.run(ctx)
}

// support says whether the kernel can collapse a kind of block. The first clear result decides it.
type support uint8

const (
	untried support = iota
	supported
	unsupported
)

type collapser struct {
	system  system
	hasRoom func() bool

	anonymous support
	program   support // it depends on the kernel's build, and on the file system
}

func (c *collapser) run(ctx context.Context) {
	pause := firstPause
	for c.anonymous != unsupported && wait.Sleep(ctx, pause) == nil {
		pause = c.round(ctx)
	}
}

// round collapses the dense blocks, and returns the pause until the next round.
func (c *collapser) round(ctx context.Context) time.Duration {
	if !c.hasRoom() {
		return usualPause
	}
	for _, b := range wait.InSlices(c.system.blocks()) {
		kind := &c.anonymous
		if b.isProgram {
			kind = &c.program
		}
		if *kind == unsupported || c.system.residentPages(b) < densePages {
			continue
		}
		began := time.Now()
		err := c.system.collapse(b)
		switch {
		case err == nil:
			*kind = supported
		case errors.Is(err, unix.ENOMEM), errors.Is(err, unix.EBUSY): // of the host, and of the control group
			return shortagePause
		case !errors.Is(err, unix.EAGAIN) && *kind == untried:
			*kind = unsupported
		}
		if !c.rest(ctx, time.Since(began)) {
			break
		}
	}
	return usualPause
}

// rest waits after a collapse that took so long, and reports whether the round may go on.
func (c *collapser) rest(ctx context.Context, took time.Duration) bool {
	if took < 50*time.Microsecond { // nothing was copied, because the block was a huge page already
		return true
	}
	return wait.Sleep(ctx, restFactor*took) == nil && c.hasRoom()
}
