package conf

// TenantIDs returns the tenants that routes, issuers, logins and the firewall select, each with the path of the first
// setting that does.
func (d *Document) TenantIDs() map[string]string {
	paths := map[string]string{}
	add := func(path, id string) {
		if id != "" && paths[id] == "" {
			paths[id] = path
		}
	}
	addList := func(section string, ids []string) {
		for i, id := range ids {
			add(indexPath(section+".tenants", i), id)
		}
	}
	for i := range d.Routes {
		at := indexPath("routes", i)
		addList(at, d.Routes[i].Tenants)
		for path, id := range members(at+".service_for.tenants", d.Routes[i].ServiceFor.Tenants) {
			add(path, id)
		}
	}
	for i, issuer := range d.Auth.Issuers {
		addList(indexPath("auth.issuers", i), issuer.Tenants)
	}
	for path, name := range members("auth.logins", d.Auth.Logins) {
		addList(path, d.Auth.Logins[name].Tenants)
	}
	for path, id := range members("waf.tenants", d.WAF.Tenants) {
		add(path, id)
	}
	for i, exclusion := range d.WAF.Exclude {
		add(indexPath("waf.exclude", i)+".tenant", exclusion.Tenant)
	}
	return paths
}
