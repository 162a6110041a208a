package limiter

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/journal"
	"sluice/limiter/lease"
)

// A node without a cluster is the only authority of its keys. If a crash made it forget, anyone who could
// crash it would get all quotas anew. So tokens are recorded on disk before they can be spent:
//
//	pool ──reserve──▶ reserved ──synced──▶ local tokens ──spend──▶ used
//	        record: uses so far, tokens out (H)
//
// After a crash, every token that was out counts as used at the restart. So a use is never forgotten and
// never becomes older. What is lost are tokens that were out and not spent, and some time for a part of the
// last record's uses, which would have left the window earlier. Both are bounded by the number of tokens
// reserved ahead, see [Rule.chunk].
//
// Each record has the uses since the one before, and the number of tokens that are out. The first record of a
// bucket in each generation of the journal has its whole log.

// DurableOptions say where a Limiter keeps what is used.
type DurableOptions struct {
	// Dir is a directory for this purpose only. Empty: nothing is kept.
	Dir    string
	Logger *slog.Logger

	create func(path string) (journal.File, error) // of segments, for tests
}

// ErrInUse says that another process writes to the directory.
var ErrInUse = journal.ErrInUse

// durableStore keeps the buckets of a limiter on disk.
type durableStore struct {
	l       *Limiter
	journal *journal.Journal
	machine func() machine
	rules   ruleNumbers // of the frame that is being written; guarded by the journal's lock
}

func newDurableStore(l *Limiter, o DurableOptions) *durableStore {
	k := &durableStore{l: l, machine: thisMachine, rules: ruleNumbers{}}
	k.journal = journal.New(journal.Options{
		Dir: o.Dir, Head: k.head, Checkpoint: k.checkpoint, Create: o.create,
		Logger: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
	})
	return k
}

// Recover loads what an earlier process has kept. Call it before any decision. After [ErrInUse] the limiter
// must not be used. Other errors report damage; everything that could be read has been loaded.
func (l *Limiter) Recover() error {
	if j := l.leaseJournal(); j != nil {
		return j.replay(func(f func(*lease.Node)) error {
			f(l.leases.node) // Run has not begun
			return nil
		})
	}
	if l.durable == nil {
		return nil
	}
	// Read the machine's clock first, so that the present is never too early.
	r := recovery{l: l, machine: l.durable.machine(), buckets: make(map[Key]*recovered)}
	r.now = l.clock()
	err := l.durable.journal.Replay(r.frame)
	if !errors.Is(err, ErrInUse) {
		r.apply()
	}
	return err
}

// Persist makes uses durable from now on. Run must be running. While the disk fails, decisions go on without
// it; see [Stats].Durable. In a cluster, Run does that itself.
func (l *Limiter) Persist(ctx context.Context) error {
	if l.durable == nil {
		return nil
	}
	return l.durable.journal.Begin(ctx)
}

// leaseJournal returns the journal of a node that shares its limits, or nil.
func (l *Limiter) leaseJournal() *leaseJournal {
	if l.leases == nil {
		return nil
	}
	return l.leases.journal
}

// run writes until ctx ends. Then it records that no tokens are out.
func (k *durableStore) run(ctx context.Context) error {
	own, cancel := context.WithCancel(context.Background())
	defer cancel()
	context.AfterFunc(ctx, func() {
		k.returnAll()
		cancel()
	})
	return k.journal.Run(own)
}

// returnAll returns all local tokens to the pool.
func (k *durableStore) returnAll() {
	for i := range numShards {
		k.l.keys.shards[i].each(func(b *bucket, r *Rule) {
			b.source.refresh(b, r, k.l.clock(), 0)
			b.durable().cancel(b)
			b.account.Return(b.withdraw(maxTokens))
		})
	}
}

// each calls do with every bucket of the shard and its rule. It holds the bucket's lock, and not the shard's.
func (s *shard) each(do func(*bucket, *Rule)) {
	for b := range s.index.Load().buckets {
		b.mu.Lock()
		if r := b.rule.Load(); r != nil {
			do(b, r)
		}
		b.mu.Unlock()
	}
}

// closeWait bounds how long a handover waits for the disk.
const closeWait = time.Second

// close stops writing, because another process takes over.
func (k *durableStore) close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	_ = k.journal.Close(ctx) // a write that hangs contains nothing wrong
}

// checkpoint records the buckets of a shard, and returns the next shard, or -1 after the last one.
func (k *durableStore) checkpoint(shard int) (next int, err error) {
	t := k.l.keys
	t.shards[shard].each(func(b *bucket, r *Rule) {
		if b.account.Held != 0 || b.account.Log.Used() != 0 {
			s := b.durable()
			s.generation = 0
			tick, _ := r.at(k.l.clock())
			s.record(b, r, tick)
		}
	})
	if t.closed.Load() {
		return -1, errHandover // some buckets may have been in another process
	}
	shard++
	if shard == numShards {
		shard = -1
	}
	return shard, nil
}

// durableSource is localSource with a disk: tokens are recorded there before they can be spent.
type durableSource struct {
	localSource
	store        *durableStore
	generation   uint32 // of the journal that has the bucket's whole log; 0: none has
	unrecorded   int64  // uses since the last record
	recordedHeld int64  // tokens that were out at the last record

	reserved int64          // tokens that can be spent once batch is on disk; part of account.Held
	batch    *journal.Batch // nil: nothing is being written
	wanted   int64          // by requests that wait for batch
}

// durable is b's source if that records on disk, else nil.
func (b *bucket) durable() *durableSource {
	s, _ := b.source.(*durableSource)
	return s
}

func (s *durableSource) refresh(b *bucket, r *Rule, now Instant, c int64) core.Stamp {
	tick, used, restamped := b.advance(r, now, false)
	s.unrecorded += used
	if restamped {
		s.generation = 0 // the next record has the whole log
	}
	s.collect(b)
	b.expire(r, tick)
	if c > 0 && c <= maxWordCost {
		s.prefetch(b, r, tick, c)
	}
	return tick
}

func (s *durableSource) get(b *bucket, r *Rule, now Instant, c int64, waited waitTime) (answer, waitTime) {
	tick := b.tick(r, now)
	if c > maxWordCost {
		return s.getLarge(b, r, tick, c), waited
	}
	lack := c - tokensIn(b.word.Load())
	pool := b.account.Pool(r.limit)
	if lack <= 0 {
		return gotMore, waited // another request has just put some back
	}
	if s.reserved+pool < lack {
		s.markExhausted(b, r, tick, c)
		return gotNone, waited
	}
	if s.reserved == 0 {
		s.reserve(b, r, tick, min(pool, max(lack+s.wanted, r.chunk(pool))))
	}
	b.publishStatus(r, now) // other requests read it while this one waits
	s.await(b, c)
	return gotMore, waited
}

// getLarge is get for a cost that does not fit into the word.
func (s *durableSource) getLarge(b *bucket, r *Rule, tick core.Stamp, c int64) answer {
	if s.reserved > 0 {
		s.await(b, 0)
		return gotMore
	}
	if !s.reserveLarge(b, r, tick, c) {
		return gotNone
	}
	if batch := s.record(b, r, tick); batch != nil {
		b.mu.Unlock()
		s.store.journal.Wait(batch)
		b.mu.Lock()
	}
	return gotReserved
}

func (s *durableSource) use(b *bucket, at core.Stamp, n int64) {
	s.localSource.use(b, at, n)
	s.unrecorded += n
}

func (s *durableSource) status(b *bucket, r *Rule, now Instant, c int64, _ bool) status {
	return s.statusWith(b, r, now, c, s.reserved)
}

func (s *durableSource) idle(b *bucket, r *Rule, now Instant) bool {
	if r.periodOver(now) {
		b.account.Log.Clear()
		s.generation = 0
	}
	s.recordIdle(b, r, b.tick(r, now))
	return true
}

// chunk is how many tokens are reserved ahead, when pool tokens are free. Two chunks may be out, and all uses
// of one chunk may have the stamp of its last one: together 1 % of the limit.
func (r *Rule) chunk(pool int64) int64 {
	return min(pool/8, r.limit.Tokens/300, maxTokens/4)
}

// prefetch reserves the next chunk when a request that takes c leaves no more than that.
func (s *durableSource) prefetch(b *bucket, r *Rule, tick core.Stamp, c int64) {
	left := tokensIn(b.word.Load()) - c
	chunk := r.chunk(b.account.Pool(r.limit))
	if s.reserved == 0 && chunk > 0 && 0 <= left && left <= chunk {
		s.reserve(b, r, tick, chunk)
	}
}

// reserve takes n tokens out of the pool. They can be spent once that is on disk. No other tokens are reserved.
func (s *durableSource) reserve(b *bucket, r *Rule, tick core.Stamp, n int64) {
	n = min(n, maxTokens/2)
	b.account.Held += n
	s.reserved = n
	s.batch = s.record(b, r, tick)
}

// await waits until the reserved tokens can be spent. The bucket's mutex is free meanwhile.
func (s *durableSource) await(b *bucket, c int64) {
	batch := s.batch
	if batch == nil {
		return // nothing is written to disk now, so they can be spent at once
	}
	s.wanted += c
	b.mu.Unlock()
	s.store.journal.Wait(batch)
	b.mu.Lock()
	s.wanted -= c
}

// collect moves the reserved tokens into the word once they have been recorded on disk.
func (s *durableSource) collect(b *bucket) {
	if s.reserved == 0 {
		return
	}
	if s.batch != nil {
		select {
		case <-s.batch.Done():
		default:
			return
		}
	}
	b.account.Return(b.deposit(s.reserved))
	s.reserved, s.batch = 0, nil
}

// cancel returns the reserved tokens to the pool.
func (s *durableSource) cancel(b *bucket) {
	b.account.Return(s.reserved)
	s.reserved, s.batch = 0, nil
}

// recordIdle records what has become of the tokens that were out, if anything has changed. It returns the local
// tokens to the pool when none was spent since the last time, so that a crash costs an idle bucket nothing.
func (s *durableSource) recordIdle(b *bucket, r *Rule, tick core.Stamp) {
	nothingOut := s.unrecorded == 0 && s.recordedHeld == 0
	if s.reserved > 0 || nothingOut {
		return
	}
	if s.unrecorded == 0 && pendingIn(b.word.Load()) == 0 {
		b.account.Return(b.withdraw(maxTokens))
	}
	if s.unrecorded > 0 || s.recordedHeld != b.account.Held {
		s.record(b, r, tick)
	}
}

// DurableStats is the state of the storage on disk. The admin API shows it under these names.
type DurableStats struct {
	Enabled bool // uses should be kept on disk
	journal.Stats
}
