// Package member makes this process a member of the cluster while it serves. It connects the limiters and detectors
// of all nodes, and gives the other packages topics for requests.
package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"sluice/cluster"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/limiter"
	"sluice/node/admin/clusterapi"
	"sluice/node/upgrade"
	"sluice/telemetry"
	"sluice/waf/detector"
)

// Membership is this process's membership in the cluster. Without a cluster section it does nothing. Otherwise
// the process is a member while it serves. An upgrade passes the membership to the successor, with the same
// name and the same sockets, which only one process reads at a time.
type Membership struct {
	conf       *conf.Cluster // nil: no cluster
	node       conf.Node
	peers      *peers
	limitsKey  *[8]byte // fingerprint of the key for limits; nil: they are not shared
	replicated *replicated.Store
	chain      *upgrade.Chain
	version    string
	log        *slog.Logger

	// onNewMember has functions that are called with each new member before it runs, to register topics.
	onNewMember []func(*cluster.Node)

	// member is nil while this process is not a member. Requests of other nodes read it, and a member ends only when
	// they have their responses, so reading must never wait for mu.
	member atomic.Pointer[cluster.Node]

	mu            sync.Mutex // held while the member changes; guards the fields below
	base          *cluster.Sockets
	run           *task.Task
	handoverState []byte // the state given to the successor; nil: none
}

// New returns the membership that doc describes. The process joins later, with [Membership.Join].
func New(
	doc *conf.Document, store *replicated.Store, chain *upgrade.Chain, version string, log *slog.Logger,
) *Membership {
	return &Membership{
		conf: doc.Cluster, node: doc.Node, peers: &peers{self: cluster.NewID(doc.Node.Name)},
		replicated: store, chain: chain, version: version, log: log,
	}
}

// NodeName returns this node's name.
func (g *Membership) NodeName() string { return g.node.Name }

// OnNewMember registers a function that is called with each new member before it runs.
func (g *Membership) OnNewMember(attach func(*cluster.Node)) {
	g.onNewMember = append(g.onNewMember, attach)
}

// ErrNoCluster is returned when the node belongs to no cluster.
var ErrNoCluster = errors.New("this node is in no cluster: its configuration has no cluster section")

// ErrNoMember is returned when the node belongs to a cluster, but this process is not a member.
var ErrNoMember = errors.New("this process is not a member of the cluster at the moment: " +
	"it is starting, or another process is taking over")

// ID returns the id of this process's limiter. Its member has the same, unless it continues a predecessor's.
func (g *Membership) ID() cluster.NodeID { return g.peers.self }

// Configured reports whether the node belongs to a cluster, even if this process is not a member at the moment.
func (g *Membership) Configured() bool { return g.conf != nil }

// Peers connects the limiters of all nodes.
func (g *Membership) Peers() limiter.Peers { return g.peers }

// ShareLimits makes the fingerprint of the limits' key known to the other nodes: only nodes with the same key
// share limits.
func (g *Membership) ShareLimits(fingerprint [8]byte) { g.limitsKey = &fingerprint }

// countsTopic is the topic on which detectors send their counts to the other nodes.
const countsTopic = "suspicions"

// ShareCounts makes d share its counts with the detectors of the other nodes. It must be called before Join, and
// before d runs.
func (g *Membership) ShareCounts(d *detector.Detector) {
	if g.conf == nil {
		return
	}
	g.onNewMember = append(g.onNewMember, func(n *cluster.Node) {
		n.Topic(countsTopic).Subscribe(func(_ cluster.NodeID, counts []byte) { d.Receive(counts, time.Now()) })
	})
	d.SetSender(func(counts []byte) {
		if n := g.Current(); n != nil {
			_ = n.Topic(countsTopic).Broadcast(counts) // a lost message only delays a ban; the cluster counts it
		}
	})
}

// AdoptID makes this process's limiter continue the predecessor's. It must be called before Join.
func (g *Membership) AdoptID(limiter cluster.NodeID) { g.peers.self = limiter }

// Bind takes the predecessor's sockets, or opens new ones. It does not read from them.
func (g *Membership) Bind() error {
	if g.conf == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	fds := g.chain.Fds()
	tcp, err := fds.Listener("tcp", g.conf.Bind)
	if err != nil {
		return err
	}
	udp, err := fds.PacketConn("udp", g.conf.Bind)
	if err != nil {
		return err
	}
	if tcp != nil && udp != nil {
		g.base = &cluster.Sockets{TCP: tcp.(*net.TCPListener), UDP: udp.(*net.UDPConn)}
		return nil
	}
	if g.base, err = cluster.Listen(g.conf.Bind); err != nil {
		return err
	}
	return errors.Join(fds.AddListener("tcp", g.conf.Bind, g.base.TCP), fds.AddPacketConn("udp", g.conf.Bind, g.base.UDP))
}

// Join makes this process a member, unless it is one. With a handover it continues the predecessor's
// membership.
func (g *Membership) Join(handover []byte) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.conf == nil || g.member.Load() != nil {
		return nil
	}
	sockets, err := duplicate(g.base)
	if err != nil {
		return err
	}
	o := cluster.Options{
		Name: g.node.Name, ID: g.ID(), Config: *g.conf, Version: g.version, Generation: uint32(g.chain.Generation),
		Sockets: sockets, Handover: handover, Store: g.replicated, Logger: g.log, PeersFile: PeersFile(g.node.DataDir),
	}
	if g.limitsKey != nil {
		o.Meta = nodeMeta(*g.limitsKey, g.ID())
	}
	member, err := cluster.New(o)
	if err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	g.peers.attach(member)
	for _, f := range g.onNewMember {
		f(member)
	}
	// Wait for the member to run, because the first request may need tokens from another node.
	run := task.Start(member.Run)
	select {
	case <-member.Running():
	case err := <-run.Done():
		g.peers.detach()
		return fmt.Errorf("join the cluster: %w", err)
	}
	g.run, g.handoverState = run, nil
	g.member.Store(member)
	return nil
}

// duplicate returns sockets with their own descriptors for a member, which closes them when it ends. The
// base sockets must stay open.
func duplicate(base *cluster.Sockets) (*cluster.Sockets, error) {
	tcp, err := base.TCP.File()
	if err != nil {
		return nil, err
	}
	defer tcp.Close()
	udp, err := base.UDP.File()
	if err != nil {
		return nil, err
	}
	defer udp.Close()
	l, err := net.FileListener(tcp)
	if err != nil {
		return nil, err
	}
	p, err := net.FilePacketConn(udp)
	if err != nil {
		l.Close()
		return nil, err
	}
	return &cluster.Sockets{TCP: l.(*net.TCPListener), UDP: p.(*net.UDPConn)}, nil
}

// Stop leaves the cluster and ends the member. After a handover there is none.
func (g *Membership) Stop(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	member := g.member.Load()
	if member == nil {
		return nil
	}
	member.Leave(ctx)
	g.peers.detach()
	err := g.run.Stop(ctx)
	g.member.Store(nil)
	return err
}

// Current returns the member, or nil when this process is not a member.
func (g *Membership) Current() *cluster.Node { return g.member.Load() }

// Members returns what [cluster.Node.Members] does, or nil when this process is not a member.
func (g *Membership) Members() []cluster.Member {
	if n := g.Current(); n != nil {
		return n.Members()
	}
	return nil
}

// Keys lists or changes the gossip keys of all members. It implements clusterapi.Cluster.
func (g *Membership) Keys(ctx context.Context, change clusterapi.KeyChange) ([]clusterapi.GossipKeys, error) {
	n := g.Current()
	switch {
	case g.conf == nil:
		return nil, ErrNoCluster
	case n == nil:
		return nil, ErrNoMember
	}
	var list []cluster.KeyStatus
	var err error
	switch change.Action {
	case "":
		list = n.Keys(ctx)
	case "install":
		list, err = n.InstallKey(ctx, change.Secret)
	case "use":
		list, err = n.UseKey(ctx, change.Fingerprint)
	case "remove":
		list, err = n.RemoveKey(ctx, change.Fingerprint)
	}
	out := make([]clusterapi.GossipKeys, len(list))
	for i, k := range list {
		out[i] = clusterapi.GossipKeys{Name: k.Name, Primary: k.Primary, Keys: k.Keys}
		if k.Err != nil {
			out[i].Error = k.Err.Error()
		}
	}
	return out, err
}

// Collect emits metrics of the cluster.
func (g *Membership) Collect(emit telemetry.Emit) {
	n := g.Current()
	if n == nil {
		return
	}
	s := n.Stats()
	for _, state := range []cluster.State{cluster.Alive, cluster.Suspect, cluster.Dead, cluster.Left} {
		emit("sluice_cluster_members", float64(s.Members[state]), state.String())
	}
	emit("sluice_gossip_bytes_total", float64(s.BytesIn), "in")
	emit("sluice_gossip_bytes_total", float64(s.BytesOut), "out")
	for reason, count := range s.Dropped {
		emit("sluice_gossip_dropped_total", float64(count), reason)
	}
	emit("sluice_gossip_lag_seconds", s.Lag.Seconds())
	for _, p := range s.Peers {
		emit("sluice_cluster_clock_skew_seconds", p.Skew.Seconds(), p.Name)
	}
}

// PeersFile is the file in which a node remembers the other members.
func PeersFile(dataDir string) string { return filepath.Join(dataDir, "peers.json") }
