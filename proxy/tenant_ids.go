package proxy

import (
	"fmt"

	"sluice/conf"
	"sluice/proxy/rule"
)

// TenantsInRules returns the ids with which the rules in CEL of a file compare the tenant. It compiles only the rules
// that are not in force. A rule with errors has no ids.
func (g *Gateway) TenantsInRules(file *conf.Document) (ids []conf.TenantID) {
	snap := g.live()
	inForce := map[string][]string{} // by the text of the rule
	for rt := range snap.allRoutes {
		if written := &snap.doc.Routes[rt.index]; written.GatewayRule == nil {
			inForce[written.Allow] = rt.deciders.Tenants()
		}
	}
	var compiler rule.Compiler
	for i := range file.Routes {
		text := file.Routes[i].Allow
		tenants, known := inForce[text]
		if !known && text != "" {
			if compiled, _ := compiler.Compile(text); compiled != nil {
				tenants = compiled.Tenants()
			}
		}
		for _, id := range tenants {
			ids = append(ids, conf.TenantID{Path: fmt.Sprintf("routes[%d].allow", i), ID: id})
		}
	}
	return ids
}
