package admin

import (
	"net/http/pprof"

	"sluice/node/admin/ui"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// This file has every route of the listener, with the role that it needs. The OpenAPI document has the same.

// nodeRoutes adds the calls for the node and its cluster, and for the configuration.
func (s *Server) nodeRoutes() {
	s.public("GET /healthz", s.healthz)
	s.public("GET /readyz", s.readyz)
	s.public("GET /metrics", s.metrics)
	// Profiles can contain data from memory, and they take processor time.
	s.admin("GET /debug/pprof/", plain(pprof.Index))
	s.admin("GET /debug/pprof/profile", plain(pprof.Profile))
	s.admin("GET /debug/pprof/symbol", plain(pprof.Symbol))
	s.admin("GET /debug/pprof/trace", plain(pprof.Trace))

	s.viewer("GET /api/v1/status", func(c *call) error { return c.ok(s.deps.Status()) })
	s.viewer("GET /api/v1/config", s.config)
	s.operator("POST /api/v1/config:reload", s.reload)
	s.operator("POST /api/v1/generations/{generation}/drain", s.drainGeneration)

	s.viewer("GET /api/v1/routes", func(c *call) error { return c.ok(list[Route]{Items: s.deps.Routing.Routes()}) })
	s.viewer("GET /api/v1/routes/match", s.matchRoute)
	s.viewer("GET /api/v1/services", s.listServices)
	s.viewer("GET /api/v1/drains", s.listDrains)
	s.operator("POST /api/v1/drains", withBody(s.startDrain))
	s.operator("DELETE /api/v1/drains/{id}", s.endDrain)

	s.viewer("GET /api/v1/cluster", func(c *call) error { return c.okOrConflict(s.deps.Cluster.Status()) })
	s.viewer("GET /api/v1/cluster/dependencies", s.showDependencies)
	s.viewer("GET /api/v1/cluster/quotas/{tenant}", s.showQuota)
	s.admin("POST /api/v1/cluster/losses:lift", s.liftLosses)
	s.viewer("GET /api/v1/cluster/keys", func(c *call) error { return c.gossipKeys(KeyChange{}) })
	s.admin("POST /api/v1/cluster/keys:install", s.installKey)
	s.admin("POST /api/v1/cluster/keys:use", s.changeKey("use"))
	s.admin("POST /api/v1/cluster/keys:remove", s.changeKey("remove"))
	s.viewer("GET /api/v1/cluster/nodes", func(c *call) error {
		return c.ok(map[string]any{"nodes": s.deps.Nodes(c.r.Context())})
	})
}

// operatorRoutes adds the calls to sign in, for sessions and for the audit log, and the pages for operators.
func (s *Server) operatorRoutes() {
	s.public("GET /api/v1/session", s.whoAmI)
	s.public("POST /api/v1/session", fromOwnPage(withBody(s.signIn)))
	s.public("DELETE /api/v1/session", fromOwnPage(s.signOut))
	s.public("POST /api/v1/session:authorize", fromOwnPage(s.authorize))
	s.viewer("POST /api/v1/session:link", s.makeLink)
	s.viewer("POST /api/v1/session:approve", withBody(s.approveTerminal))
	s.public("POST /api/v1/session:token", withBody(s.signInTerminal))

	s.viewer("GET /api/v1/sessions", userSessions.list)
	s.operator("DELETE /api/v1/sessions/{id}", userSessions.endOne)
	s.operator("POST /api/v1/sessions:end", withBody(userSessions.endSome))
	s.viewer("GET /api/v1/operator-sessions", operatorSessions.list)
	s.admin("DELETE /api/v1/operator-sessions/{id}", operatorSessions.endOne)
	s.admin("POST /api/v1/operator-sessions:end", withBody(operatorSessions.endSome))
	s.admin("POST /api/v1/sessions:renew-secret", withBody(s.renewSessionSecret))

	s.viewer("GET /api/v1/audit", s.listAudit)
	s.viewer("GET /api/v1/audit/kinds", s.listAuditKinds)
	s.viewer("GET /api/v1/operators", s.listOperators)

	// The admin UI contains no secrets and needs no login, because it gets all data from the API.
	s.mux.Handle("GET /ui/", ui.Handler())
	s.mux.HandleFunc("GET /{$}", toPage)
	s.public("GET /api/v1/openapi.json", func(c *call) error { return c.text("application/json", openAPI().json) })
	s.public("GET /api/v1/reference", serveReference)
	s.public("GET /api/v1/reference.css", serveReferenceCSS)
}

// tenantRoutes adds the calls for tenants: their settings, usage, keys and domains, and for limits.
func (s *Server) tenantRoutes() {
	s.viewer("GET /api/v1/tenants", s.listTenants)
	s.viewer("GET /api/v1/tenants/{id}", tenants.get("id"))
	s.operator("PUT /api/v1/tenants/{id}", withTenant(s.putTenant))
	s.operator("PATCH /api/v1/tenants/{id}", withTenant(s.patchTenant))
	s.operator("POST /api/v1/tenants:change", s.changeTenants)
	s.admin("DELETE /api/v1/tenants/{id}", withObject(store.KindTenant, "id", s.deleteTenant))
	s.operator("POST /api/v1/tenants/{id}/suspend", withTenant(s.suspendTenant))
	s.operator("POST /api/v1/tenants/{id}/resume", withTenant(s.resumeTenant))
	s.operator("POST /api/v1/tenants/{id}/raise", withTenant(s.raiseTenant))

	s.viewer("GET /api/v1/tenants/{id}/account", withTenant(s.getAccount))
	s.viewer("GET /api/v1/tenants/{id}/ledger", withTenant(s.getLedger))
	s.operator("POST /api/v1/tenants/{id}/credits", withTenant(s.addCredit))
	s.operator("DELETE /api/v1/tenants/{id}/credits/{credit}", withTenant(s.deleteCredit))
	s.operator("POST /api/v1/tenants/{id}/corrections", withTenant(s.addCorrection))

	s.viewer("GET /api/v1/tenants/{id}/usage", withTenant(s.tenantUsage))
	s.viewer("GET /api/v1/tenants/{id}/history", withTenant(s.tenantHistory))
	s.viewer("GET /api/v1/usage", s.listTenantUsages)
	s.viewer("GET /api/v1/usage/report", s.usageReport)
	s.viewer("GET /api/v1/usage/waiting", s.listWaitingUsage)
	s.operator("POST /api/v1/usage:send", withBody(s.sendUsage))

	s.viewer("GET /api/v1/tiers", s.listTiers)
	s.viewer("GET /api/v1/tiers/{name}", s.getTier)
	s.admin("PUT /api/v1/tiers/{name}", s.putTier)
	s.admin("DELETE /api/v1/tiers/{name}", withObject(store.KindTier, "name", s.deleteTier))

	s.viewer("GET /api/v1/keys", s.listKeys)
	s.admin("POST /api/v1/keys", s.createKey)
	s.viewer("GET /api/v1/keys/{id}", s.showKey)
	s.admin("PATCH /api/v1/keys/{id}", s.patchKey)
	s.admin("POST /api/v1/keys/{id}/rotate", withBody(s.rotateKey))
	s.operator("POST /api/v1/keys/{id}/raise", withBody(s.raiseKey))
	s.operator("DELETE /api/v1/keys/{id}/raise", s.endKeyRaise)
	s.admin("DELETE /api/v1/keys/{id}", withObject(store.KindKey, "id", s.revokeKey))

	s.viewer("GET /api/v1/domains", s.listDomains)
	s.admin("POST /api/v1/domains", withBody(s.addDomain))
	s.viewer("GET /api/v1/domains/{name}", withClaim(s.getClaim, withDomain(true, s.getDomain)))
	s.admin("DELETE /api/v1/domains/{name}", withClaim(s.removeClaim, withDomain(false, s.removeDomain)))
	s.operator("POST /api/v1/domains/{name}/check", withClaim(s.checkClaim, withDomain(true, s.checkDomain)))
	s.viewer("GET /api/v1/domain-queue", s.domainQueue)

	s.viewer("GET /api/v1/lost-changes", s.listLostChanges)
	s.admin("DELETE /api/v1/lost-changes/{kind}/{id}", s.discardLostChange)

	s.viewer("GET /api/v1/bypasses", s.listBypasses)
	s.operator("POST /api/v1/bypasses", withBody(s.startBypass))
	s.operator("DELETE /api/v1/bypasses/{id}", s.endBypass)
}

// securityRoutes adds the calls that stop attacks.
func (s *Server) securityRoutes() {
	s.viewer("GET /api/v1/bans", s.listBans)
	s.operator("POST /api/v1/bans", s.add("ban", bans.Banned))
	s.viewer("GET /api/v1/bans/{target}", s.showBan("ban", bans.Banned, bans.Detected))
	s.viewer("GET /api/v1/bans:preview", s.previewBan)
	s.viewer("GET /api/v1/suspects", s.listSuspects)
	s.operator("POST /api/v1/bans:lift", withBody(s.liftBans))
	s.operator("DELETE /api/v1/bans/{target}", s.remove("ban", bans.Banned, bans.Detected, bans.RecentlyBanned))
	s.viewer("GET /api/v1/allowances", s.listAllowances)
	s.viewer("GET /api/v1/allowances/{target}", s.showBan("allowance", bans.Allowed))
	s.operator("POST /api/v1/allowances", s.add("allowance", bans.Allowed))
	s.operator("DELETE /api/v1/allowances/{target}", s.remove("allowance", bans.Allowed))

	s.viewer("GET /api/v1/firewall-rules", s.listFirewallRules)
	s.operator("POST /api/v1/waf:test", withBody(s.dryRunFirewall))
	namedRoutes(s, "address-lists", store.KindAddressList, maxAddressLists, s.checkAddressList)
	namedRoutes(s, "security-rules", store.KindSecurityRule, maxSecurityRules, s.checkRule)
}

// trafficRoutes adds the calls that show what happens.
func (s *Server) trafficRoutes() {
	s.viewer("GET /api/v1/live", s.liveWindow)
	s.viewer("GET /api/v1/live/history", s.liveHistory)
	s.viewer("GET /api/v1/live/endpoints", s.liveEndpoints)
	s.viewer("GET /api/v1/live/stream", s.liveStream)

	s.viewer("GET /api/v1/logs/{log}", s.searchLog)
	s.viewer("GET /api/v1/logs/{log}/follow", s.followLog)
	s.viewer("GET /api/v1/requests:count", s.countRequests)
	s.viewer("GET /api/v1/requests/{id}", s.explainRequest)
	s.admin("POST /api/v1/requests/{id}/allow", s.allowRequest)

	s.viewer("GET /api/v1/captures", s.listCaptures)
	s.operator("POST /api/v1/captures", s.startCapture)
	s.operator("DELETE /api/v1/captures/{name}", s.stopCapture)

	s.viewer("GET /api/v1/alerts", s.listAlerts)
	s.viewer("GET /api/v1/alerts/rules", s.listAlertRules)
	s.viewer("GET /api/v1/alerts/receivers", s.listReceivers)
	s.operator("POST /api/v1/alerts:test", s.testAlerts)
	s.operator("POST /api/v1/notices:test", s.testNotices)
	s.viewer("GET /api/v1/silences", s.listSilences)
	s.operator("POST /api/v1/silences", withBody(s.startSilence))
	s.operator("DELETE /api/v1/silences/{id}", s.endSilence)
	namedRoutes(s, "alert-rules", store.KindAlertRule, maxAlertRules, s.checkAlertRule)
}
