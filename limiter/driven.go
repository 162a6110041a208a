package limiter

import (
	"time"

	"sluice/limiter/lease"
)

// Driver is the surroundings of a [Driven]: its clocks, its scheduler, and the way to its lease.Node.
type Driver interface {
	// Now reads the clock of requests, and NodeNow that of the lease.Node.
	Now() Instant
	NodeNow() lease.Instant
	// Suspend stops the calling request until answered returns true, or for most. It returns the time that has passed.
	// The request holds no lock. answered changes only during a bucket's Deliver.
	Suspend(most time.Duration, answered func() bool) time.Duration
	// Ask and Used are those of lease.Node.
	Ask(now lease.Instant, k lease.Key, b lease.LocalBucket)
	Used(now lease.Instant, k lease.Key)
}

// Driven is a cluster's Limiter for a simulation (loadtest/sim). Its caller takes the place of [Limiter.Run]: it owns
// the lease.Node, and calls the methods below where the lease client's goroutine would. Decisions run the code of
// production, except that a request waits in Driver.Suspend and not for a timer. Only one caller may run at a time.
type Driven struct {
	// Limiter decides and settles. Its methods that need Run never return.
	Limiter *Limiter

	shard   int   // the next one to be swept
	sweptNS int64 // when the last one was
}

// NewDriven returns a limiter that gets its tokens from node. available is that of the node's options.
func NewDriven(driver Driver, node *lease.Node, available bool) *Driven {
	c := newBucketClient(driver.Now, &ClusterOptions{Available: available})
	c.node = node
	c.driver = driver
	c.bootClock = func() int64 { return driver.NodeNow().MonoNS }
	l := New(Options{Clock: driver.Now, MaxAddresses: 1})
	l.leases = c
	l.keys.leases = c
	return &Driven{Limiter: l}
}

// Woken reports whether a bucket has woken the lease client since the last call. ReadBuckets must then follow.
func (d *Driven) Woken() bool {
	select {
	case <-d.Limiter.leases.wake:
		return true
	default:
		return false
	}
}

// ReadBuckets tells the Driver which buckets lack tokens, and which have new uses. It also precedes each Node.Tick.
func (d *Driven) ReadBuckets() {
	c := d.Limiter.leases
	c.reportBuckets(c.driver)
}

// Publish makes the node's state visible to requests. It follows each Node.Dispatch. fenceNS is Node.FenceNS, and
// members is the number of members that the node was last given.
func (d *Driven) Publish(fenceNS int64, members int) {
	c := d.Limiter.leases
	c.members = members
	c.publishFence(fenceNS)
}

// Sweep drops the idle buckets of the next shard, if that is due.
func (d *Driven) Sweep() {
	l := d.Limiter
	nowNS := l.clock().MonoNS
	if nowNS-d.sweptNS < int64(sweepEvery) {
		return
	}
	l.sweep(&l.keys.shards[d.shard])
	d.shard = (d.shard + 1) % numShards
	d.sweptNS = nowNS
}

// BucketState is the state of a bucket in a cluster.
type BucketState struct {
	Tokens     int64 // local ones
	Free       int64 // beside the local tokens, as last heard
	WrittenOff int64 // see lease.Response.WrittenOff
	Unanswered bool  // no authority that grants has answered the last time
}

// Inspect returns the state of k's bucket, which is zero if there is none. It changes nothing.
func (d *Driven) Inspect(k Key) BucketState {
	b := d.Limiter.keys.find(k)
	if b == nil {
		return BucketState{}
	}
	s, w := b.remote(), b.word.Load()
	return BucketState{
		Tokens: tokensIn(w) + s.extra, Free: s.free, WrittenOff: int64(s.writtenOff), Unanswered: s.unanswered,
	}
}
