package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Naming is what an authorizer says about a caller. Each text may be empty.
type Naming struct {
	Authorizer            string
	Tenant, Tier, Subject string
	Permissions           string // separated by spaces or commas

	SuperAdmin       string // the permission of super admins; "": there is none
	GrantsSuperAdmin bool   // the operator trusts the authorizer with it
}

// Identity returns the caller, or nil if neither a tenant nor a subject is named.
func (n *Naming) Identity(now time.Time) (*Identity, error) {
	switch {
	case n.Tenant != "" && !ValidTenant(n.Tenant):
		return nil, fmt.Errorf("its tenant is not one name of 1 to %d visible characters without separators", maxTenant)
	case n.Subject != "" && !printable(n.Subject, maxSubject):
		return nil, errors.New("its subject is not one printable text")
	case n.Tenant == "" && n.Subject == "":
		return nil, nil
	}
	id := &Identity{
		Method: MethodAuthorizer, Issuer: "authorizer:" + n.Authorizer, Age: ageOf(nil, now),
		Tenant: strings.Clone(n.Tenant), Subject: strings.Clone(n.Subject),
	}
	if id.Tenant != "" {
		id.TenantSource, id.localSubject = TenantFromAuthorizer, true
	}
	if validWord(n.Tier, maxTier) { // an invalid one counts like a tier that is not configured
		id.Tier = strings.Clone(n.Tier)
	}
	spaced := strings.Clone(strings.ReplaceAll(n.Permissions, ",", " "))
	id.Permissions = permissionsOf(map[string]any{"": spaced}, []string{""})
	if !n.GrantsSuperAdmin {
		id.withhold(n.SuperAdmin)
	}
	id.SuperAdmin = id.Has(n.SuperAdmin)
	return id, nil
}

// withhold removes a permission from an identity that is being made. So no route accepts it, and no API key that the
// caller makes can have it.
func (id *Identity) withhold(permission string) {
	id.Permissions = slices.DeleteFunc(id.Permissions, func(p string) bool { return p == permission })
}
