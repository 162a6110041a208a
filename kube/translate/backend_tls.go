package translate

import (
	"cmp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/kube/object"
)

// tlsPolicy is a BackendTLSPolicy at one of its targets.
type tlsPolicy struct {
	key        object.Key
	port       string // by name; "": all
	settings   conf.UpstreamTLS
	refused    *fault
	unresolved *fault
}

func (t *translation) readTLSPolicies() {
	policies := object.Sorted[*object.BackendTLSPolicy](t.store, object.BackendTLSPolicies)
	next, _ := withWaiting(t, object.BackendTLSPolicies, policies)
	for _, o := range next { // one that waits can only add TLS, because the stored ones come first
		if _, waits := t.waiting[o.Key(object.BackendTLSPolicies)]; waits {
			policies = append(policies, o)
		}
	}
	for _, o := range policies {
		if o.Unread != "" {
			t.unreadTLS[o.Namespace] = o.Key(object.BackendTLSPolicies)
			continue
		}
		v := &o.Spec.Validation
		p := tlsPolicy{key: o.Key(object.BackendTLSPolicies), settings: conf.UpstreamTLS{ServerName: v.Hostname}}
		var names []string
		for _, name := range v.SubjectAltNames {
			names = append(names, cmp.Or(name.Hostname, name.URI))
		}
		p.settings.Backend.Names = strings.Join(names, "\n")
		p.settings.Backend.CAs, p.unresolved = t.caBundle(p.key, v.CACertificateRefs, "InvalidKind")
		switch {
		case len(v.CACertificateRefs) > 0 && p.settings.Backend.CAs == "":
			p.refused = &fault{"NoValidCACertificate", p.unresolved.message}
		case len(v.CACertificateRefs) == 0 && v.WellKnownCACertificates != "System":
			p.refused = faultf("Invalid", "of wellKnownCACertificates, only System is supported")
		case v.Hostname == "":
			p.refused = faultf("Invalid", "validation.hostname is missing")
		}
		for _, ref := range o.Spec.TargetRefs {
			if ref.Is(object.Services) {
				service := object.Key{Kind: object.Services, Namespace: o.Namespace, Name: ref.Name}
				p.port = ref.SectionName
				if len(t.tlsPolicies[service]) < maxTLSPolicies {
					t.tlsPolicies[service] = append(t.tlsPolicies[service], new(p))
				} else {
					t.unreadTLS[o.Namespace] = p.key
				}
			}
		}
	}
}

// maxAncestors is how many entries the status of a policy may have.
const maxAncestors = 16

// tlsPolicyFor returns the policy for a port of a Service, or nil: the oldest that names the port, or else the oldest
// for the whole Service. Without either, it is a refused one whose port the Service lacks, because that may be meant
// for this port. It reports the status of the Service's policies at the Gateway.
func (t *translation) tlsPolicyFor(s *object.Service, port string, g *gateway) (chosen *tlsPolicy) {
	policies := t.tlsPolicies[s.Key(object.Services)]
	var misnamed *tlsPolicy
	for _, p := range policies {
		isNamed := func(port object.ServicePort) bool { return port.Name == p.port }
		if p.port != "" && !slices.ContainsFunc(s.Spec.Ports, isNamed) {
			p.refused = faultf("TargetNotFound", "%s has no port with the name %s", s.Key(object.Services), p.port)
			misnamed = cmp.Or(misnamed, p)
		}
		oldestForService := p.port == "" && chosen == nil
		oldestForPort := p.port == port && (chosen == nil || chosen.port != port)
		if oldestForService || oldestForPort {
			chosen = p
		}
		statuses, _ := t.statuses[p.key].([]object.ParentStatus)
		if slices.ContainsFunc(statuses, func(s object.ParentStatus) bool {
			return s.AncestorRef.Namespace == g.Namespace && s.AncestorRef.Name == g.Name
		}) {
			continue
		}
		refused := p.refused
		first := policies[slices.IndexFunc(policies, func(o *tlsPolicy) bool { return o.port == p.port })]
		if first.key != p.key {
			refused = faultf("Conflicted", "%s has the same target, and is older", first.key)
		}
		t.statuses[p.key] = append(statuses, object.ParentStatus{
			AncestorRef: &object.Ref{
				Group: new(object.GatewayGroup), Kind: object.Gateways.Name, Namespace: g.Namespace, Name: g.Name,
			},
			ControllerName: t.controller,
			Conditions:     []object.Condition{condition("Accepted", refused), condition("ResolvedRefs", p.unresolved)},
		})
	}
	return cmp.Or(chosen, misnamed)
}
