package preview

import (
	"cmp"
	"slices"
	"time"

	"sluice/telemetry/usage"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// batchDays is the number of tenants' days that are grouped by their date, so that they need fewer queries.
const batchDays = 200

// search is one pass through the usage.
type search struct {
	query   *Query
	history *store.UsageHistory

	tenants   map[string]*tenant // nil for one that is not judged
	ownTerms  int                // tenants of the tier that are not judged
	firstDay  int                // the index of the oldest day that was read
	hoursGone bool               // hours that could have had a hit have expired
	unread    int                // days of tenants for whose hours there was no time
}

// tenant has the usage of a tenant that the limit applies to.
type tenant struct {
	id       string
	window   window
	size     float64 // with the overage, in steps
	since    int64   // earlier usage is that of a deleted tenant with the same id
	sparedBy string  // see [Hit]

	// These are by the index of the day.
	totals []float64
	hours  map[int][]float64
}

// busyDay is a day of a tenant whose hours may have a hit.
type busyDay struct {
	tenant *tenant
	day    int
	round  int // 0 for the tenant's busiest day, and 1 for its others
}

// readDays reads the totals of days, newest first.
func (s *search) readDays(deadline time.Time) {
	for i, day := range slices.Backward(s.history.Days) {
		for id, total := range s.history.Totals(day) {
			t, known := s.tenants[id]
			if !known {
				t = s.newTenant(id)
				s.tenants[id] = t
			}
			if t != nil && day.Hours[0] >= t.since {
				t.totals[i] = total
			}
		}
		s.firstDay = i
		if time.Now().After(deadline) {
			return
		}
	}
}

// newTenant returns nil for a tenant to which the limit does not apply as the tier has it.
func (s *search) newTenant(id string) *tenant {
	in := s.query.PlanOf(id)
	if id == "" || in.Tier == nil || in.Tier.Name != s.query.Tier.Name {
		return nil
	}
	l, _ := s.query.limitIn(in) // Run has found it
	if l.Source == plan.FromTenant {
		s.ownTerms++
		return nil
	}
	t := &tenant{id: id, totals: make([]float64, len(s.history.Days)), hours: map[int][]float64{}}
	if l.Raise != nil {
		t.sparedBy = "a raise"
		l.Present = l.Usual
	}
	if slices.ContainsFunc(l.Reserves, func(r plan.Limit) bool { return r.Credit != nil }) {
		t.sparedBy = "credits"
	}
	t.window = windowOf(l, in.Zones)
	t.size = sizeOf(l)
	for _, at := range s.query.Deletions[id] {
		t.since = max(t.since, at.Unix())
	}
	return t
}

// sizeOf returns how many steps a limit admits in each window, with its overage.
func sizeOf(l *plan.Limit) float64 {
	steps := l.InSteps().Requests
	for _, r := range l.Reserves {
		if r.Reserve == usage.Overage {
			steps += r.InSteps().Requests
		}
	}
	return float64(steps)
}

// readHours reads the hours of busy days. Each tenant's busiest day comes first, so that a search that runs out of time
// misses repeated hits rather than tenants.
func (s *search) readHours(per time.Duration) {
	var busy []busyDay
	for _, t := range s.tenants {
		if t != nil {
			busy = append(busy, s.busyDays(t, per)...)
		}
	}
	slices.SortFunc(busy, func(a, b busyDay) int { return cmp.Or(cmp.Compare(a.round, b.round), busiestFirst(a, b)) })
	s.unread = len(busy)
	for batch := range slices.Chunk(busy, batchDays) {
		for i, ids := range tenantsByDay(batch) {
			for id, hours := range s.history.Hours(s.history.Days[i], ids) {
				s.tenants[id].hours[i] = hours
			}
			s.unread -= len(ids)
			if time.Now().After(s.query.Deadline) {
				return
			}
		}
	}
}

func busiestFirst(a, b busyDay) int {
	return cmp.Compare(b.tenant.totals[b.day], a.tenant.totals[a.day])
}

// busyDays returns the days of a tenant whose hours can tell more than their totals, for windows of a length.
func (s *search) busyDays(t *tenant, per time.Duration) (busy []busyDay) {
	for i, day := range s.history.Days {
		switch {
		case t.totals[i] == 0 || t.window.contains(spanOf(day, 0)):
		case t.mostAround(i, per) <= t.size:
		case day.HoursExpired:
			s.hoursGone = true
		default:
			busy = append(busy, busyDay{tenant: t, day: i})
		}
	}
	slices.SortFunc(busy, busiestFirst)
	for i := range busy {
		busy[i].round = min(i, 1)
	}
	return busy
}

// mostAround returns an upper bound for the whole hours of any window that has an hour of a day.
func (t *tenant) mostAround(day int, per time.Duration) (most float64) {
	reach := 0
	if per > time.Hour {
		reach = 1 + int(per/(24*time.Hour))
	}
	from := max(0, day-reach)
	to := min(len(t.totals), day+reach+1)
	for _, total := range t.totals[from:to] {
		most += total
	}
	return most
}

func tenantsByDay(batch []busyDay) map[int][]string {
	byDay := map[int][]string{}
	for _, b := range batch {
		byDay[b.day] = append(byDay[b.day], b.tenant.id)
	}
	return byDay
}

func spanOf(day store.UsageDay, used float64) span {
	return span{from: day.Hours[0], to: day.Hours[len(day.Hours)-1] + usage.Hour, used: used}
}

// spans returns the tenant's usage in order, as finely as it was read.
func (t *tenant) spans(days []store.UsageDay) (spans []span) {
	for i, day := range days {
		hours, wereRead := t.hours[i]
		if !wereRead {
			spans = append(spans, spanOf(day, t.totals[i]))
		}
		for j, used := range hours {
			spans = append(spans, span{from: day.Hours[j], to: day.Hours[j] + usage.Hour, used: used})
		}
	}
	spans = slices.DeleteFunc(spans, func(s span) bool { return s.used == 0 })
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	return spans
}
