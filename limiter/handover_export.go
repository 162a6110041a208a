package limiter

import (
	"encoding/binary"
	"maps"
	"runtime"
	"slices"
	"time"

	"sluice/internal/fields"
)

const (
	// exportWait is how long Export waits for requests that have reserved tokens. They take microseconds.
	exportWait = time.Second
	// These keep a chunk far below the largest message of a handover.
	setsPerChunk  = 4096
	holdsPerChunk = 1024
)

// exporter takes the state out of a limiter, as chunks. It sends them until the first error.
type exporter struct {
	l       *Limiter
	send    func(chunk []byte) error
	now     Instant
	clockNS int64
	chunks  [][]byte
	err     error

	// Of the chunk that is being made.
	b     []byte
	rules ruleNumbers
}

// chunk makes a chunk of the records that fill appends to x.b.
func (x *exporter) chunk(fill func()) {
	x.b = x.l.appendHead(make([]byte, 0, 4096), chunkVersion, x.now.MonoNS, x.clockNS)
	x.rules = ruleNumbers{}
	x.b = append(x.b, fields.Flag(x.l.keys.wasFull.Load()))
	fill()
	if len(x.b) == chunkHead && len(x.chunks) > 0 {
		return // it has only a head, and the first chunk had the same one
	}
	x.chunks = append(x.chunks, x.b)
	if x.err == nil {
		x.err = x.send(x.b)
	}
}

// buckets takes every bucket out of the table.
func (x *exporter) buckets() {
	deadline := time.Now().Add(exportWait)
	for i := 0; i < numShards && x.err == nil; i++ {
		x.chunk(func() { x.err = x.l.keys.shards[i].export(x, deadline) })
	}
}

// export takes every bucket out of the shard.
func (s *shard) export(to *exporter, deadline time.Time) error {
	s.mu.Lock()
	x := s.index.Load() // it does not change while the table is closed
	s.mu.Unlock()
	for i := range x.groups {
		for j := range groupSlots {
			b := x.groups[i].slots[j].Load()
			if b == nil {
				continue
			}
			for !b.export(to.now, to) {
				if time.Now().After(deadline) {
					return errReserved
				}
				runtime.Gosched()
			}
			s.mu.Lock()
			s.drop(to.l.keys, &x.groups[i], j)
			s.mu.Unlock()
		}
	}
	s.mu.Lock()
	s.rebuild(x)
	s.mu.Unlock()
	return nil
}

// export takes b out of use and appends it. It returns false while a request has reserved tokens.
func (b *bucket) export(now Instant, to *exporter) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil {
		return true // it has been dropped before
	}
	for {
		b.source.refresh(b, r, now, 0)
		if s := b.durable(); s != nil {
			s.cancel(b)
		}
		w := b.word.Load()
		if pendingIn(w) != 0 {
			continue
		}
		if b.account.Held != tokensIn(w) {
			return false
		}
		if b.word.CompareAndSwap(w, 0) {
			b.account.Return(tokensIn(w))
			break
		}
	}
	// From here on, requests find no tokens, and no rule under the mutex.
	b.rule.Store(nil)
	b.refusedUntil.Store(0)
	full := b.burstFullNS.Load()
	if b.account.Log.Used() == 0 && full <= now.MonoNS {
		return true // a new bucket is the same
	}
	to.b = appendRuns(to.rules.appendBucket(to.b, recordBucket, r, b.key, full), b.account.Log.Runs())
	return true
}

// addresses takes every address out of its table.
func (x *exporter) addresses() {
	pages := x.l.addresses.pages
	for n := 0; n < len(pages) && x.err == nil; n++ {
		page := pages[n].Load()
		if page == nil {
			continue
		}
		x.chunk(func() {
			for i := range page {
				if s := page[i].Load(); s != nil {
					x.addressSet(s)
				}
			}
		})
	}
}

func (x *exporter) addressSet(s *addressSet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.ways[:s.used] {
		x.b = appendKey(binary.AppendVarint(append(x.b, recordAddress), a.unitNS), a.key)
		x.b = appendRuns(binary.AppendVarint(x.b, a.burstFullNS), a.runs[:a.n])
	}
	x.l.addresses.held.Add(-int64(s.used))
	s.used = 0
}

// releaseHolds puts back the tokens of all holds, and returns the holds. The table is closed.
func (l *Limiter) releaseHolds() map[uint64]openHold {
	all := map[uint64]openHold{}
	for i := range l.keys.shards {
		h := &l.keys.shards[i].holds
		h.mu.Lock()
		for id, o := range h.open {
			all[id] = o
			if o.bucket != nil {
				o.bucket.settleHold(l.clock(), o.tokens, 0)
			}
		}
		h.open, h.byKey = nil, nil
		h.mu.Unlock()
	}
	return all
}

func (x *exporter) holds(all map[uint64]openHold) {
	for ids := range slices.Chunk(slices.Collect(maps.Keys(all)), holdsPerChunk) {
		x.chunk(func() {
			for _, id := range ids {
				o := all[id]
				x.b = appendKey(appendRule(append(x.b, recordHold), o.rule), o.key)
				x.b = binary.AppendUvarint(binary.AppendUvarint(x.b, id), uint64(o.tokens))
				x.b = binary.AppendVarint(binary.AppendVarint(x.b, o.at.MonoNS), o.at.UnixNS)
			}
		})
	}
}
