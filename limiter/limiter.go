package limiter

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
)

// Options configure a Limiter. The zero value is safe.
type Options struct {
	// Secret is the key of the hash behind every Key. Nodes that share limits need the same one. Zero: a
	// random one.
	Secret [16]byte
	// MaxKeys is the greatest number of buckets, without those of addresses. Default: 2,097,152 (about 145 B
	// each when idle).
	MaxKeys int
	// MaxAddresses is the greatest number of buckets of client addresses, about 100 B each. Memory is
	// allocated as they come. Default: 1,048,576.
	MaxAddresses int
	// Clock is read by Run. Default: Now.
	Clock func() Instant
	// Durable says where the limiter keeps what is used. Zero: nowhere.
	Durable DurableOptions
	// Cluster says which nodes share the limits. Zero: none. All nodes need the same Secret; otherwise each
	// counts for itself.
	Cluster ClusterOptions
	// AddressPeers get the counts of addresses while [Limiter.ShareAddresses] is on. They need the same Secret.
	AddressPeers AddressPeers
}

// Limiter has the buckets and decides. It lives as long as the process: a reload of the configuration brings
// new rules, never a new Limiter.
type Limiter struct {
	secret    [2]uint64
	clock     func() Instant
	keys      *table
	addresses *addresses
	sharing   *addressSharing // nil: there are no AddressPeers
	leases    *leaseClient    // nil: the authority of every key is in this process
	durable   *durableStore   // nil: nothing is kept on disk, or leases does that

	handover atomic.Pointer[Handover] // nil: this process decides; see Handover

	importedMu    sync.Mutex
	importedRules map[string]*Rule // rules of another process, by definition; guarded by importedMu
}

// New returns a Limiter. It starts nothing.
func New(o Options) *Limiter {
	if o.Secret == ([16]byte{}) && o.Cluster.any() {
		panic("BUG: limits that nodes share need a common secret")
	}
	if o.Secret == ([16]byte{}) {
		rand.Read(o.Secret[:]) // never fails: the process ends instead
	}
	if o.Clock == nil {
		o.Clock = Now
	}
	l := &Limiter{
		secret: [2]uint64{
			binary.LittleEndian.Uint64(o.Secret[:8]),
			binary.LittleEndian.Uint64(o.Secret[8:]),
		},
		clock:         o.Clock,
		keys:          newTable(cmp.Or(o.MaxKeys, 1<<21)),
		addresses:     newAddresses(cmp.Or(o.MaxAddresses, 1<<20)),
		importedRules: map[string]*Rule{},
	}
	if o.AddressPeers != nil {
		l.sharing = &addressSharing{peers: o.AddressPeers, outbox: outbox{filled: wait.NewSignal()}}
	}
	if o.Cluster.any() {
		l.leases = newLeaseClient(l.clock, &o.Cluster, o.Durable.Dir != "")
		if o.Durable.Dir != "" {
			l.leases.journal = newLeaseJournal(l.leases, l.Fingerprint(), o.Durable)
		}
		l.keys.leases = l.leases
	} else if o.Durable.Dir != "" {
		l.durable = newDurableStore(l, o.Durable)
		l.keys.durable = l.durable
	}
	return l
}

// sweepEvery is the time between two sweeps, of one shard each. The whole table takes about a minute.
const sweepEvery = time.Minute / numShards

// sweepLag is how far behind the clock a sweep works, in nanoseconds. A request may carry an instant that
// old, and must still find what was used then.
const sweepLag = int64(time.Second)

// Run drops idle buckets until ctx ends, and then returns nil. Without it, Decide is correct but keeps every
// key until the table is full.
//
// In a cluster, Run also talks to the authority; without it nothing is granted. When ctx ends, it gives back
// what this node holds, as long as the authority answers. With Options.Durable, it writes to disk, and leaves everything
// there when ctx ends.
func (l *Limiter) Run(ctx context.Context) error {
	var sources sync.WaitGroup
	defer sources.Wait()
	if l.leases != nil {
		sources.Go(func() { l.leases.run(ctx) })
	}
	if l.durable != nil {
		sources.Go(func() { _ = l.durable.run(ctx) }) // it has logged the error
	}
	if l.sharing != nil {
		sources.Go(func() { l.sendAddresses(ctx) })
	}
	if drill {
		defer l.drillFlood(ctx)()
	}
	i := 0
	for range wait.Ticks(ctx, sweepEvery) {
		l.sweep(&l.keys.shards[i])
		i = (i + 1) % numShards
	}
	return nil
}

// sweep drops the idle buckets of a shard, and settles its abandoned holds.
func (l *Limiter) sweep(s *shard) {
	now := l.clock()
	now.MonoNS -= sweepLag
	now.UnixNS -= sweepLag
	s.sweep(l.keys, now)
	l.settleAbandoned(&s.holds, now)
}

// AwaitRun waits until Run has started so that requests can ask the authority, or until ctx ends. Without a
// cluster it returns at once.
func (l *Limiter) AwaitRun(ctx context.Context) error {
	if l.leases == nil {
		return nil
	}
	return wait.For(ctx, l.leases.started)
}

// Ready reports whether the authority of the keys answers and grants. Without a cluster it is in this
// process, and always ready.
func (l *Limiter) Ready() bool { return l.leases == nil || l.leases.state.Load().Ready }

// spareParts says that optional keys get a bucket only in the first of so many parts of the table.
const spareParts = 8

// CanSpare reports whether an optional key may be charged: it has a bucket, or most of the table is still free.
func (l *Limiter) CanSpare(k Key) bool {
	return l.keys.live.Load() < l.keys.limit/spareParts || l.keys.find(k) != nil
}

// Shared reports whether other nodes count the same limits.
func (l *Limiter) Shared() bool { return l.leases != nil }

// Fingerprint identifies the secret without revealing it. Nodes that share limits compare fingerprints.
func (l *Limiter) Fingerprint() (f [8]byte) {
	s := newSip([2]uint64{l.secret[0] ^ fingerprintKey, l.secret[1]})
	s.text("fingerprint")
	binary.LittleEndian.PutUint64(f[:], s.sum()[0])
	return f
}

const fingerprintKey = 0x9e3779b97f4a7c15 // separates it from the keys of buckets

// Stats returns the counters.
func (l *Limiter) Stats() Stats {
	s := Stats{Keys: l.keys.live.Load(), Addresses: l.addresses.held.Load()}
	s.Cluster = ClusterStats{Authority: "local", Ready: true}
	if l.leases != nil {
		s.Cluster = *l.leases.state.Load()
	}
	if l.durable != nil {
		s.Durable = DurableStats{Enabled: true, Stats: l.durable.journal.Stats()}
	}
	if j := l.leaseJournal(); j != nil {
		s.Durable = DurableStats{Enabled: true, Stats: j.journal.Stats()}
	}
	for i := range l.keys.shards {
		c := &l.keys.shards[i].count
		for z := range c.decisions {
			s.Decisions[z].Refused += c.decisions[z][0].Load()
			s.Decisions[z].Admitted += c.decisions[z][1].Load()
		}
		s.Expired += c.expired.Load()
		s.Overflowed += c.overflowed.Load()
	}
	return s
}
