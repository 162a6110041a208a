package authz

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/telemetry"
	"sluice/tenant/auth"
)

// name reads the caller from a result that allows. A field counts only if copy_headers has its whole name.
func (a *Authorizer) name(r *Result, now time.Time) {
	if !a.NamesCallers || r.Verdict != telemetry.Allowed {
		return
	}
	field := func(name, separator string) string {
		if !slices.ContainsFunc(a.CopyHeaders, func(listed string) bool { return strings.EqualFold(listed, name) }) {
			return ""
		}
		return strings.Join(r.Copied[http.CanonicalHeaderKey(name)], separator)
	}
	const ambiguous = "\n" // no valid name has it
	naming := auth.Naming{
		Authorizer: a.Name, SuperAdmin: a.SuperAdminPermission, GrantsSuperAdmin: a.SuperAdmin,
		Tenant: field(a.TenantHeader, ambiguous), Tier: field("X-Tenant-Tier", ambiguous),
		Subject: field("X-Auth-Subject", ambiguous), Permissions: field("X-Auth-Permissions", " "),
	}
	var err error
	r.Identity, err = naming.Identity(now)
	if err != nil {
		r.fail("%w", err)
	}
}
