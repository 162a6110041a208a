package admin

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func (s *Server) listTenants(c *call) error {
	q := strings.ToLower(c.query("q"))
	tier := c.query("tier")
	suspended := c.query("suspended")
	query := store.Query{Kind: store.KindTenant, Words: plainWords(strings.ToLower(tier))}
	byTokenName := s.withTokenName(q)
	if len(byTokenName) == 0 {
		query.Words = append(query.Words, plainWords(q)...)
	}
	if isTrue(suspended) {
		query.Words = append(query.Words, `"suspended":`)
	}
	return c.result(objectsOf(c, query, func(o store.Object) (store.Tenant, bool, error) {
		t, err := readTenant(c, o)
		nameMatches := q == "" || byTokenName[t.ID] || strings.Contains(strings.ToLower(t.ID+"\n"+t.Name), q)
		tierMatches := tier == "" || t.Tier == tier
		stateMatches := suspended == "" || isTrue(suspended) == (t.Suspended != "")
		return t, nameMatches && tierMatches && stateMatches, err
	}))
}

// withTokenName returns the tenants whose tokens have a name with this part, which is in lower case.
func (s *Server) withTokenName(part string) map[string]bool {
	if part == "" {
		return nil
	}
	ids := map[string]bool{}
	for _, t := range s.deps.Tenancy.Known() {
		if containsFold(t.TokenName, part) {
			ids[t.ID] = true
		}
	}
	return ids
}

// plainWords returns the words for which the text of a stored object can be searched.
func plainWords(words ...string) []string {
	return slices.DeleteFunc(words, func(word string) bool { return !plainWord(word) })
}

// plainWord reports whether JSON writes s unchanged.
func plainWord(s string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._- "
	return s != "" && strings.Trim(s, plain) == ""
}

var tenants = stored[store.Tenant]{store.KindTenant, readTenant}

// readTenant returns the current tenant, without raises that have ended.
func readTenant(_ *call, o store.Object) (store.Tenant, error) {
	t, err := store.Parse[store.Tenant](o)
	if t.Raise != nil && !t.Raise.Until.After(time.Now()) {
		t.Raise = nil
	}
	hasEnded := func(_ string, r store.Raise) bool { return !r.Until.After(time.Now()) }
	maps.DeleteFunc(t.RouteRaises, hasEnded)
	maps.DeleteFunc(t.LimitRaises, hasEnded)
	return t, err
}

// withTenant returns a handler that passes on the id in the path, if it is valid.
func withTenant(h func(c *call, id string) error) handler {
	return func(c *call) error {
		id := c.path("id")
		c.setSubject(store.KindTenant, id)
		if !auth.ValidTenant(id) {
			return badParameter("id", "is not 1 to 128 visible ASCII characters without quotes, commas, semicolons "+
				"and brackets; no credential can name such a tenant")
		}
		return h(c, id)
	}
}

func (s *Server) putTenant(c *call, id string) error {
	var body store.Tenant
	if err := decodeAndCheck(c, &body, c.tenantFaultsOrNone); err != nil {
		return err
	}
	match, status, err := c.putRevision(store.KindTenant, id)
	if err != nil {
		return err
	}
	if err := c.warnOfHourlyLimits(id, &body); err != nil {
		return err
	}
	if err := c.warnOfLowRaise(id, &body); err != nil {
		return err
	}
	return c.writeTenant(id, match, status, &body)
}

// tenantFaults does the checks of a tenant that the schema cannot.
func (c *call) tenantFaults(t *store.Tenant) ([]Fault, error) {
	var faults faultList
	c.s.checkLimit(&faults, "#/limit", t.Limit)
	if t.Tier != "" {
		all, err := c.tiersNow()
		if err != nil {
			return nil, err
		}
		if _, there := all[t.Tier]; !there {
			instead := conf.DidYouMean(t.Tier, "tiers", slices.Sorted(maps.Keys(all)))
			faults.member("#/tier", fmt.Sprintf("There is no tier %q; %s.", t.Tier, instead))
		}
	}
	for name, l := range t.Routes {
		at := pointer("routes", name)
		c.s.checkRoute(&faults, at, name, false)
		c.s.checkRouteLimit(&faults, at, name, l)
	}
	if r := t.Raise; r != nil {
		c.s.checkLimit(&faults, "#/raise/limit", &r.Limit)
	}
	for name, r := range t.RouteRaises {
		c.s.checkRouteLimit(&faults, pointer("route_raises", name, "limit"), name, r.Limit)
	}
	err := c.checkAmounts(&faults, t)
	return faults, err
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
	faults = slices.DeleteFunc(faults, func(f Fault) bool { return slices.Contains(c.oldFaults, f) })
	taken, err := c.clientFaults(t.Clients, id)
	if err != nil {
		return err
	}
	if len(faults)+len(taken) > 0 {
		return invalid(append(faults, taken...)...)
	}
	if err := c.checkNewClients(id, t.Clients); err != nil {
		return err
	}
	if c.dry {
		if err := c.checkRevision(store.KindTenant, id, match); err != nil {
			return err
		}
		t.ID = id
		return c.ok(t)
	}
	return tenants.write(c, id, match, status, store.Body(*t))
}

// patchTenant changes the members that the body names, as a merge patch (RFC 7396). null removes one.
func (s *Server) patchTenant(c *call, id string) error {
	if _, err := c.ifMatch(); err != nil { // before the body (RFC 9110 §13.2.1)
		return err
	}
	var patch map[string]any
	if err := decodeAndCheck(c, &patch, c.tenantFaultsOrNone); err != nil {
		return err
	}
	return c.updateTenant(id, func(t *store.Tenant) error {
		if err := c.prepareLimits(id, t, patch); err != nil {
			return err
		}
		was := *t
		*t = store.Tenant{}
		return patched(c, "PUT /api/v1/tenants/{id}", was, patch, t, c.tenantFaultsOrNone)
	})
}

// patched applies patch to was, and reads the result into now as the body of the operation with this pattern.
// check is that of [addFaultsOfOthers].
func patched[T any](c *call, pattern string, was any, patch map[string]any, now *T, check func(*T) []Fault) error {
	var whole map[string]any
	must.Do(json.Unmarshal(must.JSON(was), &whole))
	mergePatch(whole, patch)
	text := must.JSON(whole)
	return addFaultsOfOthers(c.decodeAs(pattern, text, now), text, check)
}

// mergePatch applies patch to target (RFC 7396).
func mergePatch(target, patch map[string]any) {
	for name, value := range patch {
		inner, isMap := value.(map[string]any)
		switch was, _ := target[name].(map[string]any); {
		case value == nil:
			delete(target, name)
		case isMap:
			if was == nil {
				was = map[string]any{}
			}
			mergePatch(was, inner)
			target[name] = was
		default:
			target[name] = value
		}
	}
}

// updateTenant reads a tenant, calls change and writes the tenant. When somebody else has changed the tenant
// meanwhile, it tries again, unless the caller expects a certain revision. A tenant without settings begins
// empty.
func (c *call) updateTenant(id string, change func(*store.Tenant) error) error {
	match, err := c.ifMatchOrAny()
	if err != nil {
		return err
	}
	for try := 0; ; try++ {
		o, err := c.get(store.KindTenant, id)
		var t store.Tenant
		at := int64(store.NoRevision)
		status := http.StatusCreated
		switch {
		case err == nil:
			if t, err = readTenant(c, o); err != nil {
				return err
			}
			t = store.Body(t)
			c.oldFaults = c.tenantFaultsOrNone(&t) // they must not prevent a change of something else
			at = o.Revision
			status = http.StatusOK
		case !hasStatus(err, http.StatusNotFound):
			return err
		}
		if match != anyRevision {
			at = match
		}
		if err := change(&t); err != nil {
			return err
		}
		keepEndedRaises(&t, o)
		err = c.writeTenant(id, at, status, &t)
		if !hasStatus(err, http.StatusPreconditionFailed) || match != anyRevision || try == 5 {
			return err
		}
	}
}

// deleteTenant deletes all settings of a tenant, its API keys and its domains. A suspension stays.
func (s *Server) deleteTenant(c *call, id string, match int64) error {
	return c.changeTenants([]store.TenantChange{{ID: id, Match: match}})
}

func (s *Server) suspendTenant(c *call, id string) error {
	var body struct{ Reason string }
	if err := c.decode(&body); err != nil {
		return err
	}
	return c.updateTenant(id, func(t *store.Tenant) error { t.Suspended = body.Reason; return nil })
}

func (s *Server) resumeTenant(c *call, id string) error {
	if t, err := load[store.Tenant](c, store.KindTenant, id); err != nil {
		return err
	} else if t.Suspended == "" {
		return conflict("The tenant is not suspended.")
	}
	return c.updateTenant(id, func(t *store.Tenant) error { t.Suspended = ""; return nil })
}
