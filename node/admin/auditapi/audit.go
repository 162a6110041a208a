package auditapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"sluice/internal/timetext"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Store *store.Store
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/audit", g.listAudit)
	r.Viewer("GET /api/v1/audit/kinds", g.listAuditKinds)
	r.Viewer("GET /api/v1/operators", g.listOperators)
	r.Viewer("GET /api/v1/lost-changes", g.listLostChanges)
	r.Admin("DELETE /api/v1/lost-changes/{kind}/{id}", g.discardLostChange)
	r.Admin("POST /api/v1/lost-policies:restore", g.restoreLostPolicies)
	r.Admin("DELETE /api/v1/lost-policies", g.discardLostPolicies)
}

// listAudit lists the audit log, the newest entry first.
func (g *Group) listAudit(c *api.Call) error {
	p, err := c.Page("-n")
	if err != nil {
		return err
	}
	before := int64(0)
	if p.After != nil {
		before, err = strconv.ParseInt(p.After[0], 10, 64)
		if err != nil || before < 1 {
			return api.BadParameter("after", api.NotNext)
		}
	}
	f := store.Filter{Kind: c.Query("kind"), ID: c.Query("id"), Part: c.Query("q"), Operator: c.Query("operator")}
	var faults api.Faults
	for name, at := range map[string]*time.Time{"since": &f.Since, "until": &f.Until} {
		if text := c.Query(name); text != "" {
			*at, err = timetext.ParsePast(text, time.Now().UTC())
			if err != nil {
				faults.Parameter(name, err.Error())
			}
		}
	}
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	entries, err := g.Store.Audit(c.R.Context(), before, p.Limit+1, f)
	if err != nil {
		return api.StoreError("audit", store.Object{}, "", err)
	}
	out := api.List[store.Entry]{Items: api.NotNil(entries[:min(len(entries), p.Limit)])}
	for i := range out.Items {
		if e := &out.Items[i]; e.Kind == store.KindKey {
			e.Before, e.After = withoutHash(e.Before), withoutHash(e.After)
		}
	}
	if len(entries) > p.Limit {
		out.Next = p.Next(strconv.FormatInt(out.Items[p.Limit-1].N, 10))
	}
	return c.OK(out)
}

// listAuditKinds lists the values by which the audit log can be filtered with kind.
func (g *Group) listAuditKinds(c *api.Call) error {
	kinds, err := g.Store.AuditKinds(c.R.Context())
	return c.Result(api.List[string]{Items: api.NotNil(kinds)}, api.StoreError("audit", store.Object{}, "", err))
}

// withoutHash removes the hashes of a key, which nobody needs to see.
func withoutHash(body json.RawMessage) json.RawMessage {
	var k map[string]any
	if body == nil || json.Unmarshal(body, &k) != nil {
		return nil
	}
	delete(k, "hash")
	if r, ok := k["rotated"].(map[string]any); ok {
		delete(r, "hash")
	}
	return api.AsJSON(k)
}

// SeenOperator is an operator who is in the audit log.
type SeenOperator struct {
	Name     string    `json:"name"`
	Display  string    `json:"display_name"`
	Role     string    `json:"role"` // at the time of LastSeen
	Method   string    `json:"method"`
	LastSeen time.Time `json:"last_seen"`
	SignedIn time.Time `json:"signed_in,omitzero"`
}

// maxOperatorEntries is how many recent audit entries listOperators reads: this many sign-ins, and as many of any kind.
const maxOperatorEntries = 2000

// listOperators lists who has signed in or changed something, the latest first. The gateway has no accounts: the
// identity provider decides who is an operator.
func (g *Group) listOperators(c *api.Call) error {
	var entries []store.Entry
	for _, f := range []store.Filter{{}, {Kind: "session"}} {
		more, err := g.Store.Audit(c.R.Context(), 0, maxOperatorEntries, f)
		if err != nil {
			return api.StoreError("audit", store.Object{}, "", err)
		}
		entries = append(entries, more...)
	}
	slices.SortFunc(entries, func(a, b store.Entry) int { return cmp.Compare(b.N, a.N) })
	items, at := []SeenOperator{}, map[string]int{}
	for _, e := range entries {
		if e.Method != api.MethodToken && e.Method != api.MethodOIDC {
			continue // the gateway itself, as when it reloads
		}
		if e.Role == api.RoleNone.String() {
			continue // a sign-in that was rejected
		}
		if _, seen := at[e.Operator]; !seen {
			at[e.Operator] = len(items)
			items = append(items, SeenOperator{Name: e.Operator, Role: e.Role, Method: e.Method, LastSeen: e.Time})
		}
		if o := &items[at[e.Operator]]; e.Action == "POST /api/v1/session" && e.Status == http.StatusOK {
			var who api.SignedIn
			_ = json.Unmarshal(e.After, &who) // a sign-in by token or of an earlier version has no name
			o.Display, o.SignedIn = cmp.Or(o.Display, who.Display), cmp.Or(o.SignedIn, e.Time)
		}
	}
	for i := range items {
		items[i].Display = cmp.Or(items[i].Display, items[i].Name)
	}
	return c.OK(api.List[SeenOperator]{Items: items})
}
