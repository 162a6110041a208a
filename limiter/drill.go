//go:build not_for_release

package limiter

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"sluice/conf"
	"sluice/limiter/core"
	"sluice/loadtest/limits/decisionlog"
)

// drill says that this binary takes part in drills. It writes its decisions to a file, for the oracle of
// loadtest/limits. It can also be given a bug, to show that the oracle finds it. The environment is read
// once:
//
//	SLUICE_DRILL_LOG=DIR      one file for each process, PID.decisions
//	SLUICE_DRILL_BUG=NAME     double-return, early-stamp
//	SLUICE_DRILL_FLOOD="PER_SECOND TENANTS LIMIT WINDOW"   see drillFlood
//	SLUICE_DRILL_AHEAD=7m     how far the limiter's wall clock is ahead
const drill = true

var drillAhead, _ = time.ParseDuration(os.Getenv("SLUICE_DRILL_AHEAD"))

// drillCapacity is the greatest number of decisions of one process. Each takes 40 bytes until it has been
// read.
const drillCapacity = 1 << 27

var drillLog = sync.OnceValue(func() *decisionlog.Writer {
	dir := os.Getenv("SLUICE_DRILL_LOG")
	if dir == "" {
		return nil
	}
	w, err := decisionlog.Create(filepath.Join(dir, fmt.Sprintf("%d.decisions", os.Getpid())), drillCapacity)
	if err != nil {
		panic("drill: " + err.Error()) // a drill without this file proves nothing
	}
	return w
})

// drillOrigin is the zero of Instant.MonoNS on CLOCK_MONOTONIC. The least of several readings is the most
// exact one.
var drillOrigin = sync.OnceValue(func() int64 {
	least := int64(math.MaxInt64)
	for range 100 {
		here := Now().MonoNS
		least = min(least, decisionlog.NowNS()-here)
	}
	return least
})

func drillNow() int64 { return Now().MonoNS }

// drillRecord writes one record for each charge that the decision depends on: all of an admitted request, and
// those of a refused request that did not fit.
func (l *Limiter) drillRecord(now Instant, began int64, charges []Charge, d *Decision) {
	w := drillLog()
	if w == nil {
		return
	}
	end := drillNow()
	took := min(max(0, end-now.MonoNS), math.MaxUint32)
	wait := min(max(0, end-began), math.MaxUint32)
	for i := range charges {
		ch := &charges[i]
		admitted := d.Admitted && d.WouldRefuse&(1<<i) == 0
		refusedByOther := !d.Admitted && d.Quotas[i].Wait == 0
		if ch.Cost <= 0 || refusedByOther {
			continue
		}
		w.Add(decisionlog.Record{
			BeforeNS: now.MonoNS + drillOrigin(), TookNS: uint32(took), WaitNS: uint32(wait),
			Cost: uint32(min(ch.Cost, math.MaxUint32)), Key: ch.Key[0], Limit: uint32(ch.Rule.limit.Tokens),
			WindowMS: uint32(min(ch.Rule.window/time.Millisecond, math.MaxUint32)),
			Admitted: admitted, Zone: uint8(d.Zone),
		})
	}
}

var drillBug = os.Getenv("SLUICE_DRILL_BUG")

// drillRemote is the state that the bugs add to a remoteSource.
type drillRemote struct {
	doubled int64 // tokens that were given back and kept
}

// drillWithdraw returns how many of n tokens Withdraw may take out. Each token is doubled only once. mu is
// held.
func (s *remoteSource) drillWithdraw(n int64) int64 {
	if s.doubled > 0 {
		return 0
	}
	return n
}

// drillWithdrawn is called after k tokens were given back. With double-return they can still be spent, and
// that use is not reported. mu is held.
func (s *remoteSource) drillWithdrawn(k int64) {
	if drillBug == "double-return" {
		s.extra += k
		s.doubled += k
		s.b.account.Held += k // Withdraw subtracts it
	}
}

// drillUses changes what TakeUses reports. With early-stamp, each use seems a fifth of a window older than it
// is. mu is held.
func (s *remoteSource) drillUses(at core.Stamp, n int64) (core.Stamp, int64) {
	switch drillBug {
	case "double-return":
		hidden := min(s.doubled, n)
		s.doubled -= hidden
		n -= hidden
	case "early-stamp":
		l := s.Limit()
		at -= core.Stamp(int64(l.Window) / 5 / int64(l.Tick()))
	}
	return at, n
}

// drillFlood calls Decide so many times a second, far more often than clients could by HTTP on the same
// machine. Some tenants use little of their quota, and others ask for many times as much. It ends with ctx,
// or when another process takes over.
func (l *Limiter) drillFlood(ctx context.Context) (wait func()) {
	text := os.Getenv("SLUICE_DRILL_FLOOD")
	if text == "" {
		return func() {}
	}
	var perSecond, tenants int
	var limit int64
	var window string
	_, err := fmt.Sscan(text, &perSecond, &tenants, &limit, &window)
	per, err2 := time.ParseDuration(window)
	rule, err3 := Compile("flood", conf.Limit{Requests: limit, Per: conf.Period(per)})
	if err := errors.Join(err, err2, err3); err != nil {
		panic("drill: SLUICE_DRILL_FLOOD: " + err.Error())
	}
	const askers, pause = 64, 10 * time.Millisecond
	keys := make([]Key, tenants)
	for i := range keys {
		keys[i] = l.KeyString(rule, strconv.Itoa(i))
	}
	var all sync.WaitGroup
	for range askers {
		all.Go(func() {
			var d Decision
			tick := time.NewTicker(pause)
			defer tick.Stop()
			for owed := 0.0; ; {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				if l.handover.Load() != nil {
					return
				}
				for owed += float64(perSecond) * pause.Seconds() / askers; owed >= 1; owed-- {
					x := rand.Float64() // squared, so that tenants get from half of the mean to many times it
					l.Decide(Now(), []Charge{{Rule: rule, Key: keys[int(x*x*float64(tenants))], Cost: 1}}, &d)
				}
			}
		})
	}
	return all.Wait
}
