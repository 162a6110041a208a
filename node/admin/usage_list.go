package admin

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/telemetry/series"
)

// Tenancy gives access to all tenants together, across the cluster.
type Tenancy interface {
	Directory
	// Uses returns the tenants that sent requests or have settings. It may have to wait for them when nobody
	// has asked for a while.
	Uses(context.Context) (*TenantUsages, error)
	// History returns the traffic of a tenant, by the names of routes or, with byNode, of nodes.
	History(ctx context.Context, tenant string, d time.Duration, byNode bool) TenantHistory
}

// TenantUsage has what a tenant has used of its quota, and its main properties.
type TenantUsage struct {
	Tenant     string  `json:"tenant"`
	Name       string  `json:"name,omitempty"`       // an operator's, or else that in its tokens
	Configured bool    `json:"configured"`           // an operator has set something for it
	Tier       string  `json:"tier"`                 // that applies
	TokenTier  string  `json:"token_tier,omitempty"` // in its newest token that names one
	TierSource string  `json:"tier_source,omitempty"`
	Limit      int64   `json:"limit"`
	Per        string  `json:"per"`
	Used       int64   `json:"used"` // in the window, on the nodes that responded
	UsedRatio  float64 `json:"used_ratio"`
	Refused    int64   `json:"refused"` // with 429 in the last hour

	LastSeen    time.Time `json:"last_seen,omitzero"`
	Suspended   string    `json:"suspended,omitempty"` // why
	RaisedUntil time.Time `json:"raised_until,omitzero"`
}

// TenantUsages are all tenants at one moment. They are immutable, except for the orders, which are computed
// when they are first needed.
type TenantUsages struct {
	At             time.Time
	Tenants        []TenantUsage // by their ids
	Nodes, Missing []string

	mu     sync.Mutex
	orders map[string][]int32 // guarded by mu; by sort key
}

// usageSortKeys are the sort keys of the list, with the default first.
var usageSortKeys = []string{"tenant", "used_ratio", "used", "refused", "last_seen", "limit"}

// key returns the value by which a tenant is sorted. Tenants with equal values are sorted by their ids, always
// ascending unless the ids are the sort key.
func (t *TenantUsage) key(sort string) float64 {
	switch sort {
	case "used_ratio":
		return t.UsedRatio
	case "used":
		return float64(t.Used)
	case "refused":
		return float64(t.Refused)
	case "last_seen":
		if t.LastSeen.IsZero() {
			return 0
		}
		return float64(t.LastSeen.Unix())
	case "limit":
		return float64(t.Limit)
	}
	return 0
}

// order returns the indexes of the tenants in the order of a page.
func (u *TenantUsages) order(p *page) []int32 {
	sort := p.order()
	u.mu.Lock()
	defer u.mu.Unlock()
	if o := u.orders[sort]; o != nil {
		return o
	}
	type place struct {
		key float64
		at  int32
	}
	sorted := make([]place, len(u.Tenants))
	for i := range sorted {
		sorted[i] = place{u.Tenants[i].key(p.sort), int32(i)}
	}
	slices.SortFunc(sorted, func(a, b place) int {
		return p.compareUsage(cmp.Compare(a.key, b.key), cmp.Compare(a.at, b.at))
	})
	o := make([]int32, len(sorted))
	for i, p := range sorted {
		o[i] = p.at
	}
	if u.orders == nil {
		u.orders = map[string][]int32{}
	}
	u.orders[sort] = o
	return o
}

// usageFilter selects tenants.
type usageFilter struct {
	q, tier, tenant               string
	above                         float64 // below 0: all
	configured, suspended, raised string  // booleans; "": all
}

func (f *usageFilter) matches(t *TenantUsage) bool {
	is := func(wanted string, yes bool) bool { return wanted == "" || isTrue(wanted) == yes }
	return (f.tenant == "" || t.Tenant == f.tenant) && (f.tier == "" || t.Tier == f.tier) && t.UsedRatio > f.above &&
		is(f.configured, t.Configured) && is(f.suspended, t.Suspended != "") && is(f.raised, !t.RaisedUntil.IsZero()) &&
		(f.q == "" || containsFold(t.Tenant, f.q) || containsFold(t.Name, f.q))
}

// containsFold reports whether s contains part, which is in lower case. It does not allocate for ASCII texts.
func containsFold(s, part string) bool {
	for i := 0; i+len(part) <= len(s); i++ {
		if strings.EqualFold(s[i:i+len(part)], part) {
			return true
		}
	}
	return false
}

func (c *call) usageFilter() (f usageFilter, err error) {
	f = usageFilter{
		q:          strings.ToLower(c.query("q")),
		tier:       c.query("tier"),
		tenant:     c.query("tenant"),
		configured: c.query("configured"),
		suspended:  c.query("suspended"),
		raised:     c.query("raised"),
		above:      -1,
	}
	if text := c.query("above"); text != "" {
		f.above, err = strconv.ParseFloat(text, 64)
		if err != nil || f.above < 0 || f.above > 1000 {
			return f, badParameter("above", "is not a share of the quota, such as 0.8")
		}
	}
	return f, nil
}

// listTenantUsages responds with a page of the tenants, and with their number on all pages.
func (s *Server) listTenantUsages(c *call) error {
	p, err := c.page(usageSortKeys...)
	if err != nil {
		return err
	}
	f, err := c.usageFilter()
	if err != nil {
		return err
	}
	var afterKey float64 // of the last tenant of the page before, whose id follows it in the cursor
	if p.after != nil {
		afterKey, err = strconv.ParseFloat(p.after[0], 64)
		if err != nil || len(p.after) != 2 {
			return badParameter("after", notNext)
		}
	}
	all, err := s.deps.Tenancy.Uses(c.r.Context())
	if err != nil {
		return unavailable(asSentence(err))
	}
	response := struct {
		Time    time.Time `json:"time"`
		Nodes   []string  `json:"nodes"`
		Missing []string  `json:"missing"`
		Total   int       `json:"total"`
		list[TenantUsage]
	}{all.At.UTC(), all.Nodes, NotNil(all.Missing), 0, list[TenantUsage]{Items: []TenantUsage{}}}
	for _, i := range all.order(&p) {
		t := &all.Tenants[i]
		if !f.matches(t) {
			continue
		}
		response.Total++
		switch {
		case p.after != nil &&
			p.compareUsage(cmp.Compare(afterKey, t.key(p.sort)), cmp.Compare(p.after[1], t.Tenant)) >= 0:
		case len(response.Items) < p.limit:
			response.Items = append(response.Items, *t)
		case response.Next == "":
			last := &response.Items[p.limit-1]
			response.Next = p.next(strconv.FormatFloat(last.key(p.sort), 'g', -1, 64), last.Tenant)
		}
	}
	return c.ok(response)
}

// compareUsage combines the comparisons of two tenants by their sort keys and by their ids.
func (p *page) compareUsage(keys, ids int) int {
	if p.descending {
		keys = -keys
		if p.sort == usageSortKeys[0] {
			ids = -ids
		}
	}
	return cmp.Or(keys, ids)
}

// TenantHistory is a tenant's traffic by the names of routes or nodes.
type TenantHistory struct {
	Series         map[string]LiveHistory // without nodes
	Nodes, Missing []string
}

func (s *Server) tenantHistory(c *call, id string) error {
	d, _, err := c.window(24 * time.Hour)
	if err != nil {
		return err
	}
	by := cmp.Or(c.query("by"), "route")
	if by != "route" && by != "node" {
		return badParameter("by", "is not route or node")
	}
	h := s.deps.Tenancy.History(c.r.Context(), id, d, by == "node")
	type step struct {
		Time     time.Time `json:"time"`
		Requests uint64    `json:"requests"`
		Errors   uint64    `json:"errors"`
		Limited  uint64    `json:"limited"`
		P95      float64   `json:"p95_ms"`
	}
	type part struct {
		Name     string `json:"name"`
		Requests uint64 `json:"requests"`
		Steps    []step `json:"steps"`
	}
	response := struct {
		Tenant  string   `json:"tenant"`
		By      string   `json:"by"`
		Seconds float64  `json:"step_seconds"`
		Nodes   []string `json:"nodes"`
		Missing []string `json:"missing"`
		Items   []part   `json:"items"`
	}{id, by, series.StepFor(d).Seconds(), h.Nodes, NotNil(h.Missing), []part{}}
	for name, steps := range h.Series {
		of := part{Name: name, Steps: []step{}}
		for i, p := range steps.Points {
			of.Requests += p.Requests()
			of.Steps = append(of.Steps, step{
				time.Unix(steps.Starts[i], 0).UTC(), p.Requests(), p.Classes[series.Class5xx], p.Limited,
				rounded(p.Latency.Quantile(.95).Seconds() * 1000),
			})
		}
		response.Items = append(response.Items, of)
	}
	slices.SortFunc(response.Items, func(a, b part) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Name, b.Name))
	})
	return c.ok(response)
}
