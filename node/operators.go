package node

import (
	"net/http"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/node/admin"
	"sluice/node/admin/alertapi"
	"sluice/node/admin/api"
	"sluice/node/admin/auditapi"
	"sluice/node/admin/banapi"
	"sluice/node/admin/clusterapi"
	"sluice/node/admin/configapi"
	"sluice/node/admin/domainapi"
	"sluice/node/admin/firewallapi"
	"sluice/node/admin/keyapi"
	"sluice/node/admin/liveapi"
	"sluice/node/admin/logapi"
	"sluice/node/admin/selfservice"
	"sluice/node/admin/sessionapi"
	"sluice/node/admin/tenantapi"
	"sluice/node/admin/tenantref"
	"sluice/node/admin/usageapi"
	"sluice/proxy"
)

// newAdmin builds the admin listener's handler and self-service, and connects them with the other components.
func (a *app) newAdmin() *admin.Server {
	tenants := a.newTenantResolver()
	groups, customers := a.newAdminGroups(tenants)
	own := &a.startConfig.Admin
	deps := admin.Deps{
		Groups: groups, Tenants: tenants, Token: a.token, TLS: own.TLS != nil, Config: a.inFile,
		Sessions: admin.Sessions{
			Store: a.logins.Store, Idle: own.Session.IdleTimeout.Std(), MaxAge: own.Session.MaxAge.Std(),
		},
		Store: a.policies.Store, Audit: a.policies, Metrics: a.metrics, Health: a.health, Log: a.log,
		CatchUp: a.gateway.CatchUp,
	}
	if a.oidc != nil {
		deps.Operators, deps.Sessions.Provider = a.oidc, a.oidc
	}
	s := admin.New(deps)
	a.metrics.Collect(s.Collect)
	a.selfService = selfservice.New(customers)
	return s
}

func (a *app) newTenantResolver() *tenantref.Resolver {
	r := &tenantref.Resolver{
		Directory: a.tenancy, Store: a.policies.Store, Sessions: a.logins.Store, Bans: a.bans,
		LogNodes: a.explainer.LogNodes,
	}
	if a.meter != nil {
		r.HasUsage = a.meter.HasUsage
	}
	return r
}

// newAdminGroups returns the admin API's groups of resources, and the dependencies of self-service, which uses three.
func (a *app) newAdminGroups(names *tenantref.Resolver) ([]api.Group, selfservice.Deps) {
	db, logNodes := a.policies.Store, a.explainer.LogNodes
	checkLimit := func(l conf.Limit) error { _, err := limiter.Compile("limit", l); return err }
	tenants := &tenantapi.Group{
		InForce: a.inForce, Store: db, CheckLimit: checkLimit, RouteNames: a.gateway.Routes,
		OfClient: a.gateway.TenantsOfClient, Plan: a.gateway.Plan, Hits: a.hits.Report, NameOf: a.tenancy.NameOf,
		KnownTenants: a.tenancy.Known, Facts: a.tenancy.Facts, TierOf: names.TierOf, Bypasses: a.bypasses, Bans: a.bans,
		Limits: a.cluster.Usage, SentJWT: a.tenancy.SentJWT,
	}
	keys := &keyapi.Group{
		InForce: a.inForce, Store: db, CheckLimit: checkLimit, RouteNames: a.gateway.Routes, Facts: a.tenancy.Facts,
		KeyUsed: a.gateway.KeyUsed, Bans: a.bans, FileBans: a.gateway.FileBans, Raise: tenants.KeyRaise,
	}
	domains := &domainapi.Group{Tracker: a.certs.ACME}
	usage := &usageapi.Group{
		Plan: a.gateway.Plan, Limits: a.cluster.Usage, Credits: a.cluster.Credits, Period: a.gateway.Period,
		Rivals: a.rivals.Trouble, Uses: a.tenancy.Uses,
		Facts: a.tenancy.Facts, TierOf: names.TierOf, UnknownText: names.UnknownText, LogNodes: logNodes, Store: db,
	}
	if a.meter != nil {
		usage.Reports = a.meter.Report
		usage.Exports = a.meter
		tenants.Usage = a.meter
		tenants.ServedWithoutKey = a.meter.ServedWithoutKey
	}
	groups := []api.Group{
		tenants, keys, domains, usage,
		&alertapi.Group{
			Alerts: a.alerts, TestNotices: a.notices.Test, InForce: a.inForce, WhyNoTenant: names.WhyNoTenant,
		},
		&auditapi.Group{Store: db},
		&banapi.Group{
			Bans: a.bans, Cluster: a.banNodes, FileBans: a.gateway.FileBans, Save: a.replicated.Save,
			KeysReachedBy: keys.ReachedBy, InForce: a.inForce, LogNodes: logNodes, Exemption: a.gateway.BanExemption,
		},
		&clusterapi.Group{Cluster: a.cluster, Nodes: a.traffic.Nodes, TierOf: names.TierOf},
		&configapi.Group{
			Status: a.status, Config: func() []byte { return must.Get(conf.Public(a.reloader.InForce())) },
			Reload: a.reloader.Reload, Routing: a.routing, Drains: a.drains, EndGeneration: a.chain.EndStreams,
		},
		&firewallapi.Group{
			Rules: a.firewallRules, CheckExclusion: a.gateway.CheckExclusion, DryRun: a.dryRunFirewall, Store: db,
			Replay: a.replay, Explain: a.explainer.Explain, LogNodes: logNodes, RouteNames: a.gateway.Routes,
			InForce: a.inForce, SettingOf: firewallSetting,
		},
		&liveapi.Group{Source: a.traffic, Routing: a.routing, Alerts: a.alerts.List, TenantHistory: a.tenancy.History},
		&logapi.Group{
			File: a.logs.flushedFile, Nodes: logNodes, GeoIP: a.gateway.GeoIP, RouteNames: a.gateway.Routes, Log: a.log,
			Captures: a.captures.byOperators, ActiveCaptures: a.captures.active,
		},
		&sessionapi.Group{Sessions: a.logins.Store},
	}
	return groups, selfservice.Deps{
		Keys: keys, Domains: domains, Usage: usage, InForce: a.inForce, Facts: a.tenancy.Facts,
		LogNodes: logNodes, Explain: a.explainer.Explain, Store: db, Audit: a.policies, Log: a.log,
	}
}

// serveCustomer passes a request to self-service from the pipeline to package selfservice.
func (a *app) serveCustomer(w http.ResponseWriter, r *http.Request, customer proxy.Customer) {
	a.gateway.CatchUp()
	a.selfService.Serve(w, r, api.Customer(customer))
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
