package configapi

import (
	"net/netip"
	"time"

	"sluice/node/admin/api"
)

// Service is a service with its endpoints.
type Service struct {
	Name      string     `json:"name"`
	Location  string     `json:"place"` // file and line in the configuration
	Balance   string     `json:"balance"`
	Checked   bool       `json:"health_checked"`
	Routes    []string   `json:"routes"` // that lead to this service
	Endpoints []Endpoint `json:"endpoints"`

	Capacity []CapacitySeen `json:"capacity,omitempty"` // absent: the service has no concurrency limit
}

// CapacitySeen is the state of a service's concurrency limit and queue on one node.
type CapacitySeen struct {
	Node     string `json:"node"`
	Requests int    `json:"requests"` // the maximum number of requests in flight
	InFlight int    `json:"under_way"`
	Waiting  int    `json:"waiting"`
	Refused  uint64 `json:"refused"` // because the service was busy, since the node started or the capacity was added

	PerTenant bool `json:"per_tenant,omitempty"` // requests applies to each tenant or anonymous address; no total does

	Holders []Holder `json:"holders"` // the largest, in order
}

// Holder is a caller that has slots of a service's capacity.
type Holder struct {
	Tenant  string     `json:"tenant,omitempty"`
	Address netip.Addr `json:"address,omitzero"` // of a caller without a tenant
	Slots   int        `json:"slots"`
}

// Endpoint is one endpoint of a service, as seen by each node.
type Endpoint struct {
	URL    string         `json:"url"`
	Weight int            `json:"weight"`
	Backup bool           `json:"backup,omitempty"`
	Drain  *Drain         `json:"drain,omitempty"`
	Nodes  []EndpointSeen `json:"nodes"`
}

// EndpointStates are the values of [EndpointSeen.State].
var EndpointStates = []string{"healthy", "unhealthy", "ejected"}

// EndpointSeen is the state of an endpoint on one node.
type EndpointSeen struct {
	Node         string    `json:"node"`
	State        string    `json:"state"` // one of EndpointStates
	Drained      bool      `json:"drained,omitempty"`
	Inflight     int       `json:"inflight"` // current requests, including WebSockets
	Requests     uint64    `json:"requests"` // since the node started
	Failures     uint64    `json:"failures"`
	ServerErrors *uint64   `json:"server_errors,omitempty"` // responses with 5xx; absent: the node runs 0.11.0
	EjectedUntil time.Time `json:"ejected_until,omitzero"`
	LastError    string    `json:"last_error,omitempty"`
	Addresses    []string  `json:"addresses,omitempty"` // healthy addresses of its host name
}

func (g *Group) listServices(c *api.Call) error {
	all, nodes, missing := g.Routing.Services(c.R.Context())
	return c.OK(struct {
		Nodes   []string  `json:"nodes"`
		Missing []string  `json:"missing"`
		Items   []Service `json:"items"`
	}{nodes, api.NotNil(missing), all})
}
