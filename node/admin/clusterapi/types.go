package clusterapi

import (
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/telemetry"
)

// NodeState says whether a node can serve.
type NodeState string

// The states of a node.
const (
	NodeReady   NodeState = "ready"
	NodeUnready NodeState = "unready" // it responds, but must not get traffic
	NodeSilent  NodeState = "silent"  // a member that did not respond to the last query
	NodeDead    NodeState = "dead"    // it has crashed, hangs, or cannot be reached
	NodeLeft    NodeState = "left"    // it was stopped
)

// Node is the state of a node in the cluster. Nodes send it to each other in this form, so fields may be added,
// but never removed or changed.
type Node struct {
	Name    string    `json:"name"`
	Self    bool      `json:"self,omitempty"` // the node that responds to the call
	Address string    `json:"address,omitempty"`
	State   NodeState `json:"state"`
	Since   time.Time `json:"since,omitzero"`
	Version string    `json:"version,omitempty"`

	Reasons  []telemetry.Reason `json:"reasons"`  // why it is not ready
	Degraded []telemetry.Reason `json:"degraded"` // problems that do not prevent it from serving
	Config   *NodeConfig        `json:"config,omitempty"`
}

// NodeConfig is the current configuration of a node.
type NodeConfig struct {
	Hash    string    `json:"hash"`
	Refused bool      `json:"refused"` // the file has another configuration, which was refused
	Since   time.Time `json:"since,omitzero"`
	Error   string    `json:"error,omitempty"` // why it was refused

	// Warnings are the first of those about the configuration in force. They are no trouble of the node.
	Warnings     conf.Problems `json:"warnings,omitempty"`
	MoreWarnings int           `json:"more_warnings,omitempty"`
}

func (g *Group) listNodes(c *api.Call) error {
	return c.OK(map[string]any{"nodes": g.Nodes(c.R.Context())})
}

// Status is the response of GET /api/v1/cluster.
type Status struct {
	Node       string            `json:"node"`
	Address    string            `json:"address"`
	Members    []Member          `json:"members"`
	Peers      []Peer            `json:"peers"`
	Dropped    map[string]uint64 `json:"dropped,omitempty"`
	Replicated int               `json:"replicated_entries"`
	Gossip     GossipTraffic     `json:"gossip"`
	Limits     LimitsStatus      `json:"limits"`

	Facts int `json:"facts"` // repeats Replicated under its deprecated name
}

// Member is a member of the cluster, as seen by the node that responds.
type Member struct {
	Name       string    `json:"name"`
	Address    string    `json:"address"`
	State      string    `json:"state"`
	Self       bool      `json:"self,omitempty"`
	Since      time.Time `json:"since"`
	Version    string    `json:"version"`
	Generation uint32    `json:"generation"`
}

// Peer has the clock and the round trip time of another member.
type Peer struct {
	Name   string  `json:"name"`
	SkewMS float64 `json:"skew_ms"`
	RTTMS  float64 `json:"rtt_ms"`
}

// GossipTraffic is the gossip of the process that responds.
type GossipTraffic struct {
	BytesIn  uint64  `json:"bytes_in"`
	BytesOut uint64  `json:"bytes_out"`
	LagMS    float64 `json:"lag_ms"` // longest replication delay of an entry in the last one to two minutes
}

// LimitsStatus is the state of this node's rate limiter. Nodes lease rate limit tokens from an authority, which is
// Redis or the node that owns the quota ("home"). The authority records the leases in an allocation table per quota.
type LimitsStatus struct {
	Authority string       `json:"authority"` // redis, home, none
	Term      uint64       `json:"term"`
	Ready     bool         `json:"ready"` // the authority is granting rate limit tokens
	Fenced    bool         `json:"fenced"`
	Keys      int          `json:"keys"`              // rate limit keys with tokens or usage on this node
	Tables    int          `json:"allocation_tables"` // allocation tables on this node, including copies
	Takes     uint64       `json:"takes"`
	Reports   uint64       `json:"reports"`
	Recalls   uint64       `json:"recalls"`
	Reclaims  uint64       `json:"reclaims"`
	Redis     *RedisStatus `json:"redis,omitempty"`

	// These repeat Term and Tables under their deprecated names.
	Epoch uint64 `json:"epoch"`
	Books int    `json:"books"`
}

// RedisStatus is the state of the Redis server that, while it is usable, grants rate limit tokens to the nodes.
type RedisStatus struct {
	Up        bool     `json:"up"`
	Addresses []string `json:"addresses"`
	LatencyMS float64  `json:"latency_ms"` // of the last pipeline
	Errors    uint64   `json:"errors"`
	Trouble   string   `json:"trouble,omitempty"` // why Redis is not the authority
}

// GossipKeys has one member's keys, by fingerprint.
type GossipKeys struct {
	Name    string   `json:"name"`
	Primary string   `json:"primary"`
	Keys    []string `json:"keys"`
	Error   string   `json:"error,omitempty"`
}

// QuotaStatus is the response of GET /api/v1/cluster/quotas/{tenant}. It shows the quota's allocation table, which
// records how many rate limit tokens each node has leased, and how many are used or free.
type QuotaStatus struct {
	Tenant    string       `json:"tenant"`
	Name      string       `json:"policy"`
	Known     bool         `json:"known"`     // false: there is no allocation table, and the numbers are 0
	Authority string       `json:"authority"` // who has the allocation table: local, redis, home, none
	Owner     string       `json:"owner,omitempty"`
	Replica   string       `json:"replica,omitempty"`
	Limit     int64        `json:"limit"`
	Used      int64        `json:"used"` // in the window, as reported
	Leased    int64        `json:"held"` // tokens that nodes hold, including used ones not yet reported
	Free      int64        `json:"free"`
	Nodes     []Allocation `json:"nodes"`

	// These repeat Owner and Replica under their deprecated names.
	Home    string `json:"home,omitempty"`
	Standby string `json:"standby,omitempty"`
}

// Allocation is what one incarnation of a node holds. A node gets a new incarnation when it starts, and when it
// finds that it was partitioned.
type Allocation struct {
	Node        string `json:"node"`
	Incarnation string `json:"life"`
	Leased      int64  `json:"held"`
	Used        int64  `json:"used"` // since the incarnation began
	Reclaimed   bool   `json:"reclaimed,omitempty"`
}

// Dependencies are the services and files on which the nodes of the cluster depend.
type Dependencies struct {
	Redis        *Dependency   `json:"redis,omitempty"` // nil: not configured
	Database     *Dependency   `json:"database,omitempty"`
	Certificates []Certificate `json:"certificates"` // by name
	Disks        []Disk        `json:"disks"`
}

// Dependency is a service that all nodes share.
type Dependency struct {
	Engine  string `json:"engine,omitempty"` // of the database
	Without int    `json:"nodes_without"`    // number of nodes that get no response from it
}

// Certificate is the certificate for a name by which clients reach the gateway.
type Certificate struct {
	Name     string    `json:"name"`
	NotAfter time.Time `json:"not_after"` // the earliest expiry among all nodes
}

// Disk is a disk that a node writes to.
type Disk struct {
	Node string  `json:"node"`
	Path string  `json:"path"`
	Used float64 `json:"used_ratio"`
}
