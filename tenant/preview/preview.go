package preview

import (
	"cmp"
	"context"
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
	// lookBack is how much usage is read. Windows of more than a week get longLookBack, which has a whole month
	// wherever that begins.
	lookBack     = 30 * 24 * time.Hour
	longLookBack = 62 * 24 * time.Hour
	// maxListed is the number of tenants that a result names.
	maxListed = 100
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
	Tier   *plan.Tier // as it would be
	Limit  string     // the name of one of its limits
	Routes []conf.Route

	PlanOf    func(tenant string) plan.Input // as it is now
	Deletions map[string][]time.Time         // of tenants, since [Query.Since]

	Now      time.Time
	Deadline time.Time // after it, the result has only the usage that has been read
}

// Result says whom a limit would have hit. Its numbers are lower bounds.
type Result struct {
	Limit   string   `json:"limit"`
	Unit    string   `json:"unit,omitempty"` // of the peaks; absent: requests
	Summary string   `json:"summary"`
	Days    int      `json:"days"`            // that were read; 0: usage cannot tell
	Total   int      `json:"total"`           // of the tenants that were hit
	Hours   int      `json:"hours,omitempty"` // in which any tenant was hit; only for a window of an hour
	Items   []Hit    `json:"items"`           // the highest peaks first
	Notes   []string `json:"notes,omitempty"`
}

// Hit is a tenant that has used more than the limit.
type Hit struct {
	Tenant   string    `json:"tenant"`
	Name     string    `json:"name,omitempty"`
	Windows  int       `json:"windows"` // in which it did so
	Peak     float64   `json:"peak"`    // the most in one window
	PeakFrom time.Time `json:"peak_from"`
}

// limitIn returns the limit as it would apply to a tenant. For the zero input, it is that of the tier.
func (q *Query) limitIn(in plan.Input) *plan.Limit {
	in.Tier = q.Tier
	limits := append(in.TierLimits(), in.SideLimits()...)
	at := slices.IndexFunc(limits, func(l plan.Limit) bool { return l.Name == q.Limit })
	return &limits[at]
}

// Since returns the time from which usage is read.
func (q *Query) Since() time.Time {
	l := q.limitIn(plan.Input{})
	if plan.Window(l.Present).Std() > conf.CalendarWeek.Std() {
		return q.Now.Add(-longLookBack)
	}
	return q.Now.Add(-lookBack)
}

// Run responds to a query. kept is nil if the node counts no usage.
func Run(ctx context.Context, q *Query, kept Usage) (*Result, error) {
	l := q.limitIn(plan.Input{})
	per := plan.Window(l.Present).Std()
	switch {
	case kept == nil:
		return cannotTell(l, "this node counts no usage"), nil
	case l.By != plan.ByTenant:
		return cannotTell(l, "it is not kept for each user"), nil
	case per < time.Hour:
		return cannotTell(l, "it is kept by the hour"), nil
	}
	daysDeadline := q.Deadline
	if per < 24*time.Hour { // the days alone would prove little
		daysDeadline = daysDeadline.Add(-ReadTime / 3)
	}
	var s search
	err := kept.ReadHistory(ctx, q.Since(), weigherOf(l, q.Routes), func(h *store.UsageHistory) {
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
		for _, at := range v.hits {
			hours[at] = true
		}
		if len(v.hits) > 0 {
			r.Items = append(r.Items, hitOf(t.id, v, l.Unit))
		} else if v.undecided {
			undecided++
		}
	}
	if judged == 0 {
		r = cannotTell(l, "it has no requests that this limit counts")
		r.noteGaps(s, 0)
		return r
	}
	slices.SortFunc(r.Items, func(a, b Hit) int {
		return cmp.Or(cmp.Compare(b.Peak, a.Peak), cmp.Compare(a.Tenant, b.Tenant))
	})
	r.Total = len(r.Items)
	r.Items = r.Items[:min(r.Total, maxListed)]
	if plan.Window(l.Present).Std() == time.Hour {
		r.Hours = len(hours)
	}
	oldest := time.Unix(s.history.Days[s.firstDay].Hours[0], 0)
	r.Days = max(1, int(math.Ceil(s.query.Now.Sub(oldest).Hours()/24)))
	r.summarize(l)
	r.noteGaps(s, undecided)
	r.noteTerms(l)
	return r
}

func hitOf(tenant string, v verdict, u conf.Unit) Hit {
	return Hit{
		Tenant: tenant, Windows: len(v.hits),
		Peak: v.peak.used / math.Pow10(int(u.Decimals)), PeakFrom: time.Unix(v.peak.from, 0).UTC(),
	}
}
