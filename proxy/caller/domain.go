package caller

import (
	"strings"

	"sluice/proxy/inbound"
)

// checkDomain notes whose domain the host is. If the caller is of another tenant, it forgets that identity and returns
// an error.
func (x *Identification) checkDomain() error {
	if x.rules.domains.Empty() {
		return nil
	}
	d, ok := x.rules.domains.Find(x.head.Origin.Host)
	if !ok {
		return nil
	}
	x.visitor = d.Visitor
	err := d.Check(x.Identity)
	if err != nil {
		x.Identity = nil
	}
	return err
}

// admitVisitor applies a tenant's domain to a caller without an identity. Clients choose the host, so the domain only
// selects the service and shares its tenant's suspension, unless the route takes visitors for that tenant.
func (x *Identification) admitVisitor() {
	if x.Identity != nil || x.visitor == nil || x.route == nil {
		return
	}
	if x.route.VisitorsAsTenant {
		x.Identity = x.visitor
		x.standing = x.rules.setTenant(&x.Caller)
		return
	}
	owner := Caller{Identity: x.visitor}
	x.standing = x.rules.setTenant(&owner)
	x.visitedTenant, x.visitedTier = owner.Tenant, owner.Tier
}

// TenantOfDomain returns the tenant whose domain a host is, or "".
func (r *Rules) TenantOfDomain(host string) string {
	if r.domains.Empty() {
		return ""
	}
	if d, ok := r.domains.Find(host); ok {
		return d.Visitor.Tenant
	}
	return ""
}

// IsMisdirected reports whether the connection was made to a tenant's domain, and the request is for a host that is not
// that tenant's. The host alone names the tenant, so this only spares the client a response that it would take for that
// of the domain. Names with one parent pass, because browsers share a connection among the names of a wildcard.
func (r *Rules) IsMisdirected(head *inbound.Head) bool {
	state, host := head.HTTP.TLS, head.Origin.Host
	if state == nil || head.Origin.Trusted || state.ServerName == host {
		return false
	}
	connected := r.TenantOfDomain(state.ServerName)
	if connected == "" || connected == r.TenantOfDomain(host) {
		return false
	}
	host, _, _ = strings.Cut(host, ":")
	_, parent, _ := strings.Cut(strings.TrimSuffix(host, "."), ".")
	_, connectedParent, _ := strings.Cut(state.ServerName, ".")
	return !strings.Contains(parent, ".") || !strings.EqualFold(parent, connectedParent)
}
