package limiter

import "time"

// MaxCharges is the greatest number of charges of one request. Decision.WouldRefuse has a bit for each.
const MaxCharges = 8

// fewCharges is more charges than most requests have. A decision prepares room for more only when it needs it.
const fewCharges = 4

// Charge is what one request costs under one rule.
type Charge struct {
	Rule *Rule
	Key  Key
	// Cost is the number of tokens taken when the request is admitted. With 0, the charge takes nothing,
	// never refuses and adds no bucket, but its Quota is filled in. Negative is 0.
	Cost int64
	// Shadow reports and never refuses. What would be refused takes nothing, like every refused request. So
	// the window has what it would have if the limit were enforced, and when that happens later, it is
	// neither empty nor above the limit. An emergency bypass is the same: every charge of the request is in
	// shadow mode.
	Shadow bool
	// BurstPaid says that [Limiter.PayBurst] has charged the burst.
	BurstPaid bool
	// Hold, unless it is zero, sets tokens aside for a request whose cost is known only afterwards. Cost is then the
	// least that must be free, and what the burst is charged.
	Hold Hold
}

// least is the number of tokens without which the charge does not fit.
func (ch *Charge) least() int64 {
	if ch.Hold.Whole && ch.Cost > 0 {
		return max(ch.Cost, ch.Hold.Tokens)
	}
	return max(0, ch.Cost)
}

// Zone is how a limit was decided.
type Zone uint8

const (
	// Green: there were enough local tokens.
	Green Zone = iota
	// Amber: the authority of the key was asked, whatever it answered.
	Amber
	// Red: the limit is known to be used up. Nothing was asked, and nothing was written.
	Red
)

// String returns green, amber or red.
func (z Zone) String() string { return [...]string{"green", "amber", "red"}[min(z, Red)] }

// Quota is the state of one charge after a decision.
type Quota struct {
	Limit     int64 // tokens per window
	Remaining int64 // tokens left now, 0 to Limit
	// ResetAfter is the time until the next used quota comes back: until the oldest use leaves a sliding
	// window, or a fixed window ends. 0: nothing is used. By the calendar it is the time until the period
	// ends, used or not.
	ResetAfter time.Duration
	// Wait is the time until this charge would be admitted if nobody else used the key; 0 unless the charge
	// did not fit. For a cost that can never fit it is one window.
	Wait time.Duration
	// BurstLimit and BurstRemaining are the burst's size and what is left of it; 0 and 0 without a burst
	// limit.
	BurstLimit, BurstRemaining int64
	// BurstRefused says that the burst was too small, and not the quota.
	BurstRefused bool
	// Unanswered says that the charge did not fit because no authority answered. Whether the quota is used up
	// is not known.
	Unanswered bool
	// Held is the number of tokens that were set aside for the Hold of an admitted charge.
	Held int64
	// Zone is that of this charge; the Decision has the request's.
	Zone Zone
}

// Decision is the result of Decide. The caller owns it and may reuse it: Decide sets every field.
type Decision struct {
	Admitted bool
	Zone     Zone
	// Tightest is the index of the charge whose numbers the next fields show. For a refusal it is the charge
	// with the longest wait, otherwise the one with the smallest share of its limit left. Enforced charges
	// take precedence over those in shadow mode. -1 without charges.
	Tightest int
	// Limit and Remaining are those of the tightest charge: of its burst when the burst refused, otherwise of
	// its quota.
	Limit, Remaining int64
	// ResetUnixSec is when the next used quota of the tightest charge comes back, in seconds since 1970,
	// rounded up.
	ResetUnixSec int64
	// RetryAfter is above 0 only for a refusal. After it, the same request fits every charge, unless others
	// use the same keys. Round it up for the header.
	RetryAfter time.Duration
	// WouldRefuse has bit i set when shadow charge i did not fit.
	WouldRefuse uint8
	// N is the number of charges. Quotas[:N] are in the same order.
	N      int
	Quotas [MaxCharges]Quota

	moved  bool // the buckets have moved to another process: see Handover
	waited waitTime
}

// waitTime is how long a request has waited for authorities.
type waitTime struct {
	total time.Duration
	brief bool // it ends with waitBudget, even if an authority is expected
}

// Forget makes d a decision without charges. It is cheaper than a zero Decision, because it leaves Quotas as they are.
func (d *Decision) Forget() {
	d.Admitted = false
	d.Tightest = 0
	d.WouldRefuse = 0
	d.N = 0
}

// Usage is the state of one bucket, for operators.
type Usage struct {
	Limit      int64
	Used       int64 // inside the window; above Limit after the limit was lowered
	Remaining  int64
	ResetAfter time.Duration // until the next used quota comes back; 0: nothing is used
	Known      bool          // whether the bucket exists
}

// Stats are counters since New, and gauges.
type Stats struct {
	// Decisions counts answers by zone and by whether they admitted.
	Decisions [3]struct{ Admitted, Refused uint64 }
	// Keys and Addresses are the buckets held now.
	Keys, Addresses int64
	// Expired counts keys dropped because nothing in them was used any more.
	Expired uint64
	// Overflowed counts charges to keys that got no bucket because the table was full.
	Overflowed uint64
	// Durable is the state of the storage on disk.
	Durable DurableStats
	// Cluster is the state of the authority.
	Cluster ClusterStats
}
