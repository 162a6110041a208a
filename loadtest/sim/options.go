package sim

import (
	"time"
)

// Options describe a run.
type Options struct {
	Seed   uint64
	Nodes  int
	Keys   int
	Hot    int           // this number of keys gets half of the requests; 0: all keys get equally many
	Limit  int64         // of each key
	Window time.Duration // of each key
	// Calendar counts quotas by the calendar, in periods as long as Window. Each period has a key of its own,
	// chosen by the wall clock of the node that gets the request.
	Calendar bool
	Redis    bool
	// Available is limits.partition: available.
	Available bool
	Disks     bool          // nodes keep a journal, which outlasts their processes
	Alone     bool          // the nodes share only Redis: there is no gossip, and no cluster.nodes
	ReadyOnly bool          // requests go only to nodes that are ready, as behind a load balancer
	Rate      float64       // requests a second, in all
	For       time.Duration // simulated time
	Loss      float64       // share of messages that are lost
	Calm      bool          // no message is seconds late
	Busy      time.Duration // average delay of a message by busy processors
	Work      time.Duration // that a node needs for each item of a message, while later messages wait
	Distance  time.Duration // round trip between two nodes, and to Redis
	Drift     float64       // difference between the fastest and the slowest clock, as a share
	Spread    Spread        // how requests are distributed over the nodes
	// Burst replaces Rate: once a window, this many times the limit comes for each key within 100 ms. 0:
	// requests come one by one, at random.
	Burst float64
	Pause time.Duration // between a window and the next burst
	// Steady replaces Rate: the requests of each key come at even intervals, for this share of its limit.
	Steady []float64
	// Day replaces Limit and Rate.
	Day *Day
	// Overdraw is how many tokens each admitted request turns out to cost beyond its own.
	Overdraw int64
	// LosesInquiries makes the network lose every lease.MsgInquiry.
	LosesInquiries bool
	// Grace is the time from the start of the run in which requests and refusals are not counted.
	Grace  time.Duration
	Faults []Fault
	Bugs   Bugs
}

// Bugs are deliberate faults, to check that a run finds them.
type Bugs struct {
	NoFence      bool // a node goes on spending after its fence
	EarlyStamp   bool // uses are reported as older than they are
	DoubleReturn bool // tokens that were given back can still be spent
}

// Spread says which node gets a request.
type Spread uint8

// The spreads.
const (
	Even   Spread = iota
	Zipf          // the first node gets half of the requests, the next one a quarter, and so on
	Moving        // all requests go to one node, and to another one every quarter of a window
)

// Fault is something that happens to the cluster from At to Until.
type Fault struct {
	Kind      FaultKind
	At, Until time.Duration
	Node      int
	Other     int

	// Of a Split: the side of each node, and the sides that do not reach Redis. Sides repeats for further nodes.
	Sides, NoRedis []int
}

// FaultKind is the kind of a Fault.
type FaultKind uint8

// The kinds.
const (
	Die      FaultKind = iota // the node dies, and starts again at Until
	Pause                     // it stops, and continues with its state at Until
	Cut                       // it is cut off from the other nodes, but not from Redis
	CutAll                    // from the other nodes and from Redis
	CutRedis                  // only from Redis
	OneWay                    // what it sends to Other is lost
	RedisOff                  // Redis does not answer
	Forget                    // Redis loses its memory
	Upgrade                   // the node's process is replaced by a successor
	Step                      // its wall clock is ahead by stepAhead
	Leave                     // the node stops in order, and starts again at Until
	Join                      // a node with a new name joins, and stays; during a split, on the side Other
	Roll                      // all nodes are replaced, one after the other: see Simulation.roll
	Drain                     // the node begins to stop, and is killed and started again at Until
	Split                     // the nodes reach only those on their own side
)

// String returns the kind as a word.
func (k FaultKind) String() string {
	return [...]string{
		"die", "pause", "cut", "cut-all", "cut-redis", "one-way", "redis-off", "forget", "upgrade", "step", "leave",
		"join", "roll", "drain", "split",
	}[k]
}

// Result is the result of a run.
type Result struct {
	Admitted, Refused, Requests, Takes, Messages int64
	RefusedInGrace                               int64 // not part of Refused
	Waited                                       int64 // requests that waited for the authority
	Datagrams, Pipelines                         int64 // between nodes, counted only for a Day, and to Redis
	// Lag is the greatest difference between the remaining tokens that an admitted request was shown and any true number
	// of the last lagAllowed, as a share of the limit. Inexact is how often it was not the present one in the last
	// fiftieth of a quota. Both are counted only for a Day.
	Lag                  float64
	Inexact              int64
	TakesSent            int64 // takes sent to Redis or to owners
	QuotaMessages, Bytes int64 // between nodes, without pings and terms: see frameBytes
	Items, Queued        int64 // with Options.Work: items of all messages, and the most that waited at a node
	Inquiries            int64 // keys in messages of the kind lease.MsgInquiry
	Terms                int   // since requests began
	Exact                int64 // what an exact log would have admitted
	Peak                 int64 // most admissions in a window
	Worst                int64 // most admissions above the bound
	Err                  error // the first violation
}
