package preview

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"sluice/conf"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// ReadTime is how long a preview may read usage, so that an operator has it within two seconds.
const ReadTime = 1500 * time.Millisecond

const (
	// lookBack is how much usage is read.
	lookBack = 30 * 24 * time.Hour
	// MaxLookBack is for windows of more than a week. It has a whole month, wherever that begins.
	MaxLookBack = 62 * 24 * time.Hour
	// DefaultTop is the number of tenants that a result names, unless the query has another.
	DefaultTop = 100
)

// Usage is the usage that a node keeps.
type Usage interface {
	// ReadHistory is [store.Store.ReadUsageHistory]. It may block.
	ReadHistory(ctx context.Context, since time.Time, weigh store.Weigh, read func(*store.UsageHistory)) error
	// HasAllNodes reports whether the history has the requests of the whole cluster.
	HasAllNodes() bool
}

// Query asks whom one limit of a tier would have hit.
type Query struct {
	Tier     *plan.Tier // as it would be
	Limit    string     // the name of one of its limits
	Enforced *plan.Tier // as it is now; nil: it is new, or rejects nothing
	Routes   []conf.Route
	Top      int // how many tenants each list of the result names; 0: DefaultTop

	PlanOf    func(tenant string) plan.Input // as it is now
	Deletions map[string][]time.Time         // of tenants, within MaxLookBack

	Now      time.Time
	Deadline time.Time // after it, the result has only the usage that has been read
}

// Result says whom a limit would have hit. Its numbers are lower bounds.
type Result struct {
	Limit   string   `json:"limit"`
	Unit    string   `json:"unit,omitempty"` // of the peaks; absent: requests
	Summary string   `json:"summary"`
	Days    int      `json:"days"`             // that were read; 0: usage cannot tell
	Total   int      `json:"total"`            // of the tenants that were hit
	Hours   int      `json:"hours,omitempty"`  // in which any tenant was hit; only for a window of an hour
	Items   []Hit    `json:"items"`            // the highest peaks first
	Spared  []Hit    `json:"spared,omitempty"` // they would be hit later, and are not in Total
	Notes   []string `json:"notes,omitempty"`

	SparedTotal int `json:"spared_total,omitempty"` // of the spared tenants, listed or not
}

// Hit is a tenant that has used more than the limit.
type Hit struct {
	Tenant   string    `json:"tenant"`
	Name     string    `json:"name,omitempty"`
	Windows  int       `json:"windows"` // in which it did so
	Peak     float64   `json:"peak"`    // the most in one window
	PeakFrom time.Time `json:"peak_from"`
	SparedBy string    `json:"spared_by,omitempty"` // "a raise" or "credits", which give it more for now
}

// limitIn returns the limit as it would apply to a tenant. For the zero input, it is that of the tier.
func (q *Query) limitIn(in plan.Input) (l *plan.Limit, found bool) {
	in.Tier = q.Tier
	limits := append(in.TierLimits(), in.SideLimits()...)
	at := slices.IndexFunc(limits, func(l plan.Limit) bool { return l.Name == q.Limit })
	if at < 0 {
		return nil, false
	}
	return &limits[at], true
}

// isCapped reports whether an enforced limit has kept usage from exceeding l.
func (q *Query) isCapped(l *plan.Limit) bool {
	return slices.ContainsFunc(plan.Input{Tier: q.Enforced}.TierLimits(), func(enforced plan.Limit) bool {
		sameRoutes := len(enforced.Routes) == 0 || slices.Equal(enforced.Routes, l.Routes)
		sameUnit := enforced.OfTier.Unit == l.OfTier.Unit
		windows := math.Ceil(l.OfTier.Per.Std().Seconds() / enforced.OfTier.Per.Std().Seconds())
		return sameRoutes && sameUnit && windows*sizeOf(&enforced) <= sizeOf(l)
	})
}

// Run responds to a query. kept is nil if the node counts no usage.
func Run(ctx context.Context, q *Query, kept Usage) (*Result, error) {
	l, found := q.limitIn(plan.Input{})
	if !found {
		return nil, fmt.Errorf("preview: the tier %s has no limit %q", q.Tier.Name, q.Limit)
	}
	per := plan.Window(l.Present).Std()
	switch {
	case kept == nil:
		return cannotTell(l, "this node counts no usage"), nil
	case l.By != plan.ByTenant:
		return cannotTell(l, "it is not kept for each user"), nil
	case per < time.Hour:
		return cannotTell(l, "it is kept by the hour"), nil
	}
	since := q.Now.Add(-lookBack)
	if per > conf.CalendarWeek.Std() {
		since = q.Now.Add(-MaxLookBack)
	}
	daysDeadline := q.Deadline
	if per < 24*time.Hour { // the days alone would prove little
		daysDeadline = daysDeadline.Add(-ReadTime / 3)
	}
	var s search
	err := kept.ReadHistory(ctx, since, weigherOf(l, q.Routes), func(h *store.UsageHistory) {
		s = search{query: q, history: h, tenants: map[string]*tenant{}}
		s.readDays(daysDeadline)
		s.readHours(per)
	})
	if err != nil {
		return nil, err
	}
	r := s.result(l)
	if !kept.HasAllNodes() {
		r.note("The nodes have no common database, so this has only the requests to one node.")
	}
	return r, nil
}

// result judges the usage that has been read.
func (s *search) result(l *plan.Limit) *Result {
	r := &Result{Limit: l.Name, Unit: l.Unit.Name, Items: []Hit{}}
	hours := map[int64]bool{}
	var judged, undecided int
	for _, t := range s.tenants {
		if t == nil || slices.Max(t.totals) == 0 {
			continue
		}
		judged++
		v := judge(t.spans(s.history.Days), t.window, t.size)
		switch {
		case len(v.hits) > 0 && t.sparedBy != "":
			r.Spared = append(r.Spared, hitOf(t, v, l.Unit))
		case len(v.hits) > 0:
			r.Items = append(r.Items, hitOf(t, v, l.Unit))
			for _, at := range v.hits {
				hours[at] = true
			}
		case v.undecided:
			undecided++
		}
	}
	if judged == 0 {
		r = cannotTell(l, "it has no requests that this limit counts")
		r.noteGaps(s, 0)
		return r
	}
	r.Total = len(r.Items)
	r.SparedTotal = len(r.Spared)
	if plan.Window(l.Present).Std() == time.Hour {
		r.Hours = len(hours)
	}
	oldest := time.Unix(s.history.Days[s.firstDay].Hours[0], 0)
	r.Days = max(1, int(math.Ceil(s.query.Now.Sub(oldest).Hours()/24)))
	r.summarize(l, s.query.isCapped(l))
	r.Items = s.query.highest(r.Items)
	r.Spared = s.query.highest(r.Spared)
	r.noteGaps(s, undecided)
	r.noteTerms(l)
	return r
}

// highest returns the hits that a result lists.
func (q *Query) highest(hits []Hit) []Hit {
	slices.SortFunc(hits, func(a, b Hit) int {
		return cmp.Or(cmp.Compare(b.Peak, a.Peak), cmp.Compare(a.Tenant, b.Tenant))
	})
	return hits[:min(len(hits), cmp.Or(q.Top, DefaultTop))]
}

func hitOf(t *tenant, v verdict, u conf.Unit) Hit {
	return Hit{
		Tenant: t.id, SparedBy: t.sparedBy, Windows: len(v.hits),
		Peak: v.peak.used / math.Pow10(int(u.Decimals)), PeakFrom: time.Unix(v.peak.from, 0).UTC(),
	}
}
