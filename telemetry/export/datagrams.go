package export

import (
	"context"
	"time"

	"sluice/internal/wait"
)

// UDP has no flow control: what does not fit into the buffer of the receiver's socket is lost. Linux's default holds
// about 90 lines. So lines are sent as soon as the log has flushed them, and in small groups.
const (
	// datagramGroup is how many datagrams are sent at once.
	datagramGroup = 16
	// maxSpread is the longest time over which the lines of a delivery are spread.
	maxSpread = 250 * time.Millisecond
)

// spread paces the datagrams of one delivery after the other.
type spread struct {
	began time.Time     // the last delivery
	each  time.Duration // for one of its lines
}

// begin spreads lines over half of the time in which they have come. So the sender is always faster than the log.
func (s *spread) begin(lines int) {
	now := time.Now()
	s.each = min(now.Sub(s.began)/2, maxSpread) / time.Duration(max(lines, 1))
	s.began = now
}

// await waits until line i is due. When ctx has ended, the write reports that.
func (s *spread) await(ctx context.Context, i int) {
	if i > 0 && i%datagramGroup == 0 {
		_ = wait.Sleep(ctx, time.Until(s.began.Add(time.Duration(i)*s.each)))
	}
}
