package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/auth"
	"sluice/conf"
	"sluice/store"
)

// tenantRoutes adds the calls for what operators set for tenants.
func (s *Server) tenantRoutes() {
	s.viewer("GET /api/v1/tenants", s.listTenants)
	s.viewer("GET /api/v1/tenants/{id}", s.getTenant)
	s.operator("PUT /api/v1/tenants/{id}", s.putTenant)
	s.operator("PATCH /api/v1/tenants/{id}", s.patchTenant)
	s.operator("POST /api/v1/tenants:change", s.changeTenants)
	s.admin("DELETE /api/v1/tenants/{id}", s.deleteTenant)
	s.operator("POST /api/v1/tenants/{id}/suspend", s.suspendTenant)
	s.operator("POST /api/v1/tenants/{id}/resume", s.resumeTenant)
	s.operator("POST /api/v1/tenants/{id}/raise", s.raiseTenant)
}

func (s *Server) listTenants(c *call) error {
	q, tier, suspended := strings.ToLower(c.query("q")), c.query("tier"), c.query("suspended")
	query := store.Query{Kind: store.KindTenant, Words: plainWords(q, strings.ToLower(tier))}
	if isTrue(suspended) {
		query.Words = append(query.Words, `"suspended":`)
	}
	page, err := objectsOf(c, query, func(o store.Object) (store.Tenant, bool, error) {
		t, err := readTenant(o)
		wanted := (q == "" || strings.Contains(strings.ToLower(t.ID+"\n"+t.Name), q)) && (tier == "" || t.Tier == tier) &&
			(suspended == "" || isTrue(suspended) == (t.Suspended != ""))
		return t, wanted, err
	})
	if err != nil {
		return err
	}
	return c.ok(page)
}

// plainWords returns the words for which the text of a stored object can be searched.
func plainWords(words ...string) []string {
	return slices.DeleteFunc(words, func(word string) bool { return !plainWord(word) })
}

// plainWord reports whether JSON writes s unchanged.
func plainWord(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._- ", r))
	})
}

func (s *Server) getTenant(c *call) error {
	o, err := c.get(store.KindTenant, c.path("id"))
	if err != nil {
		return err
	}
	return c.tenant(http.StatusOK, o)
}

// tenant answers with a tenant.
func (c *call) tenant(status int, o store.Object) error {
	t, err := readTenant(o)
	if err != nil {
		return err
	}
	c.etag(o.Revision)
	return c.answer(status, t)
}

// readTenant returns the current tenant, without raises that have ended.
func readTenant(o store.Object) (store.Tenant, error) {
	t, err := store.ParseTenant(o)
	if t.Raise != nil && !t.Raise.Until.After(time.Now()) {
		t.Raise = nil
	}
	maps.DeleteFunc(t.RouteRaises, func(_ string, r store.Raise) bool { return !r.Until.After(time.Now()) })
	return t, err
}

// tenantID returns the id in the path, if it is valid.
func (c *call) tenantID() (string, error) {
	id := c.path("id")
	c.setSubject(store.KindTenant, id)
	if !auth.ValidTenant(id) {
		return "", invalid(Fault{Parameter: "id", Detail: "is not 1 to 128 visible ASCII characters without quotes, commas, semicolons and brackets; no credential can name such a tenant"})
	}
	return id, nil
}

func (s *Server) putTenant(c *call) error {
	id, err := c.tenantID()
	if err != nil {
		return err
	}
	var body store.Tenant
	if err := decodeAndCheck(c, &body, c.tenantFaultsOrNone); err != nil {
		return err
	}
	match, status, err := c.putRevision(store.KindTenant, id)
	if err != nil {
		return err
	}
	return c.writeTenant(id, match, status, &body)
}

// tenantFaults does the checks of a tenant that the schema cannot.
func (c *call) tenantFaults(t *store.Tenant) ([]Fault, error) {
	faults := c.s.limitFault(nil, "#/limit", t.Limit)
	if t.Tier != "" {
		if c.tiers == nil {
			var err error
			if c.tiers, err = c.tiersNow(); err != nil {
				return nil, storeError(store.KindTier, store.Object{}, t.Tier, err)
			}
		}
		if _, there := c.tiers[t.Tier]; !there {
			instead := conf.DidYouMean(t.Tier, "tiers", slices.Sorted(maps.Keys(c.tiers)))
			detail := fmt.Sprintf("There is no tier %q; %s.", t.Tier, instead)
			faults = append(faults, Fault{Pointer: "#/tier", Detail: detail})
		}
	}
	for name, l := range t.Routes {
		at := pointer("routes", name)
		if wrong := c.s.noRoute(name, false); wrong != "" {
			faults = append(faults, Fault{Pointer: at, Detail: wrong})
		}
		faults = c.s.limitFault(faults, at, &l)
	}
	if r := t.Raise; r != nil {
		faults = c.s.limitFault(faults, "#/raise/limit", &r.Limit)
	}
	for name, r := range t.RouteRaises {
		faults = c.s.limitFault(faults, pointer("route_raises", name, "limit"), &r.Limit)
	}
	return faults, nil
}

// tenantFaultsOrNone is tenantFaults for a call that is refused anyway. Without the database it returns none.
func (c *call) tenantFaultsOrNone(t *store.Tenant) []Fault {
	faults, _ := c.tenantFaults(t) // the call is refused anyway
	return faults
}

// writeTenant checks and writes a tenant.
func (c *call) writeTenant(id string, match int64, status int, t *store.Tenant) error {
	faults, err := c.tenantFaults(t)
	if err != nil {
		return err
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	if c.dry {
		t.ID = id
		return c.ok(t)
	}
	// These properties are not part of the object's body.
	t.ID, t.Revision, t.UpdatedAt, t.UpdatedBy = "", 0, time.Time{}, ""
	o, err := c.put(store.KindTenant, id, match, status, t)
	if err != nil {
		return err
	}
	return c.tenant(status, o)
}

// patchTenant changes the members that the body names, as a merge patch (RFC 7396). null removes one.
func (s *Server) patchTenant(c *call) error {
	id, err := c.tenantID()
	if err != nil {
		return err
	}
	match, err := c.ifMatchOrAny()
	if err != nil {
		return err
	}
	var patch map[string]any
	if err := decodeAndCheck(c, &patch, c.tenantFaultsOrNone); err != nil {
		return err
	}
	return c.updateTenant(id, match, func(t *store.Tenant) error {
		was := *t
		*t = store.Tenant{}
		return patched(c, "PUT /api/v1/tenants/{id}", was, patch, t, c.tenantFaultsOrNone)
	})
}

// patched applies patch to was, and reads the result into now as the body of the operation with this pattern.
// check is that of [addFaultsOfOthers].
func patched[T any](c *call, pattern string, was any, patch map[string]any, now *T, check func(*T) []Fault) error {
	text, err := json.Marshal(was)
	if err != nil {
		return err
	}
	var whole map[string]any
	if err := json.Unmarshal(text, &whole); err != nil {
		return err
	}
	mergePatch(whole, patch)
	if text, err = json.Marshal(whole); err != nil {
		return err
	}
	return addFaultsOfOthers(c.decodeAs(pattern, text, now), text, check)
}

// mergePatch applies patch to target (RFC 7396).
func mergePatch(target, patch map[string]any) {
	for name, value := range patch {
		inner, isMap := value.(map[string]any)
		switch was, had := target[name].(map[string]any); {
		case value == nil:
			delete(target, name)
		case isMap && had:
			mergePatch(was, inner)
		case isMap:
			fresh := map[string]any{}
			mergePatch(fresh, inner)
			target[name] = fresh
		default:
			target[name] = value
		}
	}
}

// updateTenant reads a tenant, calls change and writes the tenant. When somebody else has changed the tenant
// meanwhile, it tries again, unless the caller expects a certain revision. A tenant without settings begins
// empty.
func (c *call) updateTenant(id string, match int64, change func(*store.Tenant) error) error {
	for try := 0; ; try++ {
		o, err := c.s.deps.Policies.Get(c.r.Context(), store.KindTenant, id)
		t, at, status := store.Tenant{}, int64(store.NoRevision), http.StatusCreated
		switch {
		case err == nil:
			if t, err = readTenant(o); err != nil {
				return err
			}
			t.ID, t.Revision, t.UpdatedAt, t.UpdatedBy = "", 0, time.Time{}, ""
			at, status = o.Revision, http.StatusOK
		case !errors.Is(err, store.ErrAbsent):
			return storeError(store.KindTenant, o, id, err)
		}
		if match != anyRevision {
			at = match
		}
		if err := change(&t); err != nil {
			return err
		}
		keepEndedRaises(&t, o)
		err = c.writeTenant(id, at, status, &t)
		refused, ok := errors.AsType[*APIError](err)
		if !ok || refused.Status != http.StatusPreconditionFailed || match != anyRevision || try == 5 {
			return err
		}
	}
}

// deleteTenant deletes all settings of a tenant, its API keys and its domains.
func (s *Server) deleteTenant(c *call) error {
	id := c.path("id")
	c.setSubject(store.KindTenant, id)
	match, err := c.ifMatchOrAny()
	if err != nil {
		return err
	}
	o, _, err := s.deps.Policies.DeleteTenant(c.r.Context(), c.storedEntry(http.StatusNoContent), match, id)
	c.audited = err == nil
	if err != nil {
		return storeError(store.KindTenant, o, id, err)
	}
	return c.noContent()
}

func (s *Server) suspendTenant(c *call) error {
	id, err := c.tenantID()
	if err != nil {
		return err
	}
	var body struct{ Reason string }
	if err := c.decode(&body); err != nil {
		return err
	}
	c.entry.Reason = body.Reason
	match, err := c.ifMatchOrAny()
	if err != nil {
		return err
	}
	return c.updateTenant(id, match, func(t *store.Tenant) error { t.Suspended = body.Reason; return nil })
}

func (s *Server) resumeTenant(c *call) error {
	id, err := c.tenantID()
	if err != nil {
		return err
	}
	if o, err := c.get(store.KindTenant, id); err != nil {
		return err
	} else if t, err := store.ParseTenant(o); err != nil {
		return err
	} else if t.Suspended == "" {
		return conflict("The tenant is not suspended.")
	}
	match, err := c.ifMatchOrAny()
	if err != nil {
		return err
	}
	return c.updateTenant(id, match, func(t *store.Tenant) error { t.Suspended = ""; return nil })
}
