package translate

import (
	"slices"

	"sluice/conf"
	"sluice/node/kube/object"
)

// Update is what has changed in a [Result].
type Update struct {
	conf.ObjectChanges
	// Keys are the objects that have changed, or of which [Result.Uses] may now say something else.
	Keys []object.Key
}

// IsLocal reports whether [Result.Update] may be able to follow a change of an object that the result uses.
func (r *Result) IsLocal(key object.Key) bool {
	return isRoute(key) || (key.Kind == object.Services && !r.used[key])
}

func isRoute(key object.Key) bool {
	return key.Kind == object.HTTPRoutes || key.Kind == object.GRPCRoutes
}

// Update translates only the routes that depend on changed objects, for which [Result.IsLocal] holds. Nothing else that
// the result uses may have changed in the store, and no change may wait.
//
// The result then equals that of a new translation. Where that would take more than these routes, Update returns nil,
// and the result is of no further use.
func (r *Result) Update(changed []object.Key) *Update {
	t := r.run
	if t.spent || len(t.waiting) > 0 || t.budget.namespaceBytes < int64(t.settings.NamespaceMemory) {
		return nil
	}
	t.spent = true
	objects := r.Objects
	defer func() { r.Objects = objects }()
	r.Objects = &conf.Objects{Services: map[string]conf.Service{}}
	t.newlyUsed = nil

	u := updater{
		translation: t, done: map[object.Key]bool{}, services: map[*service]bool{},
		gateways: map[*gateway]bool{}, policies: map[*routePolicy]bool{}, sites: map[*site]siteOwners{},
	}
	u.retranslate(u.withdrawChanged(changed))
	u.retranslate(u.withdrawCalls())
	if !u.staysLocal() {
		return nil
	}
	u.finish()
	t.spent = false
	return &u.out
}

// updater is one run of [Result.Update].
type updater struct {
	*translation
	out Update

	done map[object.Key]bool // routes that have been withdrawn

	// What these routes have touched, before or after the change:
	services map[*service]bool
	gateways map[*gateway]bool
	policies map[*routePolicy]bool
	sites    map[*site]siteOwners // as they were before
}

// withdrawChanged withdraws the routes that are among the changed objects or refer to one, and returns their keys.
func (u *updater) withdrawChanged(changed []object.Key) (routes []object.Key) {
	var services []*service
	for _, key := range changed {
		if isRoute(key) {
			routes = u.withdrawRoute(routes, key)
		} else if s := u.backendServices[key]; s != nil {
			services = append(services, s)
			for _, f := range slices.Backward(slices.Clone(s.users)) {
				routes = u.withdrawRoute(routes, f.key)
			}
		}
	}
	for _, s := range services {
		u.dropUnused(s)
	}
	return routes
}

// withdrawCalls withdraws the GRPCRoutes at sites that have got other owners, and returns their keys.
func (u *updater) withdrawCalls() (routes []object.Key) {
	var calls []*footprint
	for s, before := range u.sites {
		if s.owners() != before {
			calls = append(calls, s.calls...)
		}
	}
	for _, f := range calls {
		routes = u.withdrawRoute(routes, f.key)
	}
	return routes
}

// withdrawRoute withdraws a route and appends its key, unless that has been done.
func (u *updater) withdrawRoute(keys []object.Key, key object.Key) []object.Key {
	if u.done[key] {
		return keys
	}
	u.done[key] = true
	for _, p := range u.policiesOf[key] {
		u.policies[p] = true
	}
	if f := u.footprints[key]; f != nil {
		u.touch(f)
		u.noteSites(f)
		u.withdraw(f)
	}
	u.out.Sources = append(u.out.Sources, key.String())
	u.out.Keys = append(u.out.Keys, key)
	u.Recheck(key)
	return append(keys, key)
}

// retranslate translates routes that have been withdrawn.
func (u *updater) retranslate(keys []object.Key) {
	for _, r := range u.newRoutes(keys) {
		if r.attachToParents() {
			u.noteSites(r.footprint)
			r.translateRules()
			u.touch(r.footprint)
		}
	}
}

func (u *updater) touch(f *footprint) {
	for _, s := range f.services {
		u.services[s] = true
	}
	for _, l := range f.counted {
		u.gateways[l.parent.gateway] = true
	}
	for _, use := range f.policies {
		u.policies[use.policy] = true
	}
}

// noteSites remembers the owners of the sites of an HTTPRoute before it joins or leaves them.
func (u *updater) noteSites(f *footprint) {
	if f.key.Kind != object.HTTPRoutes {
		return
	}
	for l, host := range f.siteNames() {
		s := l.sites[host]
		if _, noted := u.sites[s]; s != nil && !noted {
			u.sites[s] = s.owners()
		}
	}
}

// staysLocal reports whether a new translation would leave all other routes and services as they are. That is not so
// where the age of routes decides who gets the rest of a limit, or where policies reach beyond their targets.
func (u *updater) staysLocal() bool {
	if u.budget.exhausted || len(u.truncated) > 0 {
		return false
	}
	for key := range u.done {
		o := u.store.Get(key)
		isUnread := o != nil && o.Metadata().Unread != ""
		if isUnread || u.served.unread[key.Namespace].Kind != nil || u.budget.full[key.Namespace] {
			return false
		}
	}
	for p := range u.policies {
		if len(p.serviceSettings()) > 0 {
			return false
		}
	}
	return true
}

// finish drops what has lost its last user, and renews the statuses that depend on the routes.
func (u *updater) finish() {
	for s := range u.services {
		u.dropUnused(s)
		if len(s.users) == 0 {
			delete(u.backendServices, s.key)
		}
		u.out.Keys = append(u.out.Keys, s.key)
	}
	for s := range u.services {
		for _, p := range u.tlsPolicies[s.key] {
			u.reportTLSPolicy(p.key)
		}
	}
	for g := range u.gateways {
		u.reportGateway(g)
	}
	for p := range u.policies {
		u.reportRoutePolicy(p)
	}
	u.out.Keys = append(u.out.Keys, u.newlyUsed...)
	u.out.Routes = u.Objects.Routes
	u.out.Services = u.Objects.Services
	u.out.RemovedServices = slices.DeleteFunc(u.out.RemovedServices, func(name string) bool {
		_, isBack := u.out.Services[name]
		return isBack
	})
}

// dropUnused removes the backends of a Service that no route uses.
func (u *updater) dropUnused(s *service) {
	s.backends = slices.DeleteFunc(s.backends, func(b *backend) bool {
		if len(b.users) > 0 {
			return false
		}
		u.endpoints[s.key.Namespace] -= b.endpoints
		u.out.RemovedServices = append(u.out.RemovedServices, b.name)
		return true
	})
}
