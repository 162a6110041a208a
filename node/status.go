package node

import (
	"time"

	"sluice/limiter"
	"sluice/node/admin/api"
	"sluice/node/admin/clusterapi"
	"sluice/node/upgrade"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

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

	Generation  int                  `json:"generation"`
	Predecessor *upgrade.Predecessor `json:"predecessor,omitempty"` // while it drains
}

// configStatus identifies the configuration in force.
type configStatus struct {
	File         string `json:"file"`
	Hash         string `json:"hash"`
	LastReloadOK bool   `json:"last_reload_ok"`
}

func (a *app) status() any {
	doc := a.reloader.InForce()
	ready, reasons := a.health.Ready()
	return status{
		Generation: a.chain.Generation, Predecessor: a.chain.Predecessor(),
		Node: a.startConfig.Node.Name, Build: telemetry.ReadBuild(a.version), Started: a.started,
		Uptime: time.Since(a.started).Round(time.Second).String(),
		Config: configStatus{doc.File(), doc.Hash(), !a.reloader.Refused()},
		Ready:  ready, Reasons: reasons, Degraded: a.health.Degraded(),
		Listeners: a.listeners.Addresses(),
		Services:  a.upstreams.Status(),
		Issuers:   a.gateway.AuthStats(),
		Limits:    a.limits.Stats(),
		Streams:   a.gateway.Streams().Count(),
	}
}

// localNode returns the state of this node.
func (a *app) localNode() *clusterapi.Node {
	ready, reasons := a.health.Ready()
	n := &clusterapi.Node{
		Name: a.startConfig.Node.Name, State: clusterapi.NodeReady, Since: a.health.Since(), Version: a.version,
		Reasons: api.NotNil(reasons), Degraded: api.NotNil(a.health.Degraded()), Config: a.reloader.State(),
	}
	if !ready {
		n.State = clusterapi.NodeUnready
	}
	if n.Config.Since.IsZero() {
		n.Config.Since = a.started.UTC().Truncate(time.Second)
	}
	return n
}
