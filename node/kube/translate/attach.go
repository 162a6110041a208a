package translate

import (
	"cmp"
	"slices"

	"sluice/conf"
	"sluice/node/kube/object"
)

// attachment is a route at one of its parents.
type attachment struct {
	ref       *object.Ref
	listeners []*listener
	refused   *fault // why there is no listener
}

// attachToParents finds the listeners of the route, and reports whether one of its parents is sluice's.
func (r *routeTranslation) attachToParents() bool {
	for i := range r.Spec.ParentRefs {
		ref, parentKind := &r.Spec.ParentRefs[i], object.Gateways
		if ref.Is(object.ListenerSets) {
			parentKind = object.ListenerSets
		}
		p := r.parents[ref.Key(parentKind, r.Namespace)]
		if p == nil || !ref.Is(parentKind) {
			continue
		}
		listeners, refused := r.attach(p, ref)
		for _, l := range listeners {
			if !slices.Contains(r.footprint.attached, l) {
				r.footprint.attached = append(r.footprint.attached, l)
			}
		}
		r.attachments = append(r.attachments, attachment{ref, listeners, refused})
	}
	return r.attachments != nil
}

// attach returns the listeners of a parent that take the route, or why none does: the reason of the listener that comes
// closest.
func (r *routeTranslation) attach(p *parent, ref *object.Ref) (listeners []*listener, _ *fault) {
	var notAllowed *fault
	var allowed bool
	for _, l := range p.listeners {
		if cmp.Or(ref.SectionName, l.Name) != l.Name || cmp.Or(ref.Port, l.Port) != l.Port {
			continue
		}
		if why := r.notAllowedAt(l); why != nil {
			if notAllowed == nil || r.sharesHostname(l) {
				notAllowed = why
			}
			continue
		}
		allowed = true
		if r.sharesHostname(l) {
			listeners = append(listeners, l)
		}
	}
	switch {
	case listeners != nil:
		return listeners, nil
	case p.refused != nil:
		return nil, faultf("NoMatchingParent", "%s is not accepted: %s", p.key, p.refused.message)
	case allowed && notAllowed != nil:
		return nil, faultf("NoMatchingListenerHostname",
			"no listener of %s that allows the route has one of its hostnames; %s", p.key, notAllowed.message)
	case allowed && (ref.SectionName != "" || ref.Port != 0):
		return nil, faultf("NoMatchingListenerHostname",
			"no listener of %s with this sectionName and port has one of the route's hostnames", p.key)
	case allowed:
		return nil, faultf("NoMatchingListenerHostname", "no listener of %s has one of the route's hostnames", p.key)
	case notAllowed != nil:
		return nil, notAllowed
	}
	return nil, faultf("NoMatchingParent", "%s has no listener with this sectionName and port", p.key)
}

// notAllowedAt returns why a listener does not allow the route, or nil.
func (r *routeTranslation) notAllowedAt(l *listener) *fault {
	because := func(why string) *fault {
		return faultf("NotAllowedByListeners", "the listener %s of %s %s", l.Name, l.parent.key, why)
	}
	from := l.AllowedRoutes.Namespaces
	from.From = cmp.Or(from.From, "Same")
	switch {
	case !isSupported(l.Protocol):
		return because("has the protocol " + l.Protocol + ", which is not supported")
	case !slices.Contains(l.kinds, object.GroupKind{Group: object.GatewayGroup, Kind: r.key.Kind.Name}):
		return because("does not allow the kind " + r.key.Kind.Name)
	case !r.admits(from, l.parent.key.Namespace, r.Namespace):
		return because("does not allow the namespace " + r.Namespace + " (allowedRoutes from " + from.From + ")")
	}
	return nil
}

func (r *routeTranslation) sharesHostname(l *listener) bool {
	return len(r.Spec.Hostnames) == 0 || slices.ContainsFunc(r.Spec.Hostnames, func(host string) bool {
		return conf.HostCovers(l.Hostname, host) || conf.HostCovers(host, l.Hostname)
	})
}
