package node

import (
	"net/http"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/node/admin"
	"sluice/proxy"
)

// newAdmin builds the admin listener's handler and connects it with the other components.
func (a *app) newAdmin() *admin.Server {
	own := &a.startConfig.Admin
	deps := admin.Deps{
		Token: a.token, InForce: a.inForce, Audit: a.policies, Metrics: a.metrics, Health: a.health, Log: a.log,
		File:   a.inFile,
		Status: a.status, Reload: a.reloader.Reload, Cluster: a.cluster, Routing: a.routing,
		Store: a.policies.Store, Shared: a.shared, Gateway: a.gateway, Tenancy: a.tenancy, Domains: a.certs.ACME,
		Bans: a.bans, ClusterBans: a.banNodes, DryRun: a.dryRunFirewall, FirewallRules: a.firewallRules,
		EndGeneration: a.chain.EndStreams, TestNotices: a.notices.Test,
		Live: a.traffic, Nodes: a.traffic.Nodes, Alerts: a.alerts, ActiveCaptures: a.captures.active,
		LogFile: a.logs.file, LogNodes: a.explainer.LogNodes, Explain: a.explainer.Explain, Replay: a.replay,
		Sessions: admin.Sessions{
			Store: a.logins.Store, Idle: own.Session.IdleTimeout.Std(), MaxAge: own.Session.MaxAge.Std(),
		},
		TLS:        own.TLS != nil,
		Config:     func() []byte { return must.Get(conf.Public(a.reloader.InForce())) },
		CheckLimit: func(l conf.Limit) error { _, err := limiter.Compile("limit", l); return err },
	}
	if a.oidc != nil {
		deps.Operators, deps.Sessions.Provider = a.oidc, a.oidc
	}
	if a.meter != nil {
		deps.Usage = a.meter.Report
		deps.UsageExports = a.meter
	}
	s := admin.New(deps)
	a.metrics.Collect(s.Collect)
	a.selfService = admin.NewSelfService(s)
	return s
}

// serveCustomer passes a request to self-service from the pipeline to package admin.
func (a *app) serveCustomer(w http.ResponseWriter, r *http.Request, customer proxy.Customer) {
	a.gateway.CatchUp()
	a.selfService.Serve(w, r, admin.Customer(customer))
}

// clientAudiences returns the audiences of clients' tokens that come from the operators' provider.
func (a *app) clientAudiences() (list []string) {
	doc := a.reloader.InForce()
	for i := range doc.Auth.Issuers {
		if is := &doc.Auth.Issuers[i]; doc.Admin.OIDC != nil && is.Names(doc.Admin.OIDC.Issuer) {
			list = append(list, is.Audience)
		}
	}
	for _, l := range doc.Auth.Logins {
		if doc.Admin.OIDC != nil && l.Issuer == doc.Admin.OIDC.Issuer {
			list = append(list, l.Audience)
		}
	}
	return list
}
