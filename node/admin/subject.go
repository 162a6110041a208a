package admin

import (
	"cmp"
	"encoding/json"
	"io"
	"strings"

	"sluice/node/admin/api"
	"sluice/telemetry/redact"
	"sluice/tenant/store"
)

// auditKinds has the kinds in the audit log by their collection's path, where they are not its singular.
var auditKinds = map[string]string{
	"alerts": "alert-test", "bypasses": "bypass", "cluster/keys": "gossip-key", "cluster/losses": "quota-loss",
	"lost-policies": store.KindLostPolicies, "notices": "notice-test", "waf": "firewall trial",
}

// maxSubjectBody is how much of a rejected call's body is read to find its subject.
const maxSubjectBody = 16 << 10

// intendedSubject returns the object of a call that was rejected before its handler could name it, such as for a role
// that is too low.
func intendedSubject(c *api.Call) (kind, id string) {
	_, path, _ := strings.Cut(c.Pattern, "/api/v1/")
	collection, below, _ := strings.Cut(path, "/{")
	collection, _, _ = strings.Cut(collection, ":")
	kind = cmp.Or(auditKinds[collection], strings.TrimSuffix(collection, "s"))
	if strings.Contains(below, "/credits") || strings.Contains(below, "/corrections") {
		kind = store.KindAccount
	}
	id = cmp.Or(c.Path("id"), c.Path("name"), c.Path("target"), c.Path("generation"))
	if id == "" && kind != store.KindKey { // a new key has no id yet
		var body struct{ Target, Name, Subject, Tenant, Service, Endpoint string }
		_ = json.NewDecoder(io.LimitReader(c.R.Body, maxSubjectBody)).Decode(&body) // without a body, there is no id
		drain := strings.TrimSpace(body.Service + " " + body.Endpoint)
		id = cmp.Or(body.Target, body.Name, body.Subject, body.Tenant, drain)
	}
	if redact.IsCredential(id) {
		return kind, ""
	}
	return kind, api.Shorten(id)
}
