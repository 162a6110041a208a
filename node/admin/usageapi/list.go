package usageapi

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/node/admin/api"
)

// TenantUsage has what a tenant has used of its quota, and its main properties.
type TenantUsage struct {
	Tenant     string  `json:"tenant"`
	Name       string  `json:"name,omitempty"`       // an operator's, or else that in its tokens
	Configured bool    `json:"configured"`           // an operator has set something for it
	Tier       string  `json:"tier"`                 // that applies
	TokenTier  string  `json:"token_tier,omitempty"` // in its newest token that names one
	TierSource string  `json:"tier_source,omitempty"`
	Limit      int64   `json:"limit"`
	Overridden bool    `json:"overridden,omitempty"` // Limit is its own, or raised
	Per        string  `json:"per"`
	Used       int64   `json:"used"` // in the window, on the nodes that responded
	UsedRatio  float64 `json:"used_ratio"`
	Refused    int64   `json:"refused"` // with 429 in the last hour

	LastSeen    time.Time `json:"last_seen,omitzero"`
	Suspended   string    `json:"suspended,omitempty"` // why
	RaisedUntil time.Time `json:"raised_until,omitzero"`
}

// TenantUsages is a snapshot of the usage of all tenants. It is immutable, except for the sort orders, which are
// computed and cached when they are first needed.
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
func (u *TenantUsages) order(p *api.Page) []int32 {
	sort := p.Order()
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
		sorted[i] = place{u.Tenants[i].key(p.Sort), int32(i)}
	}
	slices.SortFunc(sorted, func(a, b place) int {
		return compareUsage(p, cmp.Compare(a.key, b.key), cmp.Compare(a.at, b.at))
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
	above                         float64 // only tenants with a higher UsedRatio; negative: all
	configured, suspended, raised string  // booleans; "": all
}

func (f *usageFilter) matches(t *TenantUsage) bool {
	is := func(wanted string, yes bool) bool { return wanted == "" || api.IsTrue(wanted) == yes }
	return (f.tenant == "" || t.Tenant == f.tenant) && (f.tier == "" || t.Tier == f.tier) && t.UsedRatio > f.above &&
		is(f.configured, t.Configured) && is(f.suspended, t.Suspended != "") && is(f.raised, !t.RaisedUntil.IsZero()) &&
		(f.q == "" || api.ContainsFold(t.Tenant, f.q) || api.ContainsFold(t.Name, f.q))
}

func parseFilter(c *api.Call) (f usageFilter, err error) {
	f = usageFilter{
		q:          strings.ToLower(c.Query("q")),
		tier:       c.Query("tier"),
		tenant:     c.Query("tenant"),
		configured: c.Query("configured"),
		suspended:  c.Query("suspended"),
		raised:     c.Query("raised"),
		above:      -1,
	}
	if text := c.Query("above"); text != "" {
		f.above, err = strconv.ParseFloat(text, 64)
		if err != nil || f.above < 0 || f.above > 1000 {
			return f, api.BadParameter("above", "is not a share of the quota, such as 0.8")
		}
	}
	return f, nil
}

// listTenantUsages responds with a page of the tenants, and with their number on all pages.
func (g *Group) listTenantUsages(c *api.Call) error {
	p, err := c.Page(usageSortKeys...)
	if err != nil {
		return err
	}
	f, err := parseFilter(c)
	if err != nil {
		return err
	}
	var afterKey float64 // of the last tenant of the page before, whose id follows it in the cursor
	if p.After != nil {
		afterKey, err = strconv.ParseFloat(p.After[0], 64)
		if err != nil || len(p.After) != 2 {
			return api.BadParameter("after", api.NotNext)
		}
	}
	all, err := g.Uses(c.R.Context())
	if err != nil {
		return api.Unavailable(api.AsSentence(err))
	}
	response := struct {
		Time    time.Time `json:"time"`
		Nodes   []string  `json:"nodes"`
		Missing []string  `json:"missing"`
		Total   int       `json:"total"`
		api.List[TenantUsage]
	}{all.At.UTC(), all.Nodes, api.NotNil(all.Missing), 0, api.List[TenantUsage]{Items: []TenantUsage{}}}
	for _, i := range all.order(&p) {
		t := &all.Tenants[i]
		if !f.matches(t) {
			continue
		}
		response.Total++
		switch {
		case p.After != nil &&
			compareUsage(&p, cmp.Compare(afterKey, t.key(p.Sort)), cmp.Compare(p.After[1], t.Tenant)) >= 0:
		case len(response.Items) < p.Limit:
			response.Items = append(response.Items, *t)
		case response.Next == "":
			last := &response.Items[p.Limit-1]
			response.Next = p.Next(strconv.FormatFloat(last.key(p.Sort), 'g', -1, 64), last.Tenant)
		}
	}
	return c.OK(response)
}

// compareUsage combines the comparisons of two tenants by their sort keys and by their ids.
func compareUsage(p *api.Page, keys, ids int) int {
	if p.Descending {
		keys = -keys
		if p.Sort == usageSortKeys[0] {
			ids = -ids
		}
	}
	return cmp.Or(keys, ids)
}
