package hugepages

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

// model is a process whose blocks have the addresses 0, 1, 2 and so on. The first two are the program's.
type model struct {
	resident []int             // pages of each block
	errors   map[uintptr]error // of a collapse
	asked    []uintptr         // for a collapse
	splits   []uintptr
}

func (m *model) blocks() []block {
	var blocks []block
	for i := range m.resident {
		blocks = append(blocks, block{address: uintptr(i), isProgram: i < 2})
	}
	return blocks
}

func (m *model) residentPages(b block) int { return m.resident[b.address] }

func (m *model) collapse(b block) error {
	m.asked = append(m.asked, b.address)
	time.Sleep(time.Millisecond)
	return m.errors[b.address]
}

func (m *model) split(b block) { m.splits = append(m.splits, b.address) }

func TestWhichBlocksAreCollapsedInTwoRounds(t *testing.T) {
	full := []int{512, 512, 512, 512}
	const always = 1000
	for _, c := range []struct {
		name     string
		resident []int
		errors   map[uintptr]error
		roomFor  int // collapses
		want     []uintptr
		givesUp  bool
	}{
		{"dense ones", []int{512, 100, 0, 479, 480}, nil, always, []uintptr{0, 4, 0, 4}, false},
		{"none near the limit", full, nil, 0, nil, false},
		{"no more when memory grows", full, nil, 3, []uintptr{0, 1, 2}, false},
		{"an old kernel", full, map[uintptr]error{0: unix.EINVAL, 2: unix.EINVAL}, always, []uintptr{0, 2}, true},
		{"a sandbox", full, map[uintptr]error{0: unix.EPERM, 2: unix.EPERM}, always, []uintptr{0, 2}, true},
		{"not for files", full, map[uintptr]error{0: unix.EINVAL}, always, []uintptr{0, 2, 3, 2, 3}, false},
		{"one odd block", full, map[uintptr]error{3: unix.EINVAL}, always, []uintptr{0, 1, 2, 3, 0, 1, 2, 3}, false},
		{"a locked page", full, map[uintptr]error{2: unix.EAGAIN}, always, []uintptr{0, 1, 2, 3, 0, 1, 2, 3}, false},
		{"a fragmented host", full, map[uintptr]error{1: unix.ENOMEM}, always, []uintptr{0, 1}, false},
		{"a full control group", full, map[uintptr]error{0: unix.EBUSY}, always, []uintptr{0}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), firstPause+usualPause*3/2)
			defer cancel()
			m := &model{resident: c.resident, errors: c.errors}
			newCollapser(m, func() bool { return len(m.asked) < c.roomFor }).run(ctx)
			if !slices.Equal(m.asked, c.want) {
				t.Errorf("%s: asks for the blocks %v, want %v", c.name, m.asked, c.want)
			}
			if gaveUp := ctx.Err() == nil; gaveUp != c.givesUp {
				t.Errorf("%s: gives up: %t, want %t", c.name, gaveUp, c.givesUp)
			}
		})
	}
}

func TestAHugePageIsSplitOnceWhenPartsOfItAreReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{resident: []int{512, 512, 512, 512, 100}}
		hasRoom := true
		c := newCollapser(m, func() bool { return hasRoom })
		c.collapseDense(t.Context())

		m.resident, hasRoom = []int{100, 512, 100, 512, 100}, false
		ctx, cancel := context.WithTimeout(t.Context(), 3*usualPause)
		defer cancel()
		c.run(ctx)
		if want := []uintptr{2}; !slices.Equal(m.splits, want) {
			t.Errorf("splits the blocks %v, want %v", m.splits, want)
		}
	})
}
