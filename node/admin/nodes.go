package admin

import (
	"time"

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
	NodeAlive   NodeState = "alive"   // it responds, but its version does not report more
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
}
