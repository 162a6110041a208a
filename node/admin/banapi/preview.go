package banapi

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/clock"
	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/waf/bans"
)

// Nodes says on which nodes an entry applies.
type Nodes struct {
	Nodes   []string `json:"nodes"`   // on which it applies
	Waiting []string `json:"waiting"` // on which it does not apply yet
	Missing []string `json:"missing"` // that did not respond
}

// Suspect is a client whose recent offenses the abuse detector is counting, and that it may ban.
type Suspect struct {
	Target string    `json:"target"`
	Kind   bans.Kind `json:"kind"`
	Rule   string    `json:"rule"`  // of the detector
	What   string    `json:"what"`  // what is counted
	Count  float64   `json:"count"` // the number of recent offenses
	Limit  float64   `json:"limit"` // the count at which the rule takes action
	Seen   time.Time `json:"seen"`  // the time of the last offense
	Banned bool      `json:"banned"`
}

// Limits of a preview.
const (
	previewSpan = 15 * time.Minute
	previewTop  = 5
	maxPreview  = 24 * time.Hour

	// previewValues lets a node report up to 1,000 callers of each of the four kinds, which fit into a cluster message.
	previewValues = 500
)

// Preview is the effect that a ban would have had.
type Preview struct {
	Target string `json:"target"`
	// Self says that the ban would include the address of the caller.
	Self bool `json:"self"`
	// ExemptBy says why the ban would reject nobody: see [bans.Exemption].
	ExemptBy string `json:"exempt_by,omitempty"`
	*logapi.Summary
	logapi.BanCounts
	Hit map[string][]logapi.TalliedItem `json:"hit"` // by dimension, the top callers whose good requests it would block

	HitTotal map[string]int `json:"hit_total"` // by dimension, the number of such callers, listed or not
}

// previewBan counts the recent requests that a ban would have refused: those that were refused anyway, and good
// ones.
func (g *Group) previewBan(c *api.Call) error {
	t, err := bans.ParseTarget(c.Query("target"))
	if err != nil {
		return api.BadParameter("target", api.AsSentence(err))
	}
	window := previewSpan
	if text := c.Query("window"); text != "" {
		d, err := conf.ParseDuration(text)
		window = d.Std()
		if err != nil || window <= 0 || window > maxPreview {
			return api.BadParameter("window", "is not how long, from 1s to 24h, such as 15m")
		}
	}
	top, err := c.PreviewTop(previewTop)
	if err != nil {
		return err
	}
	now := time.Now()
	by := []string{"tenant", "subject", "key", "address"}
	q := logapi.CountQuery{
		By: by, Order: "good", Values: previewValues, StepMS: logapi.StepFor(window).Milliseconds(), ForBan: true,
	}
	conditions := url.Values{"health_checks": {"false"}} // no ban applies to them
	for _, part := range t.Parts() {
		conditions.Set(part.Kind.String(), part.Value) // each kind of target is also a log search parameter
	}
	p := Preview{
		Target: t.String(), ExemptBy: g.Exemption.Of(t), Hit: map[string][]logapi.TalliedItem{}, HitTotal: map[string]int{},
	}
	p.Self = t.Contains(c.From) && g.Exemption(netip.PrefixFrom(c.From, c.From.BitLen()), new(bans.Identity)) == ""
	since := now.Add(-window)
	p.Summary = logapi.CountNodes(c.R.Context(), g.LogNodes(), conditions, q, since, now, math.MaxInt, logapi.CountTime)
	p.BanCounts = p.Summary.Ban
	for name, items := range p.By {
		items = slices.DeleteFunc(items, func(i logapi.TalliedItem) bool { return i.Good == 0 })
		slices.SortFunc(items, func(a, b logapi.TalliedItem) int {
			return cmp.Or(cmp.Compare(b.Good, a.Good), strings.Compare(a.Value, b.Value))
		})
		p.Hit[name] = items[:min(len(items), top)]
		p.HitTotal[name] = len(items)
	}
	p.By = map[string][]logapi.TalliedItem{}
	p.ByTotal = nil
	return c.OK(p)
}

// showBan responds with the entry of a target, and the nodes on which it applies.
func (g *Group) showBan(kind string, lists ...bans.List) api.Handler {
	return func(c *api.Call) error {
		t, err := bans.ParseTarget(c.Path("target"))
		if err != nil {
			return api.BadParameter("target", api.AsSentence(err))
		}
		for _, l := range lists {
			e := g.findMeant(l, t)
			if e == nil {
				continue
			}
			b := g.withExemption(e)
			b.Hits = max(b.Hits, g.Cluster.Hits(c.R.Context())[b.Target])
			return c.OK(struct {
				Ban
				Nodes
			}{b, g.Cluster.NodesWith(c.R.Context(), l, e.Target)})
		}
		return api.NotFound(banWords[kind], t.String())
	}
}

// listSuspects returns the targets that the detectors of all nodes watch. The target nearest to a ban comes
// first.
func (g *Group) listSuspects(c *api.Call) error {
	items, missing := g.Cluster.Suspects(c.R.Context())
	items = mergeSuspects(items)
	return c.OK(struct {
		Items   []Suspect `json:"items"`
		Total   int       `json:"total"`
		Missing []string  `json:"missing"`
	}{items[:min(len(items), maxSuspects)], len(items), api.NotNil(missing)})
}

// maxSuspects limits the list.
const maxSuspects = 100

// mergeSuspects combines the lists of several nodes. For the same target and rule it takes the highest count, not the
// sum, because the nodes tell each other about the offenses that they see.
func mergeSuspects(items []Suspect) []Suspect {
	type who struct{ target, rule string }
	all := map[who]Suspect{}
	for _, x := range items {
		key := who{x.Target, x.Rule}
		if was, ok := all[key]; ok {
			x.Count, x.Banned = max(x.Count, was.Count), x.Banned || was.Banned
			x.Seen = clock.Latest(x.Seen, was.Seen)
		}
		all[key] = x
	}
	out := api.NotNil(slices.Collect(maps.Values(all)))
	slices.SortFunc(out, func(a, b Suspect) int {
		return cmp.Or(
			cmp.Compare(b.Count/b.Limit, a.Count/a.Limit),
			strings.Compare(a.Target, b.Target), strings.Compare(a.Rule, b.Rule),
		)
	})
	return out
}
