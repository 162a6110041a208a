package node

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"sluice/admin"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/node/signin"
)

// newAdmin builds the admin listener's handler and connects it with the other components.
func (a *app) newAdmin() *admin.Server {
	s := admin.New(admin.Deps{
		Token: a.token, Hosts: a.adminHosts, Operators: a.oidc.OrNil(), Sessions: a.sessions(a.startConfig), Metrics: a.metrics, Health: a.health, Log: a.log, Audit: a.policies,
		Status: a.status, Reload: a.reloader.Reload, Generations: a.chain, Cluster: a.cluster,
		Captures: a.logs.captures,
		Store:    a.policies.Store, Policies: a.policies, Bans: durableBans{a.bans, a}, FileBans: a.gateway.FileBans,
		Firewall: firewall{a.gateway}, Live: a.traffic, Nodes: a.traffic.Nodes, Alerts: a.alerts,
		LogFile: a.logs.file, LogNodes: a.explainer.Logs.All, Explain: a.explainer.Explain, Replay: a.replays.Replay,
		Usage: a.usageReports(), Tenancy: a.tenancy, Routing: a.routing, Domains: a.certs.ACME,
		TLS:        a.startConfig.Admin.TLS != nil,
		Proxies:    func() []netip.Prefix { return conf.NetPrefixes(a.reloader.InForce().Admin.TrustedProxies) },
		Config:     func() []byte { return must.Get(conf.Public(a.reloader.InForce())) },
		CheckLimit: func(l conf.Limit) error { _, err := limiter.Compile("limit", l); return err },
	})
	a.metrics.Collect(s.Collect)
	a.endAdminStreams = s.EndStreams
	return s
}

// adminHosts returns the host names under which operators and monitoring reach the admin listener.
func (a *app) adminHosts() []string {
	doc := a.reloader.InForce()
	hosts := slices.Clip(doc.Admin.Hosts)
	if page, err := url.Parse(doc.Admin.URL); err == nil && page.Host != "" {
		hosts = append(hosts, strings.ToLower(page.Hostname()))
	}
	if host, _, err := net.SplitHostPort(doc.Admin.Address); err == nil && host != "" {
		hosts = append(hosts, strings.ToLower(host))
	}
	return hosts
}

// sessions returns how operators sign in to the web page.
func (a *app) sessions(doc *conf.Document) admin.Sessions {
	s := admin.Sessions{
		Idle: doc.Admin.Session.IdleTimeout.Std(), MaxAge: doc.Admin.Session.MaxAge.Std(), Store: a.logins.Store,
	}
	if a.oidc != nil {
		s.Provider = signin.NewProvider(doc.Admin.OIDC, a.oidc, a.clientAudiences)
	}
	return s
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
