package oracle

import (
	"slices"
	"time"

	"sluice/limiter"
)

// Summary is the result of a run.
type Summary struct {
	Keys               int
	Requests, Refusals int64
	Admitted, Exact    int64
	Needless           int64
	// Excess is the greatest excess of a key, and ExcessShare the greatest share of a key's limit.
	Excess      int64
	ExcessShare float64
	// CalmRequests and CalmRefusals are those of keys that never asked for more than 85 % of their limit.
	CalmRequests, CalmRefusals int64
	// Local is the number of decisions without a message to another process.
	Local int64
	// WaitP50 and WaitP999 are times in the limiter, and AmberP999 those of decisions with a message.
	WaitP50, WaitP999, AmberP999, WaitMax time.Duration
}

// calmShare is the share of its limit up to which a key should never be refused.
const calmShare = 0.85

// Summarize checks the decisions of a run.
func Summarize(decisions []Decision) Summary {
	var s Summary
	for _, k := range Judge(decisions) {
		s.Keys++
		s.Requests += k.Requests
		s.Refusals += k.Refusals
		s.Admitted += k.Admitted
		s.Exact += k.Exact
		s.Needless += k.Needless
		s.Excess = max(s.Excess, k.Excess())
		s.ExcessShare = max(s.ExcessShare, float64(k.Excess())/float64(k.Limit))
		if k.Calm(calmShare) {
			s.CalmRequests += k.Requests
			s.CalmRefusals += k.Refusals
		}
	}
	var all, amber []uint32
	for i := range decisions {
		d := &decisions[i]
		all = append(all, d.WaitNS)
		if d.Zone == uint8(limiter.Amber) {
			amber = append(amber, d.WaitNS)
		} else {
			s.Local++
		}
	}
	slices.Sort(all)
	slices.Sort(amber)
	s.WaitP50 = Quantile(all, 0.5)
	s.WaitP999 = Quantile(all, 0.999)
	s.WaitMax = Quantile(all, 1)
	s.AmberP999 = Quantile(amber, 0.999)
	return s
}

// Throughput is the admitted cost as a share of what an exact log would admit.
func (s *Summary) Throughput() float64 {
	if s.Exact == 0 {
		return 1
	}
	return float64(s.Admitted) / float64(s.Exact)
}

// Quantile returns a quantile of sorted times in nanoseconds, by nearest rank.
func Quantile[T uint32 | time.Duration](sorted []T, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return time.Duration(sorted[min(len(sorted)-1, int(q*float64(len(sorted))))])
}
