package tenantref

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

const putTenantCall = "PUT /api/v1/tenants/{id}"

var (
	// urgentCalls are made in an incident, by people who know a customer by its name.
	urgentCalls = []string{
		"POST /api/v1/tenants/{id}/suspend", "POST /api/v1/tenants/{id}/resume", "POST /api/v1/sessions:end",
		"POST /api/v1/bans", "GET /api/v1/bans:preview", "GET /api/v1/bans/{target}", "DELETE /api/v1/bans/{target}",
		"POST /api/v1/captures",
	}
	// grantingCalls grant access on behalf of a tenant. So does adding an OAuth client to it: see [CheckNewClients].
	grantingCalls = []string{"POST /api/v1/keys", "POST /api/v1/domains"}
)

// selectionOf returns how the call selects its tenant.
func selectionOf(c *api.Call) selection {
	onlyReads := !c.Mutates() || c.Pattern == "POST /api/v1/waf:test"
	switch {
	case api.IsTrue(c.Query("by_name")):
		return byName
	case slices.Contains(urgentCalls, c.Pattern), onlyReads && c.Prefers(PreferNames):
		return byIDThenName
	case slices.Contains(grantingCalls, c.Pattern):
		return byID
	}
	return byIDIfValid
}

// CheckNewClients returns an error if a call adds an OAuth client to a tenant that it selected by name without by_name.
func CheckNewClients(c *api.Call, id string, clients []string) error {
	if c.TenantName == "" || selectionOf(c) == byName || len(clients) == 0 {
		return nil
	}
	was, err := api.Load[store.Tenant](c, store.KindTenant, id)
	if err != nil && !api.HasStatus(err, http.StatusNotFound) {
		return err
	}
	if slices.ContainsFunc(clients, func(client string) bool { return !slices.Contains(was.Clients, client) }) {
		return api.BadMember("#/clients", NameGivesNoAccess(c.TenantName, []string{id}))
	}
	return nil
}

// ResolveAddress replaces the names of tenants in the path and the query.
func (r *Resolver) ResolveAddress(c *api.Call) error {
	if api.IsTrue(c.Query("by_name")) && api.IsTrue(c.Query("create")) {
		return api.BadParameter("by_name", "does not go with create")
	}
	wildcard := "tenant"
	if strings.Contains(c.Pattern, "/tenants/{id}") {
		wildcard = "id"
	}
	if text := c.Path(wildcard); text != "" {
		id, unknown := r.tenantID(c, text, selectionOf(c))
		if unknown != nil {
			c.SetSubject(store.KindTenant, text)
			if unknown.ambiguous {
				return api.Conflict(unknown.detail)
			}
			return api.Absent(unknown.detail)
		}
		c.R.SetPathValue(wildcard, id)
	}
	if text := c.Path("target"); text != "" {
		c.R.SetPathValue("target", r.existingTarget(c, text))
	}
	return r.resolveQuery(c)
}

func (r *Resolver) resolveQuery(c *api.Call) error {
	given := c.R.URL.Query()
	names := []string{"tenant", "target"}
	if given.Get("kind") == store.KindTenant { // in queries of the audit log and the traffic history
		names = append(names, "id", "name")
	}
	for _, name := range names {
		resolve := r.tenantID
		if name == "target" {
			resolve = r.targetWithID
		}
		text := given.Get(name)
		resolved, unknown := resolve(c, text, selectionOf(c))
		if unknown != nil {
			return api.BadParameter(name, unknown.detail)
		}
		if resolved != text {
			given.Set(name, resolved)
			c.R.URL.RawQuery = given.Encode()
		}
	}
	return nil
}

// ResolveBody replaces the names of tenants in a body that matches its schema.
func (r *Resolver) ResolveBody(c *api.Call, body []byte) ([]byte, error) {
	var given struct {
		Tenant, Target, Ban string
		Except              []string
		Labels              map[string]string
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(body, &given) != nil || json.Unmarshal(body, &members) != nil {
		return body, nil // members of other types do not refer to tenants
	}
	var faults api.Faults
	replaced := false
	resolve := func(at, text string, find func(*api.Call, string, selection) (string, *unresolved)) string {
		resolved, unknown := find(c, text, selectionOf(c))
		if unknown != nil {
			faults.Member(at, unknown.detail)
		}
		replaced = replaced || resolved != text
		return resolved
	}
	set := func(name string, value any) {
		if members[name] != nil {
			members[name] = must.JSON(value)
		}
	}
	set("tenant", resolve("#/tenant", given.Tenant, r.tenantID))
	set("target", resolve("#/target", given.Target, r.targetWithID))
	set("ban", resolve("#/ban", given.Ban, func(c *api.Call, text string, _ selection) (string, *unresolved) {
		return r.existingTarget(c, text), nil
	}))
	for i, text := range given.Except {
		given.Except[i] = resolve(fmt.Sprintf("#/except/%d", i), text, r.exceptionWithID)
	}
	set("except", given.Except)
	if text := given.Labels["tenant"]; text != "" {
		given.Labels["tenant"] = resolve("#/labels/tenant", text, r.tenantID)
		set("labels", given.Labels)
	}
	if !replaced {
		return body, faults.Err()
	}
	return must.JSON(members), faults.Err()
}

// targetWithID is [Resolver.tenantID] for the tenant in the target of a ban or an allowance.
func (r *Resolver) targetWithID(c *api.Call, text string, by selection) (string, *unresolved) {
	target, err := bans.ParseTarget(text)
	if err != nil || target.Misread() != nil {
		return text, nil // the handler reports it
	}
	var conditions []string
	replaced := false
	for _, part := range target.Parts() {
		if part.Kind == bans.Tenant {
			id, unknown := r.tenantID(c, part.Value, by)
			if unknown != nil {
				return "", unknown
			}
			replaced = id != part.Value
			part.Value = id
		}
		conditions = append(conditions, part.String())
	}
	if !replaced {
		return text, nil
	}
	return strings.Join(conditions, " and "), nil
}

// exceptionWithID is [Resolver.targetWithID] for an exception from a ban, which grants something.
func (r *Resolver) exceptionWithID(c *api.Call, text string, by selection) (string, *unresolved) {
	if by == byIDThenName {
		by = byIDIfValid
	}
	return r.targetWithID(c, text, by)
}

// existingTarget is [Resolver.targetWithID] for an existing ban or allowance. If one has exactly this target, the
// target is returned unchanged.
func (r *Resolver) existingTarget(c *api.Call, text string) string {
	target, err := bans.ParseTarget(text)
	if err != nil {
		return text
	}
	for _, l := range []bans.List{bans.Banned, bans.Detected, bans.Allowed} {
		if r.Bans.Find(l, target) != nil {
			return text
		}
	}
	if resolved, unknown := r.targetWithID(c, text, selectionOf(c)); unknown == nil {
		return resolved
	}
	return text
}
