package detector

import (
	"cmp"
	"slices"
	"time"

	"sluice/waf/bans"
)

// suspectFrom is the number of faults from which a client is a suspect. Nearly every client has one now and then.
const suspectFrom = 2

// Suspect is a client that had several faults recently.
type Suspect struct {
	Target bans.Target
	Rule   Rule
	What   string    // what the rule counts
	Count  float64   // within the rule's time
	Limit  float64   // the count that makes a finding
	Seen   time.Time // the last fault
}

// Suspects returns up to n clients with several faults. Those closest to a finding come first.
func (d *Detector) Suspects(now time.Time, n int) []Suspect {
	s := d.settings.Load()
	if s.off {
		return nil
	}
	var list []Suspect
	for i := range d.windows.shards {
		sh := &d.windows.shards[i]
		sh.mu.Lock()
		for _, c := range sh.entries {
			if c.target.Value != "" {
				list = c.appendSuspects(list, s, now.UnixNano())
			}
		}
		sh.mu.Unlock()
	}
	slices.SortFunc(list, func(a, b Suspect) int {
		return cmp.Or(
			cmp.Compare(b.Count/b.Limit, a.Count/a.Limit), cmp.Compare(a.Target.Value, b.Target.Value),
			cmp.Compare(a.Rule, b.Rule),
		)
	})
	return list[:min(n, len(list))]
}

// appendSuspects appends the client's count for each rule.
func (c *client) appendSuspects(list []Suspect, s *Settings, nowNS int64) []Suspect {
	for r, w := range c.windows {
		l := &s.rules[r]
		if w == nil || l.count == 0 {
			continue
		}
		seen := *w // a copy, because addSome changes the window
		seen.distinct = nil
		if n := seen.addSome(nowNS, l.per, 0); n >= suspectFrom {
			limit := l.threshold(&w.lastFault)
			list = append(list, Suspect{c.target, Rule(r), countedThings[r], n, limit, time.Unix(0, c.lastNS)})
		}
	}
	return list
}
