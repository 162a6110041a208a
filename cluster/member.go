package cluster

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/cespare/xxhash/v2"
)

// NodeID identifies an incarnation: one run of a node. Its high half is a hash of the node's name and
// survives restarts. Its low half is a nonce that is new with every start. An upgrade with a handover keeps
// both. The zero NodeID is not a node.
type NodeID uint64

func makeNodeID(name string, nonce uint32) NodeID {
	return NodeID(nameHash(name))<<32 | NodeID(nonce)
}

// NewID returns an id for an incarnation that is not a member itself, such as the writer of entries on a
// node without a cluster.
func NewID(name string) NodeID { return makeNodeID(name, newNonce()) }

// Stable returns the half that survives restarts.
func (id NodeID) Stable() uint32 { return uint32(id >> 32) }

// Nonce returns the half that is new with every start.
func (id NodeID) Nonce() uint32 { return uint32(id) }

// String returns both halves in hexadecimal, such as 5f3a81c0-1d22e907.
func (id NodeID) String() string { return fmt.Sprintf("%08x-%08x", id.Stable(), id.Nonce()) }

func nameHash(name string) uint32 {
	h := xxhash.Sum64String(name)
	return max(uint32(h^h>>32), 1)
}

// State is what this node knows about a member's health.
type State uint8

// The states of a member.
const (
	Alive   State = iota // responds
	Suspect              // counts as a member, but has been silent for SuspectAfter
	Dead                 // failed: the other members agreed that it does not respond
	Left                 // announced that it leaves
)

// String returns the state as a word, such as alive.
func (s State) String() string { return [...]string{"alive", "suspect", "dead", "left"}[s] }

// Member is what this node knows about a node.
type Member struct {
	ID         NodeID
	Name       string
	Address    netip.AddrPort
	State      State
	Self       bool
	Leaving    bool      // see Node.AnnounceLeave
	Since      time.Time // when this node saw the incarnation enter the cluster, or leave it
	Heard      time.Time // when it was last heard from, by this node's clock
	API        uint16    // version of the messages that it understands
	Generation uint32    // see Options.Generation
	Version    string    // see Options.Version
	Meta       []byte    // see Options.Meta; read only
}

// Present reports whether the node counts as a member: it is alive or suspect.
func (m *Member) Present() bool { return m.State <= Suspect }
