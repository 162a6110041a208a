package admin

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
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
	"sluice/node/admin/sessionapi"
	"sluice/node/admin/tenantapi"
	"sluice/node/admin/tenantref"
	"sluice/node/admin/usageapi"
	"sluice/telemetry"
	"sluice/tenant/hits"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// fixture is a listener with all groups of resources, connected to fakes. Tests may replace a group's dependencies.
type fixture struct {
	*Server
	doc     *conf.Document
	alerts  *alertapi.Group
	bans    *banapi.Group
	config  *configapi.Group
	live    *liveapi.Group
	logs    *logapi.Group
	tenants *tenantapi.Group
	usage   *usageapi.Group

	logNodes func() []logapi.Node // for all groups that read logs
}

// newServer returns a server that refuses a reload while refused is true.
func newServer(t *testing.T, refused *bool) (*fixture, *telemetry.Health) {
	t.Helper()
	s := newFixture(t, openStore(t, "sqlite://"+filepath.Join(t.TempDir(), "s.db")))
	s.config.Reload = func(context.Context) (configapi.Reloaded, bool) {
		if *refused {
			wrong := conf.Problems{{Message: "wrong", Position: conf.Position{File: "f", Line: 3, Column: 5}}}
			return configapi.Reloaded{Hash: "old", Problems: wrong}, false
		}
		return configapi.Reloaded{Hash: "new", Changed: true}, true
	}
	return s, s.deps.Health
}

func newFixture(t testing.TB, db *store.Store) *fixture {
	s := &fixture{doc: new(conf.Document), logNodes: logNodes}
	s.doc.Admin.Hosts = []string{"example.com", "*.ops.example.org"}
	s.doc.Auth.APIKeys = &conf.APIKeys{Prefix: "slc"}
	s.doc.Limits.DefaultTier = "standard"
	s.doc.WAF.Mode = "detect"
	s.doc.Routes = []conf.Route{
		{Name: "/items/*", Limit: &conf.RouteLimit{Limit: conf.Limit{Requests: 10}, By: "tenant"}},
		{Name: "export"},
	}
	s.doc.Tiers = map[string]conf.Tier{
		"standard": {Limit: conf.Limit{Requests: 1000, Per: conf.Period(time.Hour)}},
		"premium":  {Limit: conf.Limit{Requests: 5000, Per: conf.Period(time.Hour)}},
	}
	var (
		gateway    fakeGateway
		cluster    oneNode
		tenancy    fewTenants
		log        = slog.New(slog.DiscardHandler)
		book       = newFakeBans()
		alerts     = new(fakeAlerts)
		sessions   = newSessionStore(t)
		entries    = must.Get(replicated.Open(replicated.Options{}))
		captures   = logapi.NewCaptures(entries, log)
		routing    = &oneRoute{configapi.NewDrains(entries, log)}
		inForce    = func() *conf.Document { return s.doc }
		nodes      = func() []logapi.Node { return s.logNodes() }
		checkLimit = func(l conf.Limit) error { _, err := limiter.Compile("limit", l); return err }
	)
	names := &tenantref.Resolver{Directory: tenancy, Store: db, Sessions: sessions, Bans: book.Registry, LogNodes: nodes}
	s.tenants = &tenantapi.Group{
		InForce: inForce, Store: db, CheckLimit: checkLimit, RouteNames: gateway.Routes,
		KnownTenants: tenancy.Known, Facts: tenancy.Facts, TierOf: names.TierOf, Bans: book.Registry,
		Bypasses: tenantapi.NewBypasses(entries, log), OfClient: func(string) []string { return nil },
		Hits:    func(context.Context, hits.Query) *hits.Report { return hits.Sum(nil) },
		NameOf:  func(id string) string { return tenancy.Facts(id, "").TokenName },
		Limits:  cluster.Usage,
		SentJWT: func(context.Context, []string) []string { return nil },
	}
	keys := &keyapi.Group{
		InForce: inForce, Store: db, CheckLimit: checkLimit, RouteNames: gateway.Routes, Facts: tenancy.Facts,
		KeyUsed: gateway.KeyUsed, Bans: book.Registry, FileBans: gateway.FileBans, Raise: s.tenants.KeyRaise,
	}
	s.usage = &usageapi.Group{
		Plan: func(tenant, tier string) plan.Input {
			catalog := plan.NewCatalog(s.doc, 0)
			return plan.Input{Catalog: catalog, ID: tenant, Tier: catalog.Tier(tier), Routes: plan.Routes(s.doc)}
		},
		Rivals: func() error { return nil },
		Limits: cluster.Usage, Credits: cluster.Credits, Period: cluster.Period, Uses: tenancy.Uses,
		Facts: tenancy.Facts, TierOf: names.TierOf, UnknownText: names.UnknownText, LogNodes: nodes, Store: db,
	}
	s.alerts = &alertapi.Group{Alerts: alerts, InForce: inForce, WhyNoTenant: names.WhyNoTenant}
	s.bans = &banapi.Group{
		Bans: book.Registry, Cluster: book, FileBans: gateway.FileBans, Save: entries.Save,
		KeysReachedBy: keys.ReachedBy, InForce: inForce, LogNodes: nodes, Exemption: book.exemption,
	}
	s.config = &configapi.Group{
		Status: fixedStatus, Config: func() []byte { return []byte("node: {name: gw-1}\n") },
		Routing: routing, Drains: routing.drains, EndGeneration: oldGeneration{}.EndStreams,
	}
	s.live = &liveapi.Group{Source: noTraffic{}, Routing: routing, Alerts: alerts.List, TenantHistory: tenancy.History}
	s.logs = &logapi.Group{
		File: logFile, Nodes: nodes, GeoIP: gateway.GeoIP, RouteNames: gateway.Routes, Log: log,
		Captures: captures, ActiveCaptures: captures.List,
	}
	s.Server = New(Deps{
		Groups: []api.Group{
			s.tenants, keys, s.usage, s.alerts, s.bans, s.config, s.live, s.logs,
			&auditapi.Group{Store: db},
			&clusterapi.Group{Cluster: cluster, Nodes: threeNodes, TierOf: names.TierOf},
			&domainapi.Group{Tracker: waitingDomains{}},
			&firewallapi.Group{
				Rules: oneRule{}.Rules, CheckExclusion: gateway.CheckExclusion, DryRun: oneRule{}.DryRun, Store: db,
				Replay: replay, Explain: explain, LogNodes: nodes, RouteNames: gateway.Routes,
				InForce: inForce, SettingOf: firewallSetting,
			},
			&sessionapi.Group{Sessions: sessions},
		},
		Tenants: names, Token: token, Operators: fakeOperators{}, Sessions: Sessions{Store: sessions}, Config: inForce,
		Store: db, Audit: new(journal), Metrics: textWriter("sluice_x 1\n"), Health: new(telemetry.Health),
		CatchUp: gateway.CatchUp, Log: log,
	})
	return s
}

// listenerWith returns another listener for the groups in deps.
func listenerWith(deps Deps) *fixture { return &fixture{Server: New(deps)} }

func fixedStatus() any {
	return map[string]any{
		"node": "gw-1", "build": map[string]string{"version": "1", "go": "go"}, "started": time.Now(), "uptime": "1s",
		"ready": true, "config": map[string]any{"file": "f", "hash": "h", "last_reload_ok": true},
		"listeners": map[string]string{}, "generation": 1,
	}
}
