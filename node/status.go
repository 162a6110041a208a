package node

import (
	"strconv"
	"time"

	"sluice/admin"
	"sluice/auth"
	"sluice/limiter"
	"sluice/proxy"
	"sluice/proxy/upstream"
	"sluice/telemetry"
)

// collect registers the metrics of the other components.
func (a *app) collect() {
	a.metrics.Collect(a.logs.collect)
	a.metrics.Collect(a.health.Collect)
	a.metrics.Collect(a.collectConfig)
	a.metrics.Collect(a.upgrader.Collect)
	a.metrics.Collect(a.collectUpstreams)
	a.metrics.Collect(a.collectAuth)
	a.metrics.Collect(a.logins.Collect)
	a.metrics.Collect(a.collectTraffic)
	a.metrics.Collect(a.collectDurable)
	a.metrics.Collect(a.gateway.CollectCapacities)
	a.metrics.Collect(a.certs.Collect)
	a.metrics.Collect(a.certs.ACME.Collect)
	a.metrics.Collect(a.gossip.Collect)
	a.metrics.Collect(a.served.collect)
	a.metrics.Collect(a.collectLimits)
	a.metrics.Collect(a.policies.Collect)
	a.metrics.Collect(func(emit telemetry.Emit) { collectBans(a.bans, emit) })
	a.metrics.Collect(func(emit telemetry.Emit) { proxy.CollectOpenAPI(a.apiDocuments, emit) })
	a.metrics.Collect(a.detector.Collect)
	a.metrics.Collect(a.events.Collect)
	a.metrics.Collect(a.alerts.collect)
}

func (a *app) collectConfig(emit telemetry.Emit) {
	doc, failed := a.reloader.Document()
	emit("sluice_config_info", 1, doc.Hash(), a.version)
	emit("sluice_config_last_reload_success", number(!failed))
}

// number returns 1 for true and 0 for false, as metrics need it.
func number(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// collectUpstreams emits a metric for each state of an endpoint: 1 for the current one, and 0 for the others.
func (a *app) collectUpstreams(emit telemetry.Emit) {
	for _, s := range a.upstreams.Snapshot() {
		emit("sluice_upstream_panic", number(s.Panic), s.Name)
		for _, e := range s.Endpoints {
			emit("sluice_upstream_failures_total", float64(e.Failures), s.Name, e.URL)
			emit("sluice_upstream_ejections_total", float64(e.Ejections), s.Name, e.URL)
			emit("sluice_upstream_inflight", float64(e.Inflight), s.Name, e.URL)
			for _, state := range admin.EndpointStates {
				emit("sluice_upstream_state", number(e.State == state), s.Name, e.URL, state)
			}
			for _, a := range e.Addresses {
				emit("sluice_upstream_address_exchanges_total", float64(a.Exchanges), s.Name, e.URL, a.Address)
				for _, state := range admin.EndpointStates {
					emit("sluice_upstream_address_state", number(a.State == state), s.Name, e.URL, a.Address, state)
				}
			}
		}
	}
}

func (a *app) collectAuth(emit telemetry.Emit) {
	reported := map[string]bool{}
	for _, i := range a.gateway.AuthStats().Issuers {
		if !i.Keys.LastSuccess.IsZero() && !reported[i.Issuer] { // one issuer may have several audiences
			reported[i.Issuer] = true
			emit("sluice_jwks_refreshed_timestamp_seconds", float64(i.Keys.LastSuccess.Unix()), i.Issuer)
		}
	}
}

func (a *app) collectTraffic(emit telemetry.Emit) {
	a.listeners.Collect(emit)
	own := strconv.Itoa(a.chain.Generation)
	for kind, n := range a.gateway.Streams() {
		emit("sluice_streams", float64(n), kind, own)
	}
	former := strconv.Itoa(a.chain.Generation - 1)
	for kind, n := range a.chain.PredecessorStreams() {
		emit("sluice_streams", float64(n), kind, former)
	}
}

// status is the response of GET /api/v1/status.
type status struct {
	Node      string                   `json:"node"`
	Build     telemetry.Build          `json:"build"`
	Started   time.Time                `json:"started"`
	Uptime    string                   `json:"uptime"`
	Config    configStatus             `json:"config"`
	Ready     bool                     `json:"ready"`
	Reasons   []telemetry.Reason       `json:"reasons,omitempty"`
	Degraded  []telemetry.Reason       `json:"degraded,omitempty"` // problems that do not make the node unready
	Listeners map[string]string        `json:"listeners"`
	Services  []upstream.ServiceStatus `json:"services"`
	Issuers   []auth.IssuerStats       `json:"issuers"`
	Limits    limiter.Stats            `json:"limits"`
	Streams   map[string]int           `json:"streams"`

	Generation  int           `json:"generation"`
	Predecessor *formerStatus `json:"predecessor,omitempty"` // while it drains
}

// formerStatus has the state of the process that this one has replaced.
type formerStatus struct {
	PID     int            `json:"pid"`
	Version string         `json:"version"`
	Streams map[string]int `json:"streams"`
}

// configStatus identifies the configuration in force.
type configStatus struct {
	File         string `json:"file"`
	Hash         string `json:"hash"`
	LastReloadOK bool   `json:"last_reload_ok"`
}

func (a *app) status() any {
	doc, failed := a.reloader.Document()
	ready, reasons := a.health.Ready()
	var former *formerStatus
	if pid, version, drains := a.chain.Predecessor(); drains {
		former = &formerStatus{pid, version, a.chain.PredecessorStreams()}
	}
	return status{
		Generation: a.chain.Generation, Predecessor: former,
		Node: a.startConfig.Node.Name, Build: telemetry.ReadBuild(a.version), Started: a.started, Uptime: time.Since(a.started).Round(time.Second).String(),
		Config: configStatus{doc.File(), doc.Hash(), !failed},
		Ready:  ready, Reasons: reasons, Degraded: a.health.Degraded(),
		Listeners: a.listeners.Addresses(),
		Services:  a.upstreams.Snapshot(),
		Issuers:   a.gateway.AuthStats().Issuers,
		Limits:    a.limits.Stats(),
		Streams:   a.gateway.Streams(),
	}
}

// localNode returns the state of this node.
func (a *app) localNode() *admin.Node {
	ready, reasons := a.health.Ready()
	n := &admin.Node{
		Name: a.startConfig.Node.Name, State: admin.NodeReady, Since: a.health.Since(), Version: a.version,
		Reasons: notNil(reasons), Degraded: notNil(a.health.Degraded()), Config: a.reloader.State(),
	}
	if !ready {
		n.State = admin.NodeUnready
	}
	if n.Config.Since.IsZero() {
		n.Config.Since = a.started.UTC().Truncate(time.Second)
	}
	return n
}

// notNil returns an empty list for nil, so that JSON has [] instead of null.
func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
