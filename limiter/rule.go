package limiter

import (
	"errors"
	"fmt"
	"math"
	"time"

	"sluice/conf"
	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// Bounds of what Compile accepts.
const (
	// MaxRequests is the largest quota. It keeps every sum of uses in 32 bits.
	MaxRequests = math.MaxInt32
	// MinWindow and MaxWindow bound a quota's window.
	MinWindow = time.Second
	MaxWindow = 366 * 24 * time.Hour
)

// Rule is one compiled limit. It is immutable, and any number of keys and goroutines may share it.
//
// Two rules with the same id count together, because a key is made of the id and not of the numbers. So a
// tenant that changes tier, or a tier whose quota changes, keeps what it has used. Name rules after what they
// count ("tenant", "route:/export"), not after the tier.
type Rule struct {
	id     string
	digest uint64 // of id, the start of every key of this rule
	window time.Duration
	fixed  bool

	calendar         *calendar        // nil: the window has a fixed length
	beginsNS, endsNS int64            // of a period of the calendar, Unix time; 0 and 0 otherwise
	zones            *conf.MonthZones // by which that period was found; nil: none

	limit    core.Limit
	revision uint64 // of the configuration; see CompileRevision
	spent    int64  // see WithSpent
	unitNS   int64  // length of a tick: that of lease.Limit, or a whole fixed window

	// Burst limit (GCRA); intervalNS is 0 when there is none.
	intervalNS  int64 // the time in which one request comes back, rounded up
	toleranceNS int64 // size × intervalNS
	burst       int64 // size
}

// Compile checks l and turns it into a Rule called id. Zero fields have the defaults that conf documents.
// Errors name the field (requests, per, window, burst.rate, burst.size) and the valid values.
func Compile(id string, l conf.Limit) (*Rule, error) { return CompileRevision(id, l, 0) }

// CompileRevision is Compile for nodes that may have different configurations for a while: of two limits of a
// key, the authority uses the one with the higher revision. With equal revisions, each node uses its own
// limit. A revision is a time in Unix milliseconds, and overrules lower ones for 31 days.
func CompileRevision(id string, l conf.Limit, revision uint64) (*Rule, error) {
	window := l.Per.Std()
	if window == 0 {
		window = time.Hour
	}
	var errs []error
	if id == "" {
		errs = append(errs, errors.New("a rule needs an id"))
	}
	if l.Requests < 1 || l.Requests > MaxRequests {
		errs = append(errs, fmt.Errorf("requests: %d is outside 1 to %d", l.Requests, int64(MaxRequests)))
	}
	if window < MinWindow || window > MaxWindow {
		errs = append(errs, fmt.Errorf("per: %v is outside %v to %v", window, MinWindow, MaxWindow))
	}
	if l.Window != "" && l.Window != "sliding" && l.Window != "fixed" {
		errs = append(errs, fmt.Errorf("window: %q is neither sliding nor fixed", l.Window))
	}
	r := &Rule{id: id, digest: digest(id), window: window, fixed: l.Window == "fixed", revision: revision}
	if l.Per.Calendar() {
		zone, err := conf.TimeZone(l.TimeZone)
		errs = append(errs, err)
		r.calendar = &calendar{period: l.Per, zone: zone}
		r.fixed = false
	} else if l.TimeZone != "" {
		errs = append(errs, errors.New("a time zone is for per: day, week or month; other windows have no date"))
	}
	if l.Per.Calendar() && l.Window == "sliding" {
		errs = append(errs, fmt.Errorf("a %v of the calendar does not slide: leave window out, or write per: 30d", l.Per))
	}
	if l.Burst != nil {
		errs = append(errs, r.compileBurst(*l.Burst))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("limit %q: %w", id, err)
	}

	r.limit.Tokens = l.Requests
	r.finish()
	return r, nil
}

// finish computes what follows from the window.
func (r *Rule) finish() {
	if r.fixed {
		// A fixed window is a sliding one whose tick is the window and whose span is 0: a use counts until
		// its tick ends.
		r.unitNS, r.limit.Span = int64(r.window), 0
		return
	}
	r.unitNS = int64(lease.Limit{Window: r.window}.Tick())
	// Rounded up, so that a token never comes back early.
	r.limit.Span = core.Stamp((int64(r.window) + r.unitNS - 1) / r.unitNS)
}

// compileBurst sets the numbers of the burst limit.
func (r *Rule) compileBurst(b conf.Burst) error {
	rate := float64(b.Rate)
	if !(rate >= 1e-6 && rate <= 1e9) {
		return fmt.Errorf("burst.rate: %v a second is outside 0.000001 to 1000000000", rate)
	}
	size := b.Size
	if size == 0 {
		size = max(1, int64(rate))
	}
	// Rounded up: the rate is never above the configured one, and a request comes back at most one nanosecond
	// late.
	interval := int64(math.Ceil(float64(time.Second) / rate))
	if size < 1 || size > MaxRequests || size > int64(MaxWindow)/interval {
		return fmt.Errorf("burst.size: %d is outside 1 to %d, or takes longer than %v to come back at this rate",
			size, int64(MaxRequests), MaxWindow)
	}
	r.burst = size
	r.intervalNS = interval
	r.toleranceNS = size * interval
	return nil
}

// WithSpent returns r for a key of which n tokens are known to be used, by a record that outlasts all nodes. An
// authority of a cluster that counts fewer adds the rest before it grants.
func (r *Rule) WithSpent(n int64) *Rule {
	own := *r
	own.spent = min(n, MaxRequests)
	return &own
}

// Spent returns the argument of WithSpent, or 0.
func (r *Rule) Spent() int64 { return r.spent }

// Limit returns the requests per window.
func (r *Rule) Limit() int64 { return r.limit.Tokens }

// Window returns the length of the window. For a rule that [Rule.In] returned, it is that of its period.
func (r *Rule) Window() time.Duration {
	if r.beginsNS != 0 {
		return time.Duration(r.endsNS - r.beginsNS)
	}
	return r.window
}

// Burst returns how many requests may come at once and the time after which
// each comes back; 0 and 0 when the rule has no burst limit.
func (r *Rule) Burst() (size int64, interval time.Duration) {
	return r.burst, time.Duration(r.intervalNS)
}

// at returns the present in the rule's ticks, and the time since that tick began.
func (r *Rule) at(now Instant) (tick core.Stamp, offsetNS int64) {
	// Division by a constant is a multiplication; by a variable it takes five times as long.
	switch ns := now.MonoNS; r.unitNS {
	case 1e6:
		return core.Stamp(ns / 1e6), ns % 1e6
	case 1e7:
		return core.Stamp(ns / 1e7), ns % 1e7
	case 1e8:
		return core.Stamp(ns / 1e8), ns % 1e8
	default: // a fixed window, which is at least MinWindow
		return core.Stamp(now.UnixNS / r.unitNS), now.UnixNS % r.unitNS
	}
}

// until is the time until uses with the stamp at leave the window; 0 when they may leave now.
func (r *Rule) until(at, tick core.Stamp, offsetNS int64) time.Duration {
	return time.Duration(max(0, int64(int32(at+r.limit.Span-tick))*r.unitNS-offsetNS))
}

// slack is how many ticks a bucket may be ahead of the present because requests overtook each other. A
// greater difference means that ticks have wrapped, or that a clock was set back.
func (r *Rule) slack() core.Stamp {
	if r.fixed {
		return 1
	}
	return slidingSlack
}

const slidingSlack = 1 << 20

// sameTicks reports whether stamps of r and o have the same meaning.
func (r *Rule) sameTicks(o *Rule) bool { return r.unitNS == o.unitNS }

// quotaWait is the time until c fits an account that has too few free tokens for it.
func (r *Rule) quotaWait(a *core.Account, c int64, tick core.Stamp, offsetNS int64) time.Duration {
	if c > r.limit.Tokens {
		return r.window // it never fits
	}
	if at, ok := a.Fits(r.limit, c); ok {
		return max(1, r.until(at, tick, offsetNS))
	}
	return max(1, r.until(tick+1-r.limit.Span, tick, offsetNS))
}

// burstWait is the time until c fits a burst that will be full again at full; 0: now. It also sets the
// burst's numbers in q.
func (r *Rule) burstWait(full int64, now Instant, c int64, q *Quota) time.Duration {
	q.BurstLimit = r.burst
	if r.intervalNS == 0 {
		q.BurstRemaining = 0
		return 0
	}
	q.BurstRemaining = core.BurstLeft(full, now.MonoNS, r.intervalNS, r.toleranceNS)
	if c > r.burst {
		return time.Duration(r.toleranceNS) // it never fits
	}
	_, wait := core.Burst(full, now.MonoNS, r.intervalNS, r.toleranceNS, c)
	return time.Duration(wait)
}

// fillUnused fills in q for a bucket that does not exist.
func (r *Rule) fillUnused(q *Quota) {
	*q = Quota{
		Limit: r.limit.Tokens, Remaining: r.limit.Tokens,
		BurstLimit: r.burst, BurstRemaining: r.burst,
	}
}

// ResetAfter is the time until the next used quota comes back. after is the same by the stamps of a node,
// which are rounded up by a tick.
func (r *Rule) ResetAfter(now Instant, after time.Duration) time.Duration {
	if r.endsNS != 0 {
		return time.Duration(max(1, r.endsNS-now.UnixNS))
	}
	return min(after, r.window)
}
