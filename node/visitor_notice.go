package node

import (
	"log/slog"
	"slices"

	"sluice/conf"
	"sluice/tenant/auth"
)

// visitorNotice tells the operator that the visitors of tenants' domains are anonymous, which a storefront does not
// expect. It belongs to one goroutine.
type visitorNotice struct{ logged bool }

// logOnce logs the notice when tenants first have domains while the file says nothing about their visitors.
func (n *visitorNotice) logOnce(domains *auth.Domains, file *conf.Document, log *slog.Logger) {
	if n.logged || domains.Empty() || decidesOnVisitors(file) {
		return
	}
	n.logged = true
	log.Warn("visitors of tenants' domains are anonymous callers", "hint",
		"to count them for the domain's tenant, give a storefront's routes `visitors: tenant`, or list its namespace "+
			"in kubernetes.charge_domains; if they are meant to be anonymous, give a route `visitors: anonymous`")
}

func decidesOnVisitors(file *conf.Document) bool {
	if k := file.Kubernetes; k != nil && len(k.ChargeDomains) > 0 {
		return true
	}
	return slices.ContainsFunc(file.Routes, func(r conf.Route) bool { return r.Visitors != "" })
}
