package lease

import (
	"time"

	"sluice/limiter/core"
)

// Of millions of keys, few are in use at any time. The lease of an idle key that has no tokens keeps only the node's
// uses. Its local bucket can be freed.

// How long a key must have been unused: a quarter of the window, within these bounds.
const (
	idleMin = 5 * time.Second
	idleMax = time.Minute
)

func (l *lease) idle() bool {
	_, idle := l.bucket.(*idleBucket)
	return idle
}

// mayIdle reports whether the lease may become idle. Without a local bucket, this node cannot say how much of
// the quota is left until a request asks for tokens. So much of it must be left.
func (l *lease) mayIdle(now Instant) bool {
	if l.idle() || l.lowered || l.presenting || l.former != nil || l.account.Tokens() > 0 {
		return false
	}
	limit := l.limit()
	return l.bucket.IdleFor(now) > min(max(limit.Window/4, idleMin), idleMax) &&
		l.account.Used() <= limit.Tokens/16 && l.pool >= limit.Tokens/4
}

// idleBucket is the LocalBucket of an idle lease: it has no tokens and no requests.
type idleBucket lease

func (b *idleBucket) Limit() Limit                                            { return b.limit() }
func (b *idleBucket) Rechecks() bool                                          { return false }
func (b *idleBucket) Reusable() bool                                          { return false }
func (b *idleBucket) TakeUses(now Instant, _ func(core.Stamp, int64)) Instant { return now }
func (b *idleBucket) Wanted() int64                                           { return core.ReportOnly }
func (b *idleBucket) Tokens() int64                                           { return 0 }
func (b *idleBucket) Withdraw(int64) int64                                    { return 0 }
func (b *idleBucket) Deliver(Instant, Response)                               {}
func (b *idleBucket) SetFree(int64, time.Duration)                            {}
func (b *idleBucket) IdleFor(Instant) time.Duration                           { return idleMax }
func (b *idleBucket) Release() bool                                           { return true }
