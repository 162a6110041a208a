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

// Rounds over all blocks repeat, because the heap grows and shrinks.
const (
	firstPause = time.Second
	usualPause = 10 * time.Second
)

// shortagePause follows a lack of huge pages, because each try makes the kernel reclaim and compact the host's memory.
const shortagePause = time.Hour

// restFactor times as long as a collapse took, no other one follows: requests that touch its block wait for it.
const restFactor = 10

// system is the kernel's view of the process. Only the goroutine of [Run] calls it.
type system interface {
	blocks() []block
	residentPages(block) int
	collapse(block) error
	split(block)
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
	newCollapser(self, hasRoom).run(ctx)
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

	collapsed map[block]struct{}
	notBefore time.Time // of the next collapse
}

func newCollapser(s system, hasRoom func() bool) *collapser {
	return &collapser{system: s, hasRoom: hasRoom, collapsed: map[block]struct{}{}}
}

func (c *collapser) run(ctx context.Context) {
	for pause := firstPause; c.anonymous != unsupported; pause = usualPause {
		if wait.Sleep(ctx, pause) != nil {
			return
		}
		c.splitSparse()
		if time.Now().After(c.notBefore) && c.hasRoom() {
			c.collapseDense(ctx)
		}
	}
}

// splitSparse splits the huge pages of which Go has returned a part. Until memory is short, the kernel would keep them
// whole and charge them to the container, although the process's resident size has fallen.
func (c *collapser) splitSparse() {
	for b := range c.collapsed {
		if !b.isProgram && c.system.residentPages(b) < densePages {
			c.system.split(b)
			delete(c.collapsed, b)
		}
	}
}

func (c *collapser) collapseDense(ctx context.Context) {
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
			c.collapsed[b] = struct{}{}
		case errors.Is(err, unix.ENOMEM), errors.Is(err, unix.EBUSY): // of the host, and of the control group
			c.notBefore = time.Now().Add(shortagePause)
			return
		case !errors.Is(err, unix.EAGAIN) && *kind == untried:
			*kind = unsupported
		}
		if !c.rest(ctx, time.Since(began)) {
			return
		}
	}
}

// rest waits after a collapse that took so long, and reports whether the round may go on.
func (c *collapser) rest(ctx context.Context, took time.Duration) bool {
	if took < 50*time.Microsecond { // nothing was copied, because the block was a huge page already
		return true
	}
	return wait.Sleep(ctx, restFactor*took) == nil && c.hasRoom()
}
