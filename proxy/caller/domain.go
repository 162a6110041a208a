package caller

import (
	"strings"

	"sluice/proxy/inbound"
	"sluice/tenant/auth"
)

// admitAtDomain gives the caller of a tenant's domain that tenant. It returns the new identity, and an error if id is
// that of another tenant. The domain's visitor is the identity on routes that ignore credentials; nil for other hosts.
func (r *Rules) admitAtDomain(host string, id *auth.Identity) (admitted, visitor *auth.Identity, err error) {
	if r.domains.Empty() {
		return id, nil, nil
	}
	d, ok := r.domains.Find(host)
	if !ok {
		return id, nil, nil
	}
	admitted, err = d.Admit(id)
	return admitted, d.Visitor, err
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
