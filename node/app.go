package node

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/clock"
	"sluice/internal/task"
	"sluice/limiter"
	"sluice/node/admin/api"
	"sluice/node/admin/configapi"
	"sluice/node/admin/firewallapi"
	"sluice/node/admin/logapi"
	"sluice/node/admin/selfservice"
	"sluice/node/admin/tenantapi"
	"sluice/node/member"
	"sluice/node/policies"
	"sluice/node/reload"
	"sluice/node/revision"
	"sluice/node/signin"
	"sluice/node/tlsfiles"
	"sluice/node/upgrade"
	"sluice/node/view"
	"sluice/proxy"
	"sluice/proxy/firewall"
	"sluice/proxy/quota"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/telemetry/lastseen"
	"sluice/telemetry/outage"
	"sluice/telemetry/trace"
	"sluice/tenant/account"
	"sluice/tenant/auth"
	"sluice/tenant/consumption"
	"sluice/tenant/consumption/notices"
	"sluice/tenant/hits"
	"sluice/tenant/login"
	"sluice/tenant/store"
	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/event"
	"sluice/waf/geo"
	"sluice/waf/openapi"
)

// app is the running gateway. It has every component; newApp builds and connects them.
type app struct {
	version     string
	started     time.Time
	startConfig *conf.Document // the configuration at the start; some settings change only with the next start
	startFiles  reload.Files   // the files that it names, at the start
	log         *slog.Logger
	level       *slog.LevelVar
	token       conf.Secret

	metrics      *telemetry.Metrics
	health       *telemetry.Health
	ownHits      *hits.Record
	lastSeen     *lastseen.Tenants
	customers    *outage.Watch
	logs         *logs
	replicated   *replicated.Store
	bypasses     api.Temporary[tenantapi.Bypass]
	drains       api.Temporary[configapi.Drain]
	captures     *captures
	bans         *bans.Registry
	detector     *detector.Detector
	events       *event.Log
	geo          *geo.Files
	apiDocuments *openapi.Library
	keys         *auth.KeyStore
	limits       *limiter.Limiter
	upstreams    *upstream.Registry
	gateway      *proxy.Gateway
	rivals       *revision.Rivals
	listeners    *proxy.Listeners
	certs        *tlsfiles.Store
	served       *served
	reloader     *reload.Reloader
	gossip       *member.Membership
	clock        clock.Clock
	databases    store.Pools // shared by policies and meter
	policies     *policies.Policies
	meter        *consumption.Meter // nil: usage is off
	logins       *login.Service
	oidc         *signin.Operators
	traffic      *view.Traffic
	tenancy      *view.Tenancy
	routing      *view.Routing
	alerts       *alerts
	notices      *notices.Service
	explainer    *view.Explainer
	replay       firewallapi.Replayer
	hits         *view.Hits
	banNodes     *view.BanNodes
	cluster      *view.Cluster

	unsavedCustomers telemetry.Recent

	adminSocket net.Listener
	adminTLS    *tls.Config // nil: none
	adminServer *http.Server
	selfService *selfservice.Handler // set before the proxy starts

	chain          *upgrade.Chain
	memoryLimit    memoryLimit
	limitsHandover *limiter.Handover // in progress; nil: none
	upgrader       *upgrade.Upgrader
	history        *upgrade.History // what the predecessor recorded
	joined         chan struct{}    // closed when the node has joined the cluster, or has none
	keysLater      bool             // finishKeys waits for the keys of issuers
	idleGrace      time.Duration    // how long idle connections may still send a request during a drain

	stopRequested <-chan struct{}    // closed by a signal to stop that arrives during the start
	draining      context.Context    // a drain ends at once when this does
	cutDrain      context.CancelFunc // ends draining

	components []component
}

// newApp builds the components for doc. Each may use those built before it. It starts nothing.
func newApp(doc *conf.Document, log *slog.Logger, level *slog.LevelVar, o Options) (*app, error) {
	chain, version := o.Chain, o.Version
	a := &app{
		version: version, started: time.Now(), startConfig: doc, log: log, level: level, chain: chain,
		idleGrace: stopIdleGrace, joined: make(chan struct{}),
	}
	a.draining, a.cutDrain = context.WithCancel(context.Background())

	ruleSet := firewall.BeginRuleSet(doc)

	// Logs, metrics, health.
	a.health = new(telemetry.Health)
	a.lastSeen = new(lastseen.Tenants)
	a.metrics = telemetry.NewMetrics(telemetry.MetricsOptions{Version: version})
	if err := openDataDir(doc.Node.DataDir, log); err != nil {
		return nil, err
	}
	var err error
	if a.logs, err = openLogs(doc, version, chain.Generation, log, o.redactor); err != nil {
		return nil, err
	}
	if a.token, err = operatorToken(doc); err != nil {
		return nil, err
	}
	a.customers = a.openCustomers()

	// Cluster, security, limits and connections to services.
	if a.replicated, err = openReplicated(doc, chain, log); err != nil {
		return nil, err
	}
	a.bypasses = tenantapi.NewBypasses(a.replicated, log)
	a.drains = configapi.NewDrains(a.replicated, log)
	a.captures = newCaptures(doc, a.logs, logapi.NewCaptures(a.replicated, log))
	a.newSecurity(doc)
	a.keys = auth.NewKeyStore(auth.KeyStoreOptions{Logger: log, File: filepath.Join(doc.Node.DataDir, "key-sets.json")})
	a.gossip = member.New(doc, a.replicated, chain, version, log)
	a.gossip.ShareCounts(a.detector)
	a.traffic = view.NewTraffic(doc.Node.Name, a.metrics.Live(), a.customers, a.gossip)
	a.certs = tlsfiles.New(doc, a.replicated, log)
	if a.limits, err = a.newLimits(doc); err != nil {
		return nil, err
	}
	a.gossip.ShareLimits(a.limits.Fingerprint())
	a.gossip.ReceiveAddresses(a.limits.ReceiveAddresses)
	a.upstreams = upstream.NewRegistry(upstream.Options{TLS: a.certs.Service, Dial: o.dialUpstream, Log: log})

	if a.logins, err = a.newLogins(doc); err != nil {
		return nil, err
	}

	// The request pipeline.
	traces := trace.NewMemory()
	a.clock = clock.New(a.otherClocks)
	revisions := a.newRevisions(doc)
	a.ownHits = hits.NewRecord()
	shadows := quota.NewShadowQueue(a.limits, a.ownHits, log)
	a.gateway = proxy.New(proxy.Deps{
		Usage: a.newMeter(doc), Limiter: a.limits, LimitsRevision: revisions.Of, Hits: a.ownHits, Shadows: shadows,
		Keys: a.keys, Logins: a.logins, Domains: &a.certs.ACME.Domains, Challenge: a.certs.ACME.HTTPChallengeResponse,
		Upstreams: a.upstreams, UpstreamTLS: a.certs.Service, OpenAPI: a.apiDocuments,
		MCP:     a.newMCP(doc),
		RuleSet: ruleSet, Bans: a.bans, GeoIP: a.geo, Detector: a.detector, SecurityLog: a.events,
		Log: log, AccessLog: a.logs.access, Payloads: a.captures.recorder, Tracer: a.logs.tracer,
		Metrics: a.metrics, Health: a.health, LastSeen: a.lastSeen, Traces: traces, SelfService: a.serveCustomer,
		Customers: a.customers,
	})
	a.rivals = a.newRivals(revisions)
	a.replay = view.NewReplay(a.gateway, a.gossip)
	sockets := proxy.Sockets{Listen: chain.Listen, PassOn: chain.PassOn, TLS: a.certs.Listener}
	a.listeners = proxy.NewListeners(a.gateway, sockets, log)
	if a.served, err = newServed(a, doc); err != nil {
		return nil, err
	}
	a.startFiles = reload.ReadFiles(doc.Sources())
	a.reloader = reload.New(reload.Options{
		Files: a.startFiles, Reread: a.rereadFiles, DataDir: doc.Node.DataDir,
		File: doc.File(), InForce: doc, Log: log, Apply: a.apply, NeedsUpgrade: a.needsUpgrade,
		Warnings: a.warnings, Compiled: a.nodeWarnings, Policies: a.gateway.RoutedPolicies, Additions: a.checkAdditions,
		Audit: func(ctx context.Context, e store.Entry) { a.policies.RecordFile(ctx, e) },
	})
	a.policies, err = policies.New(doc, policies.Options{
		Pools: &a.databases, Clock: a.clock, OthersDiffer: a.traffic.DatabasesDiffer,
		Config: a.inFile, Bypasses: a.bypasses, SecurityLog: a.events,
		Gateway: a.gateway, Replicated: a.replicated, Health: a.health, Metrics: a.metrics, Log: log,
		Follow: func(objects []store.Object, all bool) {
			revisions.Follow(objects, all)
			a.alerts.useObjects(objects, all)
			a.notices.Follow(objects, all)
			a.certs.ACME.UseObjects(objects, all)
		},
	})
	if err != nil {
		return nil, err
	}
	a.traffic.Basis = a.basis
	if a.policies.Store.Configured() {
		a.certs.ACME.UseDatabase(a.policies.Store)
	}
	shown := &view.Deps{
		Config: doc, Member: a.gossip, Gateway: a.gateway, Limits: a.limits, Upstreams: a.upstreams,
		Drains: a.drains, LastSeen: a.lastSeen, Traffic: a.traffic, Bans: a.bans, Detector: a.detector,
		Traces: traces, AccessLog: a.logs.access, LogFile: a.logs.flushedFile, Log: log, Store: a.policies.Store,
		Replicated: a.replicated, Hits: a.ownHits, Shadows: shadows, PredecessorInFlight: chain.PredecessorInFlight,
	}
	a.cluster = view.NewCluster(shown)
	a.tenancy = view.NewTenancy(shown)
	a.routing = view.NewRouting(shown)
	a.explainer = view.NewExplainer(shown)
	a.hits = view.NewHits(shown)
	a.banNodes = view.NewBanNodes(shown)
	if a.oidc, err = signin.New(doc.Admin.OIDC, auth.KeyStoreOptions{Logger: log}, a.clientAudiences); err != nil {
		return nil, err
	}
	a.alerts = newAlerts(a, doc)
	a.notices = notices.New(notices.Options{
		Store: a.policies.Store, Config: a.inFile, Limits: a.tenancy.LongLimits, Now: a.clock.Now, Log: log,
	})
	a.upgrader = upgrade.New(upgrade.Options{
		Chain: chain, DataDir: doc.Node.DataDir, Started: a.started, Log: log,
		Parts: a.parts, Pause: a.prepareUpgrade, CheckRoom: a.checkRoom,
		Streams: a.gateway.Streams().Count, EndStreams: a.gateway.Streams().EndAll, Stopping: a.markStopping,
		InFlight: a.upstreams.InFlight,
	})
	chain.ImportEarly(a.parts(), log)
	a.collect()

	a.components = []component{
		background("logs", a.logs.Run, 5*time.Second),
		background("metrics", a.metrics.Run, time.Second),
		background("replicated entries", a.replicated.Run, 2*time.Second),
		background("operators' keys", a.oidc.Run, time.Second),
		background("policies", a.policies.Run, 3*time.Second),
		background("zone of months", a.followInvoiceZone, time.Second),
		background("keys", a.keys.Run, time.Second),
		background("upstreams", a.upstreams.Run, time.Second),
		background("certificates", a.certs.Run, time.Second),
		{"cluster", func(context.Context) error { return a.gossip.Bind() }, a.gossip.Stop, 6 * time.Second},
		{"sessions", a.logins.Store.Start, a.logins.Store.Stop, 5 * time.Second}, // a renewal in flight tells the cluster
		background("GeoIP", a.geo.Run, time.Second),
		background("API descriptions", a.apiDocuments.Run, time.Second),
		background("detector", a.detector.Run, time.Second),
		background("limiter", a.runLimits, limiterStopGrace), // stops before gossip, which it needs to return tokens
		{"limits on disk", a.recoverLimits, nil, 0},
		background("usage", a.runMeter, 5*time.Second),                           // stops after the last request
		background("use of credits", a.saveCreditUse, 2*account.LastSaveTimeout), // stops after the last request, too
		{"admin", a.startAdmin, a.stopAdmin, 2 * time.Second},
		background("predecessor", func(ctx context.Context) error {
			return chain.ServePredecessor(ctx, a.logins.Store.HandlePredecessor(a.limits.ServeForwarded), a.parts(), log)
		}, time.Second),
		background("customers", a.keepCustomers, 2*time.Second), // stops after the last report
		background("reports", a.gateway.RunBacklog, time.Second),
		background("shadow limits", shadows.Run, 5*time.Second),
		background("postponed costs", a.gateway.SettlePostponed, 5*time.Second),
		background("abandoned calls", a.gateway.KeepAbandoned, time.Second),
		{"proxy", a.startProxy, a.drain, 0},                 // it has its own limits
		background("ACME", a.certs.ACME.Run, 2*time.Second), // the proxy responds to challenges
		background("keys of issuers", a.finishKeys, time.Second),
		background("start without policies", a.finishPolicies, time.Second),
		background("capacities", a.followScaling, time.Second),
		background("alerts", a.alerts.Run, time.Second),
		background("notices", a.notices.Run, notices.StopGrace),
		background("configuration", a.reloader.Run, time.Second),
		background("limits of other nodes", a.rivals.Run, 2*time.Second),
		background("revisions of limits", func(ctx context.Context) error {
			return revisions.Run(ctx, a.recompile)
		}, time.Second),
		background("upgrades", a.upgrader.Run, time.Second),
		background("limits' health", a.watchLimits, time.Second),
		background("other health checks", a.watchTrouble, time.Second),
		background("use of quotas", func(ctx context.Context) error {
			return a.tenancy.FollowQuotaUse(ctx, a.metrics.Live())
		}, time.Second),
		background("ledgers", a.keepLedgers, time.Second),
		background("tenants", a.tenancy.Run, time.Second),
		background("record of the upgrade", a.recordUpgrade, time.Second),
		background("record of the start", func(ctx context.Context) error {
			return a.reloader.RecordStart(ctx, a.policies, a.started)
		}, time.Second),
		background("huge pages", a.useHugePages, time.Second),
		background("readiness", a.logReady, time.Second),
	}
	a.components = a.served.around(a.components)
	return a, nil
}

// background returns a component that runs in its own goroutine.
func background(name string, run func(context.Context) error, grace time.Duration) component {
	var r *task.Task
	return component{name,
		func(context.Context) error { r = task.Start(run); return nil },
		func(ctx context.Context) error { return r.Stop(ctx) },
		grace}
}
