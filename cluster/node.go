package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/cluster/replicated"
	"sluice/internal/wait"
)

// Node is this process in the cluster.
type Node struct {
	o          Options
	id         identity
	self       NodeID
	log        *slog.Logger
	replicated *replicated.Store
	startedAt  time.Time

	successor bool // continues a process that handed over

	transport Transport
	sockets   *socketTransport // the transport, when it is a socketTransport
	keyring   *keyring
	budget    int // largest frame that fits a datagram, in bytes

	members      *memberList
	events       chan event
	counters     counters
	broadcasts   broadcasts
	pending      pendingEntries
	keyResponses sync.Map // keyRequest → chan KeyStatus, while the request waits
	lag          lag
	drain        drain
	syncs        chan syncJob
	savedPeers   []savedPeer // of an earlier run; not changed after New

	mu      sync.Mutex        // guards topics and started, and orders spawn and the end of ctx
	topics  map[uint32]*Topic // not changed after Run has started
	started bool
	loops   sync.WaitGroup

	list atomic.Pointer[memberlist.Memberlist]

	endMu   sync.Mutex // guards leaving and shutting down the library, which panics when they come in the wrong order
	ended   bool
	ctx     context.Context // ends when the node does
	cancel  context.CancelFunc
	running chan struct{} // closed when the node takes part in the cluster
	done    chan struct{} // closed when Run has returned

}

// Errors that a caller may branch on.
var (
	ErrAddressTaken = errors.New("the gossip address is taken by another process")
	ErrNotRunning   = errors.New("the node is not running")
	ErrUnknownNode  = errors.New("no such member")
	ErrTooLarge     = errors.New("the message is too large")
	ErrQueueFull    = errors.New("the queue is full")
	ErrKeyInUse     = errors.New("the key is in use")
	ErrKeyMissing   = errors.New("not every member has the key")
	ErrUnknownKey   = errors.New("no such key")
)

// New checks the options, and binds the sockets unless they are given. It starts
// nothing; [Node.Run] does. Without Run, [Node.Close] closes the sockets. The error wraps ErrAddressTaken
// when another process has the port.
func New(o Options) (*Node, error) {
	var h *handover
	if o.Handover != nil {
		var err error
		h, err = parseHandover(o.Handover)
		if err != nil {
			return nil, fmt.Errorf("cluster: %w", err)
		}
	}
	id, err := o.identity(h)
	if err != nil {
		return nil, err
	}
	o.Handover = nil // it holds keys
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	n := &Node{
		o: o, id: id, startedAt: time.Now(), self: makeNodeID(id.name, id.nonce), log: o.Logger,
		replicated: o.Store, events: make(chan event, eventQueue),
		budget: datagramBudget(id.label), syncs: make(chan syncJob, 1024),
		topics: map[uint32]*Topic{}, running: make(chan struct{}), done: make(chan struct{}),
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.o.Config.Secret, n.o.Config.AcceptSecrets = "", nil
	n.members = newMemberList(n)
	n.broadcasts.init(n)
	n.drain.init()
	n.pending.wake = wait.NewSignal()
	n.keyring, err = newKeyring(id.keys)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	if h != nil {
		n.successor = true
		n.broadcasts.seq.Store(h.seq) // before peers are made, which start from this number
		n.members.restore(h)
	}
	if o.PeersFile != "" {
		n.loadPeers()
	}

	n.transport = o.Transport
	if n.transport == nil {
		if o.Sockets == nil {
			o.Sockets, err = Listen(id.bind)
			if err != nil {
				return nil, err
			}
		}
		n.sockets = newSocketTransport(o.Sockets, id.advertise, n.members.hasAddress, n.log)
		n.transport = n.sockets
	}
	n.replicated.OnChange(n.pending.add)
	return n, nil
}

// Running returns a channel that is closed once this node sends, receives, and is in its own member list.
func (n *Node) Running() <-chan struct{} { return n.running }

// ID identifies this incarnation.
func (n *Node) ID() NodeID { return n.self }

// Name is this node's name.
func (n *Node) Name() string { return n.id.name }

// Addr returns the address on which the sockets listen, or the zero AddrPort with another transport.
func (n *Node) Addr() netip.AddrPort {
	if n.sockets == nil {
		return netip.AddrPort{}
	}
	return n.sockets.address()
}

// Run joins the cluster and takes part until ctx ends, or Close or Handover is called. A node that finds no
// other node is a cluster of one and keeps trying. Run may be called once. When it returns, no goroutine of
// this package runs. A probe of the gossip library that was in progress ends within seconds and has no
// effect.
func (n *Node) Run(ctx context.Context) error {
	defer close(n.done)
	n.mu.Lock()
	n.started = true
	n.mu.Unlock()

	if n.sockets != nil {
		n.sockets.read()
	}
	n.endMu.Lock()
	if n.ended {
		n.endMu.Unlock()
		return nil
	}
	n.drain.config = n.profile()
	list, err := memberlist.Create(n.drain.config)
	if err != nil {
		n.endMu.Unlock()
		n.end()
		return fmt.Errorf("cluster: %w", err)
	}
	n.list.Store(list)
	n.endMu.Unlock()
	n.log.Info("gossip started", "node", n.id.name, "replica", n.self.String(),
		"label", n.id.label, "generation", n.id.generation)

	for _, t := range n.topics {
		n.spawn(t.run)
	}
	close(n.running)
	n.spawn(n.logEvents)
	n.spawn(n.joinLoop)
	n.spawn(n.introduceLoop)
	n.spawn(n.applyLoop)
	n.spawn(n.probeLoop)
	n.spawn(n.silenceLoop)
	n.spawn(n.gossipEntries)
	n.spawn(n.syncLoop)
	if n.successor {
		n.spawn(n.publishMeta)
	}
	if n.o.PeersFile != "" {
		n.spawn(n.savePeersLoop)
	}

	select {
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	n.end()
	n.loops.Wait()
	return nil
}

// spawn starts a goroutine that Run waits for. It returns false when the node is ending. f must return soon
// after n.ctx has ended.
func (n *Node) spawn(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return false
	}
	n.loops.Go(f)
	return true
}

// end stops everything, without telling the peers.
func (n *Node) end() {
	n.mu.Lock()
	n.cancel()
	n.mu.Unlock()
	n.endMu.Lock()
	defer n.endMu.Unlock()
	if n.ended {
		return
	}
	n.ended = true
	n.replicated.OnChange(nil) // later changes are found by comparing digests
	if list := n.list.Load(); list != nil {
		list.Shutdown() // its error is the transport's, which has logged it
	} else {
		n.transport.Shutdown()
	}
}

// Close ends the node without telling the peers, which find out by themselves. Run then returns. This
// process's sockets are closed, with or without Run.
func (n *Node) Close() {
	n.end()
	if n.hasStarted() {
		<-n.done
	}
}

func (n *Node) hasStarted() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.started
}

// AnnounceLeave tells the peers that this node is about to leave. It stays a member, but once it is silent it counts as
// having left: the library does not say which members have left and which have failed. The node has started.
func (n *Node) AnnounceLeave() {
	n.members.markLeaving(n.self)
	n.broadcasts.spread("leaving", frame{kind: kindLeaving})
}

// Leave tells the peers that this node leaves. It returns when the message has spread, or after a second:
// when all nodes end together, none is left to receive it. Peers that miss the message notice the silence.
// Run continues: end its context afterwards.
func (n *Node) Leave(ctx context.Context) {
	n.endMu.Lock()
	defer n.endMu.Unlock()
	list := n.list.Load()
	if n.ended || list == nil {
		return
	}
	n.AnnounceLeave()
	timeout := time.Second
	if t, ok := ctx.Deadline(); ok {
		timeout = min(timeout, max(time.Until(t), time.Millisecond))
	}
	if err := list.Leave(timeout); err != nil {
		n.log.Info("no other node has confirmed that this one leaves", "error", err)
	}
}

// profile returns the gossip library's configuration: LAN timing, and safe values in place of the defaults
// that are unsafe here.
func (n *Node) profile() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = n.id.name
	c.Transport = n.transport
	c.Label = n.id.label
	c.Keyring = n.keyring.ring
	c.GossipVerifyIncoming, c.GossipVerifyOutgoing = true, true
	c.EnableCompression = false // LZW; frames are compressed with S2
	c.UDPBufferSize = datagram
	// After a lost packet, the rest of the interval must be enough for a probe through a third node. That is two round
	// trips, of up to 300 ms between regions. Otherwise every loss makes a healthy member suspect, and some dead.
	c.ProbeInterval, c.ProbeTimeout = 1100*time.Millisecond, 400*time.Millisecond
	c.DeadNodeReclaimTime = time.Second // while the old node is alive or suspect it keeps its name
	d := delegate{n}
	c.Delegate, c.Ping = d, d
	c.Events, c.Alive = n.members, n.members
	c.Conflict, c.Merge = n.members, n.members
	c.Logger = log.New(&logBridge{n: n}, "", 0)
	if n.o.Profile != nil {
		n.o.Profile(c)
	}
	return c
}
