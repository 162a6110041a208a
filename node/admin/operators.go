package admin

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"sluice/tenant/store"
)

// signedIn is what the audit log keeps of a sign-in. Its entries have the name that a person cannot change; this
// connects that name with the one by which people know the person.
type signedIn struct {
	Display string `json:"display_name"`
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

// maxOperatorEntries is how many of the latest sign-ins, and of all entries, are searched for operators.
const maxOperatorEntries = 2000

// listOperators lists who has signed in or changed something, the latest first. The gateway has no accounts: the
// identity provider decides who is an operator.
func (s *Server) listOperators(c *call) error {
	var entries []store.Entry
	for _, f := range []store.Filter{{}, {Kind: "session"}} {
		more, err := s.deps.Store.Audit(c.r.Context(), 0, maxOperatorEntries, f)
		if err != nil {
			return storeError("audit", store.Object{}, "", err)
		}
		entries = append(entries, more...)
	}
	slices.SortFunc(entries, func(a, b store.Entry) int { return cmp.Compare(b.N, a.N) })
	items, at := []SeenOperator{}, map[string]int{}
	for _, e := range entries {
		if e.Method != MethodToken && e.Method != MethodOIDC {
			continue // the gateway itself, as when it reloads
		}
		if _, seen := at[e.Operator]; !seen {
			at[e.Operator] = len(items)
			items = append(items, SeenOperator{Name: e.Operator, Role: e.Role, Method: e.Method, LastSeen: e.Time})
		}
		if o := &items[at[e.Operator]]; e.Action == "POST /api/v1/session" && e.Status == http.StatusOK {
			var who signedIn
			_ = json.Unmarshal(e.After, &who) // a sign-in by token or of an earlier version has no name
			o.Display, o.SignedIn = cmp.Or(o.Display, who.Display), cmp.Or(o.SignedIn, e.Time)
		}
	}
	for i := range items {
		items[i].Display = cmp.Or(items[i].Display, items[i].Name)
	}
	return c.ok(list[SeenOperator]{Items: items})
}
