package translate

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/kube/object"
)

// tlsPolicy is a BackendTLSPolicy at one of its targets.
type tlsPolicy struct {
	key        object.Key
	service    object.Key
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
				p.service = service
				p.port = ref.SectionName
				if len(t.tlsPolicies[service]) < maxTLSPolicies {
					at := new(p)
					t.tlsPolicies[service] = append(t.tlsPolicies[service], at)
					t.tlsTargets[p.key] = append(t.tlsTargets[p.key], at)
				} else {
					t.unreadTLS[o.Namespace] = p.key
				}
			}
		}
	}
}

// maxAncestors is how many entries the status of a policy may have.
const maxAncestors = 16

// isMisnamed reports whether the policy names a port that its Service lacks.
func (p *tlsPolicy) isMisnamed(s *object.Service) bool {
	isNamed := func(port object.ServicePort) bool { return port.Name == p.port }
	return p.port != "" && !slices.ContainsFunc(s.Spec.Ports, isNamed)
}

// refusedAt returns why the policy cannot be applied to its Service, or nil.
func (p *tlsPolicy) refusedAt(s *object.Service) *fault {
	if p.isMisnamed(s) {
		return faultf("TargetNotFound", "%s has no port with the name %s", p.service, p.port)
	}
	return p.refused
}

// tlsPolicyFor returns the policy for a port of a Service, or nil: the oldest that names the port, or else the oldest
// for the whole Service. Without either, it is a refused one whose port the Service lacks, because that may be meant
// for this port.
func (t *translation) tlsPolicyFor(s *object.Service, port string) (chosen *tlsPolicy) {
	var misnamed *tlsPolicy
	for _, p := range t.tlsPolicies[s.Key(object.Services)] {
		if p.isMisnamed(s) {
			misnamed = cmp.Or(misnamed, p)
		}
		oldestForService := p.port == "" && chosen == nil
		oldestForPort := p.port == port && (chosen == nil || chosen.port != port)
		if oldestForService || oldestForPort {
			chosen = p
		}
	}
	return cmp.Or(chosen, misnamed)
}

// tlsUse says that a route uses a Service with a BackendTLSPolicy at a Gateway.
type tlsUse struct {
	service *service
	gateway *gateway
}

func (r *routeTranslation) noteTLSUse(s *service, g *gateway) {
	use := tlsUse{s, g}
	if r.tlsPolicies[s.key] == nil || slices.Contains(r.footprint.tlsUses, use) {
		return
	}
	r.footprint.tlsUses = append(r.footprint.tlsUses, use)
	if s.tlsUsers == nil {
		s.tlsUsers = map[*gateway]int{}
	}
	s.tlsUsers[g]++
}

// reportTLSPolicy sets the status of a policy at each Gateway at which a route uses one of its targets. It is that of
// the first such target.
func (t *translation) reportTLSPolicy(key object.Key) {
	first := map[*gateway]*tlsPolicy{}
	for _, p := range t.tlsTargets[key] {
		s := t.backendServices[p.service]
		if s == nil {
			continue
		}
		for g, routes := range s.tlsUsers {
			if routes > 0 && first[g] == nil {
				first[g] = p
			}
		}
	}
	var statuses []object.ParentStatus
	for _, g := range slices.SortedFunc(maps.Keys(first), object.ByAge) {
		p := first[g]
		accepted := condition("Accepted", t.tlsRefusal(p))
		statuses = append(statuses, object.ParentStatus{
			AncestorRef: &object.Ref{
				Group: new(object.GatewayGroup), Kind: object.Gateways.Name, Namespace: g.Namespace, Name: g.Name,
			},
			ControllerName: t.controller,
			Conditions:     []object.Condition{accepted, condition("ResolvedRefs", p.unresolved)},
		})
	}
	t.statuses[key] = statuses
	t.Recheck(key)
}

// tlsRefusal returns why a policy whose Service is in use is not accepted, or nil.
func (t *translation) tlsRefusal(p *tlsPolicy) *fault {
	rivals := t.tlsPolicies[p.service]
	oldest := rivals[slices.IndexFunc(rivals, func(o *tlsPolicy) bool { return o.port == p.port })]
	if oldest.key != p.key {
		return faultf("Conflicted", "%s has the same target, and is older", oldest.key)
	}
	return p.refusedAt(t.store.Get(p.service).(*object.Service))
}
