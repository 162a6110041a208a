package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"time"

	"sluice/auth"
	"sluice/cluster/replicated"
	"sluice/cmd/sluice/member"
	"sluice/cmd/sluice/policies"
	"sluice/cmd/sluice/reload"
	"sluice/cmd/sluice/signin"
	"sluice/cmd/sluice/upgrade"
	"sluice/cmd/sluice/view"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/limiter"
	"sluice/proxy"
	"sluice/proxy/upstream"
	"sluice/store"
	"sluice/telemetry"
	"sluice/telemetry/lastseen"
	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/event"
	"sluice/waf/geo"
	"sluice/waf/openapi"
)

// app is the running gateway. It has every component; newApp builds and connects them.
type app struct {
	started     time.Time
	startConfig *conf.Document // the configuration at the start; some settings change only with the next start
	log         *slog.Logger
	level       *slog.LevelVar
	token       conf.Secret

	metrics      *telemetry.Metrics
	health       *telemetry.Health
	lastSeen     *lastseen.Tenants
	logs         *logs
	replicated   *replicated.Store
	bans         *bans.Registry
	detector     *detector.Detector
	events       *event.Log
	geo          *geo.Files
	apiDocuments *openapi.Library
	keys         *auth.KeyStore
	limits       *limiter.Limiter
	upstreams    *upstream.Registry
	gateway      *proxy.Gateway
	listeners    *proxy.Listeners
	certs        *certStore
	reloader     *reload.Reloader
	gossip       *member.Membership
	policies     *policies.Policies
	oidc         *signin.Operators
	traffic      *view.Traffic
	tenancy      *view.Tenancy
	routing      *view.Routing
	alerts       *alerts
	explainer    *view.Explainer
	replays      *view.Replays
	banNodes     *view.BanNodes
	cluster      *view.Cluster

	adminSocket     net.Listener
	adminServer     *http.Server
	endAdminStreams func()

	chain          *upgrade.Chain
	limitsHandover *limiter.Handover // in progress; nil: none
	upgrader       *upgrade.Upgrader
	history        *upgrade.History // what the predecessor recorded
	joined         chan struct{}    // closed when the node has joined the cluster, or has none
	keysLater      bool             // finishKeys waits for the keys of issuers
	idleGrace      time.Duration    // how long idle connections may still send a request during a drain

	components []component
}

// newApp builds the components for doc. Each may use those built before it. It starts nothing.
func newApp(doc *conf.Document, log *slog.Logger, level *slog.LevelVar, chain *upgrade.Chain) (*app, error) {
	a := &app{
		started: time.Now(), startConfig: doc, log: log, level: level, chain: chain,
		idleGrace: stopIdleGrace, joined: make(chan struct{}),
	}

	ruleSet := proxy.BeginRuleSet(doc)

	// Logs, metrics, health.
	a.health = new(telemetry.Health)
	a.lastSeen = new(lastseen.Tenants)
	a.metrics = telemetry.NewMetrics(telemetry.MetricsOptions{Version: version})
	if err := openDataDir(doc.Node.DataDir, log); err != nil {
		return nil, err
	}
	var err error
	if a.logs, err = openLogs(doc, chain.Generation, log); err != nil {
		return nil, err
	}
	if a.token, err = operatorToken(doc); err != nil {
		return nil, err
	}

	// Cluster, security, limits and connections to services.
	if a.replicated, err = openReplicated(doc, chain, log); err != nil {
		return nil, err
	}
	a.newSecurity(doc)
	a.keys = auth.NewKeyStore(auth.KeyStoreOptions{Logger: log})
	a.gossip = member.New(doc, a.replicated, chain, version, log)
	a.gossip.ShareCounts(a.detector)
	a.traffic = view.NewTraffic(doc.Node.Name, a.metrics.Live().Store(), a.gossip)
	a.explainer = view.NewExplainer(doc.Node.Name, view.LogOptions{
		File: a.logs.file, Line: a.logs.access.Line, Redactor: a.logs.redactor,
	}, a.gossip)
	a.banNodes = view.NewBanNodes(a.bans, a.detector, a.gossip)
	a.certs = newCertStore(doc, a.replicated, log)
	if a.limits, err = a.newLimits(doc); err != nil {
		return nil, err
	}
	a.gossip.ShareLimits(a.limits.Fingerprint())
	a.upstreams = upstream.NewRegistry(upstream.Options{TLS: a.certs.upstream, Log: log})

	// The request pipeline.
	a.gateway = proxy.New(proxy.Deps{
		Limiter: a.limits, Keys: a.keys, Upstreams: a.upstreams, RuleSet: ruleSet,
		Metrics: a.metrics, AccessLog: a.logs.access, Payloads: a.logs.captures.recorder, Health: a.health, LastSeen: a.lastSeen, Traces: a.explainer.Memory, Tracer: a.logs.tracer,
		Bans: a.bans, GeoIP: a.geo, Detector: a.detector, SecurityLog: a.events, OpenAPI: a.apiDocuments, UpstreamTLS: a.certs.upstream, Challenge: a.certs.acme.AnswerHTTP, Log: log, LimitsRevision: newLimitsRevisions(doc, a.replicated, log).number,
	})
	a.explainer.GeoIP = a.gateway.GeoIP
	a.replays = view.NewReplays(a.gateway, a.gossip)
	a.listeners = proxy.NewListeners(a.gateway, proxy.Sockets{Listen: chain.Listen, TLS: a.certs.config}, log)
	a.reloader = reload.New(reload.Options{
		File: doc.File(), InForce: doc, Log: log, Apply: a.apply,
		Audit: func(ctx context.Context, e store.Entry) { a.policies.RecordFile(ctx, e) },
	})
	a.policies, err = policies.New(doc, policies.Options{
		Config:  func() *conf.Document { d, _ := a.reloader.Document(); return d },
		Gateway: a.gateway, Replicated: a.replicated, Health: a.health, Metrics: a.metrics, Log: log,
		Successor:  chain.HasPredecessor(),
		AlertRules: func(rules map[string]string) { a.alerts.Use(rules) },
	})
	if err != nil {
		return nil, err
	}
	shown := &view.Deps{
		Config: doc, Member: a.gossip, Gateway: a.gateway, Limits: a.limits, Upstreams: a.upstreams, Replicated: a.replicated,
		LastSeen: a.lastSeen, Traffic: a.traffic, Log: log,
	}
	a.cluster, a.tenancy, a.routing = view.NewCluster(shown), view.NewTenancy(shown), view.NewRouting(shown)
	if a.oidc, err = signin.New(doc.Admin.OIDC, auth.KeyStoreOptions{Logger: log}); err != nil {
		return nil, err
	}
	a.alerts = newAlerts(a, doc)
	a.upgrader = upgrade.New(upgrade.Options{
		Chain: chain, DataDir: doc.Node.DataDir, Started: a.started, Log: log,
		Parts: a.parts, Pause: a.reloader.Pause, Streams: a.gateway.Streams, EndStreams: a.gateway.EndStreams,
	})
	chain.ImportEarly(a.parts(), log)
	a.logs.captures.follow(a.replicated)
	a.collect()

	a.components = []component{
		a.background("logs", a.logs.Run, 5*time.Second),
		a.background("metrics", a.metrics.Run, time.Second),
		a.background("memory", followHeap, time.Second),
		a.background("replicated entries", a.replicated.Run, 2*time.Second),
		a.background("operators' keys", a.oidc.Run, time.Second),
		a.background("policies", a.policies.Run, 3*time.Second),
		a.background("keys", a.keys.Run, time.Second),
		a.background("upstreams", a.upstreams.Run, time.Second),
		a.background("certificates", a.certs.Run, time.Second),
		{"cluster", func(context.Context) error { return a.gossip.Bind() }, a.gossip.Stop, 6 * time.Second},
		a.background("GeoIP", a.geo.Run, time.Second),
		a.background("API descriptions", a.apiDocuments.Run, time.Second),
		a.background("detector", a.detector.Run, time.Second),
		a.background("limiter", a.runLimits, 5*time.Second), // stops before gossip, which it needs to return tokens
		{"limits on disk", a.recoverLimits, nil, 0},
		{"admin", a.startAdmin, a.stopAdmin, 2 * time.Second},
		a.background("predecessor", func(ctx context.Context) error { return chain.ServePredecessor(ctx, a.limits.Answer, a.parts(), log) }, time.Second),
		{"proxy", a.startProxy, a.drain, 0},                   // it has its own limit, node.drain_timeout
		a.background("ACME", a.certs.acme.Run, 2*time.Second), // the proxy answers challenges
		a.background("keys of issuers", a.finishKeys, time.Second),
		a.background("alerts", a.alerts.Run, time.Second),
		a.background("configuration", a.reloader.Run, time.Second),
		a.background("upgrades", a.upgrader.Run, time.Second),
		a.background("limits' health", a.watchLimits, time.Second),
		a.background("other health checks", a.watchTrouble, time.Second),
		a.background("use of quotas", func(ctx context.Context) error {
			return a.tenancy.FollowQuotaUse(ctx, a.cluster, a.metrics.Live())
		}, time.Second),
		a.background("tenants", a.tenancy.Run, time.Second),
		a.background("readiness", a.logReady, time.Second),
	}
	return a, nil
}

// background returns a component that runs in its own goroutine.
func (a *app) background(name string, run func(context.Context) error, grace time.Duration) component {
	var r *task.Task
	return component{name,
		func(context.Context) error { r = task.Start(run); return nil },
		func(ctx context.Context) error { return r.Stop(ctx) },
		grace}
}

// apply applies doc, or returns the problems and changes nothing.
func (a *app) apply(doc *conf.Document) conf.Problems {
	revision, problems := a.gateway.Compile(doc)
	if problems.Err() != nil {
		return problems
	}
	prepared, problems := a.listeners.Prepare(doc)
	if problems.Err() != nil {
		return problems
	}
	a.level.Set(logLevel(doc.Logs.Level))
	a.gateway.Apply(revision)
	a.logs.apply(doc)
	a.alerts.apply(doc)
	a.listeners.Commit(prepared)
	a.certs.retain(doc)
	a.certs.acme.Use(doc.Listeners)
	return a.restartWarnings(doc)
}

// restartWarnings warns about changes that need a restart.
func (a *app) restartWarnings(doc *conf.Document) (warnings conf.Problems) {
	was := a.startConfig
	for path, same := range map[string]bool{
		"node.name":        was.Node.Name == doc.Node.Name,
		"node.data_dir":    was.Node.DataDir == doc.Node.DataDir,
		"admin.address":    was.Admin.Address == doc.Admin.Address,
		"admin.token":      was.Admin.Token == doc.Admin.Token,
		"admin.oidc":       reflect.DeepEqual(was.Admin.OIDC, doc.Admin.OIDC),
		"admin.session":    was.Admin.Session == doc.Admin.Session,
		"trusted_ca":       reflect.DeepEqual(was.TrustedCA, doc.TrustedCA),
		"logs.access":      was.Logs.Access == doc.Logs.Access,
		"logs.security":    was.Logs.Security == doc.Logs.Security,
		"logs.payload":     samePayloadFile(&was.Logs.Payload, &doc.Logs.Payload),
		"logs.redact":      reflect.DeepEqual(was.Logs.Redact, doc.Logs.Redact),
		"logs.outputs":     reflect.DeepEqual(was.Logs.Outputs, doc.Logs.Outputs),
		"traces":           sameCollector(was.Traces, doc.Traces),
		"cluster":          reflect.DeepEqual(was.Cluster, doc.Cluster),
		"redis":            reflect.DeepEqual(was.Redis, doc.Redis),
		"store":            reflect.DeepEqual(was.Store, doc.Store),
		"limits.durable":   was.Limits.Durable == doc.Limits.Durable,
		"limits.key":       was.Limits.Key == doc.Limits.Key,
		"limits.partition": was.Limits.Partition == doc.Limits.Partition,
	} {
		if !same {
			warnings = append(warnings, conf.Problem{Position: doc.Pos(path), Path: path, Severity: conf.SeverityWarning,
				Message: "changed, which takes effect with the next start"})
		}
	}
	warnings.Sort()
	return warnings
}

// keyWait is how long a node waits for the issuers' keys before it is ready. It should not refuse the first tokens, but
// it must also become ready when an issuer is down.
const keyWait = 5 * time.Second

func (a *app) awaitKeys(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, keyWait)
	defer cancel()
	if err := a.keys.AwaitKeys(wait); err != nil && ctx.Err() == nil {
		a.log.Warn("not every issuer's keys are there yet; their tokens are refused until then", telemetry.KeyError, err)
	}
}

// finishKeys waits for the keys of issuers after a first start. The node accepts connections already, and a request with
// a token waits for its key by itself.
func (a *app) finishKeys(ctx context.Context) error {
	if a.keysLater {
		a.awaitKeys(ctx)
		a.health.Set("keys", nil)
	}
	return nil
}

// startProxy makes this process serve requests. When everything else works, it takes over from the
// predecessor, if there is one, and starts to accept connections.
func (a *app) startProxy(ctx context.Context) error {
	doc, _ := a.reloader.Document()
	revision, problems := a.gateway.Compile(doc)
	if problems.Err() != nil {
		return problems.Err()
	}
	prepared, problems := a.listeners.Prepare(doc)
	if problems.Err() != nil {
		return problems.Err()
	}
	a.gateway.Apply(revision)
	a.logs.apply(doc)
	if a.keysLater = !a.chain.HasPredecessor() && len(doc.Auth.Issuers) > 0; a.keysLater {
		a.health.Set("keys", errors.New("waiting for the keys of issuers"))
	} else { // there are none, or the predecessor serves meanwhile
		a.chain.ReportWaiting("the keys of issuers")
		a.awaitKeys(ctx)
	}
	a.chain.ReportWaiting("tenants and rules from the database")
	if err := a.policies.AwaitLoaded(ctx); err != nil {
		prepared.Close()
		return err
	}
	if a.chain.HasPredecessor() { // health must be ready for the takeover, which replaces this reason
		a.health.Set("starting", nil)
	}
	if err := a.takeOver(ctx); err != nil {
		prepared.Close()
		return err
	}
	switch err := a.gossip.Join(nil); {
	case err != nil && !a.chain.HasPredecessor():
		prepared.Close()
		return err
	case err != nil: // the predecessor has ended: serving alone is better than not serving
		a.log.Error("this node is in no cluster", telemetry.KeyError, err)
		a.health.Set("cluster", err)
	}
	close(a.joined)
	if err := a.limits.AwaitRun(ctx); err != nil {
		prepared.Close()
		return err
	}
	a.chain.TookOver()
	a.listeners.Commit(prepared)
	a.certs.acme.Use(doc.Listeners)
	a.upgrader.Begin(a.history)
	a.health.Set("starting", nil) // last: whoever sees this may send requests, and signals to the process
	return nil
}

// takeOver takes over from the predecessor, once this process is healthy.
func (a *app) takeOver(ctx context.Context) (err error) {
	if !a.chain.HasPredecessor() {
		a.writePIDFile()
		return a.chain.Ready()
	}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for reported := ""; ; { // the predecessor limits the wait with node.upgrade_timeout
		ready, reasons := a.health.Ready()
		if ready {
			break
		}
		if reason := joinReasons(reasons); reason != reported {
			reported = reason
			a.log.Info("taking over has to wait for health", telemetry.KeyReason, reason)
			a.chain.ReportWaiting(reason)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if a.history, err = a.chain.TakeOver(a.parts(), a.log); err != nil {
		return err
	}
	a.replicated.Thaw()
	a.persistLimits(ctx)
	a.writePIDFile()
	a.serveAdmin()
	return nil
}

// writePIDFile writes the pid file.
func (a *app) writePIDFile() {
	path := upgrade.PIDFile(a.startConfig)
	if err := upgrade.WritePID(path); err != nil {
		a.log.Warn("pid file not written", telemetry.KeyFile, path, telemetry.KeyError, err)
	}
}

// Limits of a drain.
const (
	// stopIdleGrace and upgradeIdleGrace are how long an idle connection may still send a request, but at
	// most half of node.drain_timeout. After an upgrade it may take longer, because clients that are asked
	// to reconnect reach the successor.
	stopIdleGrace    = time.Second
	upgradeIdleGrace = 5 * time.Second
	// drainMargin is the time after node.drain_timeout in which streams can end as their protocol
	// specifies.
	drainMargin = 2 * time.Second
)

// drain stops accepting requests and lets those in progress finish.
func (a *app) drain(ctx context.Context) error {
	doc, _ := a.reloader.Document()
	limit := doc.Node.DrainTimeout.Std()
	end := time.AfterFunc(limit, a.gateway.EndStreams)
	defer end.Stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit+drainMargin)
	defer cancel()
	err := a.listeners.Drain(ctx, min(a.idleGrace, limit/2))
	a.gateway.AwaitStreams(ctx)
	if err == nil { // otherwise requests are still running, and end with the process
		a.gateway.AwaitInspections()
		a.gateway.EndMirrors()
	}
	return err
}

// Limits of the admin listener. Its connections use file descriptors that the clients' listeners leave
// free.
const (
	adminMaxConns      = 256
	adminMaxPerAddress = 128 // so that one address, even this machine's own, does not block the others
	adminMaxIdle       = 64  // idle connections; beyond this number, those that have been idle longest are closed
	adminIdleTimeout   = 2 * time.Minute
)

func (a *app) effective() []byte {
	doc, _ := a.reloader.Document()
	text, err := conf.Effective(doc)
	if err != nil {
		panic("BUG: the configuration in force cannot be rendered: " + err.Error())
	}
	return text
}
