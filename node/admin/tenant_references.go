package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"sluice/internal/must"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// This file finds the tenants in the path, the query and the body of a call, and replaces names by ids before a handler
// sees them. So it also covers calls that are added later.

const putTenantCall = "PUT /api/v1/tenants/{id}"

var (
	// urgentCalls are made in an incident, by people who know a customer by its name.
	urgentCalls = []string{
		"POST /api/v1/tenants/{id}/suspend", "POST /api/v1/tenants/{id}/resume", "POST /api/v1/sessions:end",
		"POST /api/v1/bans", "GET /api/v1/bans:preview", "GET /api/v1/bans/{target}", "DELETE /api/v1/bans/{target}",
	}
	// grantingCalls give access to a tenant. So do clients in its settings: see [call.checkNewClients].
	grantingCalls = []string{"POST /api/v1/keys", "POST /api/v1/domains"}
)

// selection returns how the call selects its tenant.
func (c *call) selection() selection {
	onlyReads := !mutates(c.r.Method) || c.pattern == "POST /api/v1/waf:test"
	switch {
	case isTrue(c.query("by_name")):
		return byName
	case slices.Contains(urgentCalls, c.pattern), onlyReads && c.prefers(PreferNames):
		return byIDThenName
	case slices.Contains(grantingCalls, c.pattern):
		return byID
	}
	return byIDIfValid
}

// prefers reports whether the header Prefer has a value.
func (c *call) prefers(value string) bool {
	for listed := range strings.SplitSeq(strings.Join(c.r.Header["Prefer"], ","), ",") {
		if strings.EqualFold(strings.TrimSpace(listed), value) {
			return true
		}
	}
	return false
}

// checkNewClients returns an error when a tenant that was selected by a bare name would get another client.
func (c *call) checkNewClients(id string, clients []string) error {
	if c.tenantName == "" || c.selection() == byName || len(clients) == 0 {
		return nil
	}
	was, err := load[store.Tenant](c, store.KindTenant, id)
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		return err
	}
	if slices.ContainsFunc(clients, func(client string) bool { return !slices.Contains(was.Clients, client) }) {
		return badMember("#/clients", NameGivesNoAccess(c.tenantName, []string{id}))
	}
	return nil
}

// selectsTenants reports whether an operation takes the parameter by_name.
func (d *document) selectsTenants(o operation) bool {
	for _, p := range o.tree.list("parameters") {
		if name := d.resolve(p).text("name"); name == "tenant" || name == "target" {
			return true
		}
	}
	return o.createsTenants() || strings.Contains(o.path, "/tenants/{id}")
}

// createsTenants reports whether an operation takes the parameter create: it stores something about a tenant.
func (o operation) createsTenants() bool {
	if o.method == "get" || o.method == "delete" {
		return false
	}
	members := o.body().object("properties")
	inBody := members["tenant"] != nil || members["target"] != nil || members["labels"] != nil
	return inBody || strings.Contains(o.path, "/tenants/{id}") || strings.Contains(o.path, "/security-rules/")
}

// resolveAddress replaces the names of tenants in the path and the query.
func (c *call) resolveAddress() error {
	if isTrue(c.query("by_name")) && isTrue(c.query("create")) {
		return badParameter("by_name", "does not go with create")
	}
	wildcard := "tenant"
	if strings.Contains(c.pattern, "/tenants/{id}") {
		wildcard = "id"
	}
	if text := c.path(wildcard); text != "" {
		id, unknown := c.tenantID(text, c.selection())
		if unknown != nil {
			c.setSubject(store.KindTenant, text)
			if unknown.ambiguous {
				return conflict(unknown.detail)
			}
			return absent(unknown.detail)
		}
		c.r.SetPathValue(wildcard, id)
	}
	if text := c.path("target"); text != "" {
		c.r.SetPathValue("target", c.existingTarget(text))
	}
	return c.resolveQuery()
}

func (c *call) resolveQuery() error {
	given := c.r.URL.Query()
	names := []string{"tenant", "target"}
	if given.Get("kind") == store.KindTenant { // the audit log and series of traffic
		names = append(names, "id", "name")
	}
	for _, name := range names {
		resolve := c.tenantID
		if name == "target" {
			resolve = c.targetWithID
		}
		text := given.Get(name)
		resolved, unknown := resolve(text, c.selection())
		if unknown != nil {
			return badParameter(name, unknown.detail)
		}
		if resolved != text {
			given.Set(name, resolved)
			c.r.URL.RawQuery = given.Encode()
		}
	}
	return nil
}

// resolveBody replaces the names of tenants in a body that matches its schema.
func (c *call) resolveBody(body []byte) ([]byte, error) {
	var given struct {
		Tenant, Target, Ban string
		Except              []string
		Labels              map[string]string
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(body, &given) != nil || json.Unmarshal(body, &members) != nil {
		return body, nil // in this call, the members mean something else
	}
	var faults faultList
	replaced := false
	resolve := func(at, text string, find func(string, selection) (string, *unresolved)) string {
		resolved, unknown := find(text, c.selection())
		if unknown != nil {
			faults.member(at, unknown.detail)
		}
		replaced = replaced || resolved != text
		return resolved
	}
	set := func(name string, value any) {
		if members[name] != nil {
			members[name] = must.JSON(value)
		}
	}
	set("tenant", resolve("#/tenant", given.Tenant, c.tenantID))
	set("target", resolve("#/target", given.Target, c.targetWithID))
	set("ban", resolve("#/ban", given.Ban, func(text string, _ selection) (string, *unresolved) {
		return c.existingTarget(text), nil
	}))
	for i, text := range given.Except {
		given.Except[i] = resolve(fmt.Sprintf("#/except/%d", i), text, c.exceptionWithID)
	}
	set("except", given.Except)
	if text := given.Labels["tenant"]; text != "" {
		given.Labels["tenant"] = resolve("#/labels/tenant", text, c.tenantID)
		set("labels", given.Labels)
	}
	if !replaced {
		return body, faults.err()
	}
	return must.JSON(members), faults.err()
}

// targetWithID is [call.tenantID] for the tenant in the target of a ban or an allowance.
func (c *call) targetWithID(text string, by selection) (string, *unresolved) {
	target, err := bans.ParseTarget(text)
	if err != nil || target.Misread() != nil {
		return text, nil // the handler reports it
	}
	var conditions []string
	replaced := false
	for _, part := range target.Parts() {
		if part.Kind == bans.Tenant {
			id, unknown := c.tenantID(part.Value, by)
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

// exceptionWithID is [call.targetWithID] for an exception from a ban, which grants something.
func (c *call) exceptionWithID(text string, by selection) (string, *unresolved) {
	if by == byIDThenName {
		by = byIDIfValid
	}
	return c.targetWithID(text, by)
}

// existingTarget is [call.targetWithID] for an entry that exists. One with exactly this target comes first.
func (c *call) existingTarget(text string) string {
	target, err := bans.ParseTarget(text)
	if err != nil {
		return text
	}
	for _, l := range []bans.List{bans.Banned, bans.Detected, bans.Allowed} {
		if c.s.deps.Bans.Find(l, target) != nil {
			return text
		}
	}
	if resolved, unknown := c.targetWithID(text, c.selection()); unknown == nil {
		return resolved
	}
	return text
}

// noteNewTenant tells the caller of a successful change that it was about a tenant that nobody knew.
func (c *call) noteNewTenant(status int) {
	if c.newTenant != "" && mutates(c.r.Method) && status < http.StatusMultipleChoices {
		c.w.Header().Set(NoticeHeader, fmt.Sprintf("No tenant had the id %+q: it is taken as a new one.", c.newTenant))
	}
}
