package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"sluice/limiter/lease"
)

// Simulation is one run.
type Simulation struct {
	Options
	Result
	rnd    *rand.Rand
	now    int64
	seq    int64
	events events
	nodes  []*node
	redis  redis
	admits [][]int64 // by key, times
	first  []int     // of the trailing window
	exact  [][]int64
	firstX []int

	encoded []byte // reused to measure messages

	configured *redis // of new nodes; nil: none
	servers    uint64 // how many identities Redis servers have had

	over  bool          // no more random requests and bursts come
	ended bool          // see close
	late  time.Duration // the average delay of messages by an overload, while that lasts

	redisLate float64 // share of Redis's replies that miss the timeout
	history   history

	split *split // nil: there is none

	faults      []loggedFault
	overload    loggedFault // the last one
	mostRunning int         // nodes at one time
	destroyedNS int64       // when data was last destroyed
	lastStopNS  int64       // when a node last began to stop in order
}

// node is one gateway.
type node struct {
	w       *Simulation
	id      int
	name    lease.Member
	node    *lease.Node
	buckets map[int]*bucket
	process *process
	alive   bool
	paused  bool
	held    bool // about to be upgraded: requests wait
	leaving bool // it will not come back by itself
	ticks   int
	ready   bool         // it gets requests
	left    map[int]bool // other nodes that have left
	offset  int64
	drift   float64
	stepNS  int64         // of the wall clock
	seen    map[int]int64 // when another node was last reachable
	nonce   uint32
	cut     bool // cut off from the other nodes
	noRedis bool
	side    int // of a split; nodes reach only those on their own side
	oneWay  map[int]bool
	bornNS  int64
	endedNS int64
	againNS int64 // when the next take must be repeated
	busyNS  int64 // until when it works on the messages that it has got

	announced bool // it has announced that it leaves, and may still drain

	state         nodeState // as last noted in the history
	unjoinedTicks int       // see checkVote

	predecessors []*lease.Node // that still drain after an upgrade

	checkpointing *lease.Node   // the process that is writing a checkpoint
	stall         time.Duration // how long the next reply of Redis waits for a processor

	disk       []byte
	server     *redis // of this process; nil: none
	configured *redis // of the next process
}

func (n *node) clock() lease.Instant {
	mono := n.offset + n.w.now + int64(float64(n.w.now)*n.drift)
	return lease.Instant{MonoNS: mono, UnixNS: mono + n.stepNS}
}

func key(i int) lease.Key { return lease.Key{uint64(i+1) * 0x9e3779b97f4a7c15, uint64(i)} }

// Run simulates a cluster until For is over, or until the first violation.
func Run(o Options) Result {
	s := start(o)
	defer s.close()
	return s.run()
}

// start starts the nodes.
func start(o Options) *Simulation {
	w := &Simulation{Options: o, rnd: rand.New(rand.NewPCG(o.Seed, 42)), now: int64(time.Hour)}
	w.redis = redis{w: w, up: true}
	w.redis.forget()
	w.redis.up = o.Redis
	if o.Redis {
		w.configured = &w.redis
	}
	keys := o.Keys
	if o.Calendar {
		keys *= 2 + int((o.For+stepAhead)/o.Window)
	}
	w.admits, w.first = make([][]int64, keys), make([]int, keys)
	w.exact, w.firstX = make([][]int64, keys), make([]int, keys)
	if !o.Calm || o.Loss > 0 || o.Busy > 0 || o.Work > 0 {
		w.logOverload()
	}
	for range o.Nodes {
		w.join()
	}
	return w
}

// run plays the traffic and the faults of the options.
func (s *Simulation) run() Result {
	o := s.Options
	for _, f := range o.Faults {
		s.after(f.At, func() {
			s.noteChange(noNode, "a fault begins:", f)
			s.fault(f, true)
		})
		if f.Until > f.At {
			s.after(f.Until, func() {
				s.noteChange(noNode, "a fault ends:", f)
				s.fault(f, false)
			})
		}
	}
	switch {
	case o.Day != nil:
		s.beginDay()
	case o.Steady != nil:
		for k, load := range o.Steady {
			every := time.Duration(float64(o.Window) / (load * float64(o.Limit)))
			s.after(warmUp+time.Duration(s.rnd.Int64N(int64(every))), func() { s.steady(k, every) })
		}
	case o.Burst > 0:
		s.after(warmUp, s.burst)
	default:
		s.after(warmUp, s.arrive)
	}
	var begun uint64
	s.after(warmUp, func() { begun = s.nodes[0].node.TermID() })
	end := s.now + int64(o.For)
	for s.Err == nil && s.step(end) {
	}
	for _, n := range s.nodes {
		c := n.node.Counts()
		s.TakesSent += int64(c.Takes + c.Reports)
	}
	s.Terms = int(s.nodes[0].node.TermID()>>16) - int(begun>>16)
	s.Err = s.withHistory(s.Err)
	return s.Result
}

func (s *Simulation) countNodes(counts func(*node) bool) (count int) {
	for _, n := range s.nodes {
		if counts(n) {
			count++
		}
	}
	return count
}

// running is the number of nodes that have a process.
func (s *Simulation) running() int { return s.countNodes(func(n *node) bool { return n.alive }) }

// join adds a node.
func (s *Simulation) join() *node { return s.joinSide(0) }

// joinSide adds a node to a side of the present split, if there is one.
func (s *Simulation) joinSide(side int) *node {
	n := &node{w: s, id: len(s.nodes), nonce: uint32(len(s.nodes) + 1), configured: s.configured}
	n.moveTo(side)
	s.nodes = append(s.nodes, n)
	n.boot()
	n.logJoinOutOfReach()
	s.after(time.Duration(s.rnd.Int64N(int64(lease.TickEvery))), n.tick)
	return n
}

// boot starts a node that has nothing but its disk.
func (n *node) boot() {
	w := n.w
	if n.alive { // a rolling update or the end of another fault has started it meanwhile
		n.logCrash(0)
	}
	n.nonce += 1000
	n.name = lease.Member(uint64(n.id+1)<<32 | uint64(n.nonce))
	n.alive = true
	n.paused = false
	n.held = false
	n.ready = false
	n.leaving = false
	n.announced = false
	if n.disk == nil {
		n.offset = w.rnd.Int64N(int64(time.Hour))
		n.drift = (w.rnd.Float64() - 0.5) * w.Drift
	}
	n.server = n.configured
	n.bornNS = w.now
	n.seen, n.left = map[int]int64{}, map[int]bool{}
	n.oneWay = map[int]bool{}
	n.node = n.newNode()
	n.startLimiter()
	n.load()
	n.gossip()
	w.mostRunning = max(w.mostRunning, w.running())
	n.logStart(!w.ReadyOnly)
}

func (n *node) newNode() *lease.Node {
	expected := n.w.Nodes
	if n.w.Alone {
		expected = 0 // there is no cluster.nodes
	}
	return lease.NewNode(lease.Options{
		Self: n.name, Redis: n.server != nil, Nodes: expected, Available: n.w.Available, Alone: n.w.Alone,
		Saves: n.w.Disks, Nonce: func() uint32 { n.nonce++; return n.nonce },
	})
}

// gossip updates the members. A member that was out of reach for five seconds is gone.
func (n *node) gossip() {
	members := []lease.Member{n.name}
	for _, o := range n.w.nodes {
		if o == n || n.w.Alone {
			continue
		}
		if o.alive && !o.paused && n.probes(o) {
			n.seen[o.id] = n.w.now
			n.left[o.id] = o.announced
		}
		if at, ok := n.seen[o.id]; ok && n.w.now-at < int64(5*time.Second) {
			members = append(members, o.name)
		}
	}
	var left []uint32
	n.left[n.id] = n.announced
	for id, leaves := range n.left {
		if leaves {
			left = append(left, uint32(id+1))
		}
	}
	slices.Sort(left)
	n.process.members = len(members)
	n.node.SetLeft(left)
	n.node.SetMembers(n.clock(), members)
}

// tick is the node's timer. It does not run while the node is paused.
func (n *node) tick() {
	if n.alive && !n.paused {
		n.ticks++
		if n.ticks%3 == 0 {
			n.gossip()
		}
		n.process.beginTick()
		n.node.Tick(n.clock())
		n.flush()
		n.save(false)
		n.restore()
		n.checkInvariants()
		// Like /readyz: once ready, a node stays ready until it leaves.
		able := n.node.Ready(n.clock()) && n.node.Joined()
		overdue := n.w.now-n.bornNS > int64(readyMost)
		if (able || overdue) && !n.leaving {
			n.ready = true
		}
	}
	n.noteState()
	n.w.after(lease.TickEvery, n.tick)
}

func ticksIn(d time.Duration) int { return int(d / lease.TickEvery) }

// warmUp is when requests begin. The cluster has an authority by then.
const warmUp = 12 * time.Second
