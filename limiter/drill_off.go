//go:build !not_for_release

package limiter

import (
	"context"

	"sluice/limiter/core"
)

// drill says whether the process takes part in drills, see drill.go. The released binary does not.
const drill = false

const drillAhead = 0

type drillRemote struct{}

func drillNow() int64 { return 0 }

func (l *Limiter) drillRecord(Instant, int64, []Charge, *Decision) {}

func (l *Limiter) drillFlood(context.Context) (wait func()) { return func() {} }

func (drillRemote) drillWithdraw(n int64) int64 { return n }

func (drillRemote) drillWithdrawn(int64) {}

func (drillRemote) drillUses(at core.Stamp, n int64) (core.Stamp, int64) { return at, n }
