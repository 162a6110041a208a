package preview

import (
	"fmt"
	"time"

	"sluice/conf"
	"sluice/tenant/plan"
)

// cannotTell returns the result for a limit about which usage says nothing.
func cannotTell(l *plan.Limit, why string) *Result {
	summary := fmt.Sprintf("Usage cannot tell whom %s would hit, because %s.", inWords(l), why)
	return &Result{Limit: l.Name, Unit: l.Unit.Name, Summary: summary, Items: []Hit{}}
}

func (r *Result) summarize(l *plan.Limit, capped bool) {
	const whyCapped = "it lacks any requests that today's limit may have rejected"
	past := "day"
	if r.Days > 1 {
		past = plural(r.Days, "day")
	}
	noun := "tenant"
	hit := plural(r.Total, "tenant")
	if r.Hours > 0 {
		hit += ", in " + plural(r.Hours, "hour")
	}
	switch {
	case r.Total > 0:
		r.Summary = fmt.Sprintf("In the last %s, %s would have hit at least %s.", past, inWords(l), hit)
		noun = "further tenant"
		if capped {
			r.note("Usage cannot tell about the other tenants, because %s.", whyCapped)
		}
	case capped:
		r.Summary = cannotTell(l, whyCapped).Summary
	case len(r.Spared) > 0:
		r.Summary = fmt.Sprintf("In the last %s, usage shows only tenants with a raise or credits above %s.",
			past, inWords(l))
	default:
		r.Summary = fmt.Sprintf("In the last %s, usage shows no tenant that %s would have hit. "+
			"It has only whole hours and days, so it can miss some.", past, inWords(l))
	}
	if len(r.Spared) > 0 {
		r.Summary += fmt.Sprintf(" It would hit %s when raises and credits end.", plural(len(r.Spared), noun))
	}
}

// noteGaps names the tenants and times that a search has not judged.
func (r *Result) noteGaps(s *search, undecided int) {
	if s.ownTerms > 0 {
		r.note("This leaves out %s with an override of this limit.", plural(s.ownTerms, "tenant"))
	}
	if s.firstDay > 0 {
		r.note("There was no time to read earlier days.")
	}
	if s.unread > 0 {
		r.note("There was time only for the hours of the busiest days, so the numbers may be higher.")
	}
	if s.hoursGone {
		r.note("The hours of older days are no longer kept: see usage.keep_hours.")
	}
	if undecided > 0 {
		r.note("%s may have been hit, too: usage exceeds the limit, but over more than one window.",
			plural(undecided, "other tenant"))
	}
}

// noteTerms says what counts as a hit.
func (r *Result) noteTerms(l *plan.Limit) {
	if len(l.Reserves) > 0 {
		r.note("A tenant counts only when it exceeds its overage, too. Others may be billed for more overage.")
	}
	if l.Present.Burst != nil || l.Present.Concurrent > 0 {
		r.note("Usage cannot tell about bursts and concurrent requests.")
	}
	r.note("Only served requests count, in the hour in which they ended, also if their tenant then had another tier.")
}

func (r *Result) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// inWords returns the size of a limit for a sentence, such as "300 an hour" or "20 USD a month".
func inWords(l *plan.Limit) string {
	size := conf.Amount(plan.Size(l.Present)).String()
	if l.Unit.Name != "" {
		size += " " + l.Unit.Name
	}
	per := plan.Window(l.Present)
	switch {
	case per.Calendar():
		return size + " a " + per.String()
	case per.Std() == time.Hour:
		return size + " an hour"
	}
	return size + " per " + per.String()
}

func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
