package admin

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
)

// Usage is the state of one limit of a tenant. Used + Remaining = Limit, unless the limit was lowered below
// what is used.
type Usage struct {
	Policy    string        `json:"policy"` // as in RateLimit-Policy
	Tier      string        `json:"tier,omitempty"`
	Scope     string        `json:"scope"` // ScopeCluster or ScopeNode
	Limit     int64         `json:"limit"`
	Used      int64         `json:"used"` // in the window
	Remaining int64         `json:"remaining"`
	Window    conf.Duration `json:"window"`
	Per       string        `json:"per,omitempty"`    // day, week or month, whose length Window is; otherwise absent
	Reset     time.Time     `json:"reset,omitzero"`   // when some becomes free; absent: none is used, or it is not known
	Nodes     []NodeUsage   `json:"nodes"`            // of the cluster, each once for each of its incarnations
	Silent    []string      `json:"silent,omitempty"` // nodes that did not report their latest use

	Unit     string `json:"unit,omitempty"`     // what the limit counts; absent: requests
	Decimals uint8  `json:"decimals,omitempty"` // the numbers are in so many decimal places of Unit

	Routes     []string `json:"routes,omitempty"`      // of a tier's limit; absent: all
	BillingDay int      `json:"billing_day,omitempty"` // on which its month begins
	Corrected  int64    `json:"corrected,omitempty"`   // the part of Used that operators have added; a refund is negative

	Reserve string    `json:"reserve,omitempty"` // credits or overage; absent: it is a limit
	Of      string    `json:"of,omitempty"`      // the limit that the reserve continues
	Credit  string    `json:"credit,omitempty"`  // its id
	Expires time.Time `json:"expires,omitzero"`  // of the credit

	Counted     int64       `json:"-"` // Used without the corrections
	Period      conf.Period `json:"-"`
	CountsUntil time.Time   `json:"-"` // when a use of this moment leaves the window

	Concurrent int64 `json:"concurrent,omitempty"` // most requests in flight at each node; absent: any number
	InFlight   int64 `json:"under_way,omitempty"`  // of these, at the responding node
}

// Scopes of a usage.
const (
	ScopeCluster = "cluster" // read from the allocation table of the limit
	ScopeNode    = "node"    // what the responding node knows, because it is alone or cannot reach the allocation table
)

// NodeUsage is the part of one incarnation of a node.
type NodeUsage struct {
	Node string `json:"node"`
	Used int64  `json:"used"` // since the incarnation began
	Held int64  `json:"held"` // tokens that it may spend without asking
}

// TenantLimits is the response to GET /api/v1/tenants/{id}/usage.
type TenantLimits struct {
	Tenant string  `json:"tenant"`
	Items  []Usage `json:"items"`
	TenantFacts
	Unknown string `json:"unknown,omitempty"` // says that nobody knows the tenant, and names the nearest ones
	*UsageParts
}

func (s *Server) tenantUsage(c *call, id string) (err error) {
	var faults faultList
	by := faults.words(c.r.URL.Query(), "by", partNames)
	if len(faults) > 0 {
		return invalid(faults...)
	}
	tier := s.tierOf(c, id)
	response := TenantLimits{Tenant: id, Items: s.deps.Cluster.Usage(c.r.Context(), id, tier)}
	response.TenantFacts = s.deps.Tenancy.Facts(id, c.query("tier"))
	response.Unknown = c.unknownTenantText(id)
	if len(by) > 0 && len(response.Items) > 0 {
		ctx, cancel := context.WithTimeout(c.r.Context(), maxSearch)
		defer cancel()
		response.UsageParts, err = s.usageParts(ctx, id, by, response.Items[0].since(time.Now()))
	}
	return c.result(response, searchError(err))
}

// since returns when the window began.
func (u *Usage) since(now time.Time) time.Time {
	if u.Per != "" && !u.Reset.IsZero() {
		return u.Reset.Add(-u.Window.Std())
	}
	return now.Add(-u.Window.Std())
}

// tierWait limits the search for a tenant's tier in the logs, and tierSince the age of what it finds.
const (
	tierWait  = time.Second
	tierSince = "7d"
)

// tierOf returns the tier in a tenant's credentials: the one that the nodes remember, or else the one that the caller
// gives, or else that of its last token in the access logs, or "" when it is unknown. The last two are for tokens that
// only earlier versions have seen. A tier set by an operator replaces it.
func (s *Server) tierOf(c *call, tenant string) string {
	if tier := cmp.Or(s.deps.Tenancy.Facts(tenant, "").TokenTier, c.query("tier")); tier != "" {
		return tier
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), tierWait)
	defer cancel()
	q := LogQuery{Log: "access", Conditions: url.Values{
		"tenant": {tenant}, "since": {tierSince}, "grep": {`"tier":".*"auth":"(jwt|session)"`}, "limit": {"1"},
	}}
	page, _ := SearchNodes(ctx, s.deps.LogNodes(), q, 1, "") // a partial result is good enough
	if page == nil || len(page.Items) == 0 {
		return ""
	}
	return unquoted(readFields(page.Items[0]).tier)
}

// UsageParts has a tenant's requests in the window, from the access logs.
type UsageParts struct {
	Since   time.Time   `json:"since"`
	By      []string    `json:"by"`
	Parts   []UsagePart `json:"parts"` // the largest first
	Missing []string    `json:"missing"`
}

// UsagePart has the requests with the same values of the requested properties.
type UsagePart struct {
	Of       []string `json:"of"`       // in the order of by; "": the request has none
	Requests int64    `json:"requests"` // all, including those that used nothing
	Used     int64    `json:"used"`     // of the quota
	Refused  int64    `json:"refused"`  // with 429
}

// partNames are the properties by which requests can be grouped.
var partNames = []string{"key", "route", "subject", "address", "agent", "node"}

// maxParts is how many parts are returned.
const maxParts = 200

// usageParts counts the tenant's lines in the access logs of all nodes.
func (s *Server) usageParts(ctx context.Context, tenant string, by []string, since time.Time) (*UsageParts, error) {
	u := &UsageParts{Since: since.UTC().Truncate(time.Second), By: by, Parts: []UsagePart{}, Missing: []string{}}
	q := LogQuery{Log: "access", By: by,
		Conditions: url.Values{"tenant": {tenant}, "since": {u.Since.Format(time.RFC3339)}}}
	all, nodes := tally{}, s.deps.LogNodes()
	for i, a := range askNodes(nodes, func(n LogNode) counted { return countLines(ctx, n, q) }) {
		if a.responded {
			all.add(a.parts.largest(len(a.parts)))
		} else {
			u.Missing = append(u.Missing, nodes[i].Name)
		}
	}
	slices.Sort(u.Missing)
	u.Parts = all.largest(maxParts)
	return u, ctx.Err()
}

// tally counts requests with equal properties.
type tally map[string]*UsagePart

func (t tally) part(of []string) *UsagePart {
	key := strings.Join(of, "\x00")
	p := t[key]
	if p == nil {
		p = &UsagePart{Of: of}
		t[key] = p
	}
	return p
}

func (t tally) add(parts []UsagePart) {
	for _, more := range parts {
		p := t.part(more.Of)
		p.Requests += more.Requests
		p.Used += more.Used
		p.Refused += more.Refused
	}
}

func (t tally) largest(most int) []UsagePart {
	list := make([]UsagePart, 0, len(t))
	for _, p := range t {
		list = append(list, *p)
	}
	slices.SortFunc(list, func(a, b UsagePart) int {
		return cmp.Or(cmp.Compare(b.Used, a.Used), cmp.Compare(b.Requests, a.Requests), slices.Compare(a.Of, b.Of))
	})
	return list[:min(len(list), most)]
}

// count adds a line of the access log.
func (t tally) count(text []byte, by []string) {
	line := readFields(text)
	of := make([]string, len(by))
	for i, name := range by {
		of[i] = unquoted(line.value(name))
	}
	p := t.part(of)
	p.Requests++
	switch string(line.result) {
	case "admit", "shadow":
		cost, _ := strconv.ParseInt(string(line.cost), 10, 64)
		p.Used += max(cost, 1) // earlier versions did not log the cost
	case "refuse":
		p.Refused++
	}
}
