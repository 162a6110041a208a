package limiter

import (
	"encoding/binary"
	"os"
	"strings"

	"sluice/internal/fields"
	"sluice/limiter/core"
	"sluice/limiter/journal"
)

// The format on disk, integers as varints unless a size is given. The head of a segment:
//
//	version (1)  secret (16)  monoNS (8)  clockNS (8)  unixNS (8)  wasFull (1)  boot
//
// Every other frame can be read without earlier frames' rules. It has the time at which it was begun, monoNS,
// and a sequence of records:
//
//	rule     kind (1), length, definition; rules are numbered in this order
//	bucket   kind (1), rule, key (16), full, tokens out, runs (see handover_format.go)
//	use      kind (1), rule, key (16), full, tokens out, stamp, uses
//
// A bucket replaces what was known of its key, and a use adds to it. Stamps and full are in the time of the
// process that wrote the segment, see its head.
const (
	durableVersion  = 1
	durableHeadSize = 1 + 16 + 8 + 8 + 8 + 1
	recordWhole     = 'k'
	recordUse       = 'u'
)

// machine has the clock that processes on one machine share.
type machine struct {
	clockNS int64  // since the start of the machine
	boot    string // identifies this start
}

func thisMachine() machine {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it, only the wall clock counts
	return machine{monotonicNS(), strings.TrimSpace(string(boot))}
}

func (k *durableStore) head() []byte {
	now, m := k.l.clock(), k.machine() // in this order: see recovery.head
	b := binary.LittleEndian.AppendUint64(k.l.appendHead(nil, durableVersion, now.MonoNS, m.clockNS), uint64(now.UnixNS))
	return append(append(b, fields.Flag(k.l.keys.wasFull.Load())), m.boot...)
}

// record appends what has changed in b since its last record. mu is held.
func (s *durableSource) record(b *bucket, r *Rule, tick core.Stamp) *journal.Batch {
	batch := s.store.journal.Append(func(to []byte, fresh bool, generation uint32) []byte {
		if fresh {
			clear(s.store.rules)
			to = binary.AppendVarint(to, s.store.l.clock().MonoNS)
		}
		kind := byte(recordUse)
		if s.generation != generation {
			s.generation, kind = generation, recordWhole
		}
		to = s.store.rules.appendBucket(to, kind, r, b.key, b.burstFullNS.Load())
		to = binary.AppendUvarint(to, uint64(b.account.Held))
		if kind == recordUse {
			to = binary.AppendUvarint(to, uint64(tick+1))
			return binary.AppendUvarint(to, uint64(s.unrecorded))
		}
		return appendRuns(to, b.account.Log.Runs())
	})
	s.unrecorded, s.recordedHeld = 0, b.account.Held
	return batch
}

// recovered is a bucket of an earlier process, in this one's time.
type recovered struct {
	rule *Rule
	log  core.Log
	full int64
	held int64
	atNS int64 // of the last record, MonoNS
}

// replayRuns is the size of a log while it is replayed. With [core.MaxRuns] it would merge other runs than the original
// did, so uses that had left the window before the crash could count again after it.
const replayRuns = 4 * core.MaxRuns

// shrink gives the log the size of every other log.
func (r *recovered) shrink() {
	runs := r.log.Runs()
	if cap(runs) <= core.MaxRuns {
		return
	}
	var small core.Log
	for _, run := range runs {
		small.Add(run.At, run.N, core.MaxRuns)
	}
	r.log = small
}

// frameSpan is longer than the time between the first and the last record of a frame.
const frameSpan = 5 * journal.Patience

// advance drops uses that had left the window at to. Stamps can be compared only when they are close to each
// other, which those of an old file are not.
func (r *recovered) advance(to Instant) {
	if to.MonoNS-r.atNS > int64(r.rule.window+frameSpan) {
		r.log.Clear()
	} else if !r.rule.fixed {
		tick, _ := r.rule.at(to)
		r.log.Expire(tick, r.rule.limit.Span)
	}
	r.atNS = to.MonoNS
}

// recovery reads segments.
type recovery struct {
	l           *Limiter
	now         Instant
	machine     machine
	shift       int64 // of the present segment, see Import
	buckets     map[Key]*recovered
	secretKnown bool
}

func (r *recovery) frame(first bool, content []byte) error {
	if first {
		return r.head(content)
	}
	return r.records(content)
}

func (r *recovery) head(b []byte) error {
	if len(b) < durableHeadSize || b[0] != durableVersion {
		return errFormat
	}
	in := reader{fields.Of(b[1:])}
	secret := [2]uint64(in.key())
	if r.secretKnown && secret != r.l.secret {
		clear(r.buckets) // keys made with another secret have no meaning
	}
	r.l.secret, r.secretKnown = secret, true
	thenMono := in.int64()
	thenClock := in.int64()
	thenUnix := in.int64()
	if in.Byte() != 0 {
		r.l.keys.wasFull.Store(true)
	}
	// After a restart of the machine, only the wall clock tells how much time has passed. If it was set back
	// in the meantime, uses count as younger.
	passed := r.now.UnixNS - thenUnix
	if string(in.Rest()) == r.machine.boot && r.machine.boot != "" {
		passed = r.machine.clockNS - thenClock
	}
	r.shift = r.now.MonoNS - max(0, passed) - thenMono
	return nil
}

func (r *recovery) records(b []byte) error {
	in := reader{fields.Of(b)}
	begun := Instant{MonoNS: in.Varint() + r.shift}
	var rules []*Rule
	for !in.Bad() && len(in.Rest()) > 0 {
		kind := in.Byte()
		if kind == recordRule {
			rules = append(rules, r.l.readRule(&in))
			continue
		}
		n := in.Uvarint()
		knownKind := kind == recordWhole || kind == recordUse
		if in.Bad() || n >= uint64(len(rules)) || !knownKind {
			return errFormat
		}
		rule := rules[n]
		key := in.key().asText()
		full := in.Varint() + r.shift
		held := in.Uvarint()
		if held > MaxRequests {
			return errFormat
		}
		ticks := rule.stampShift(r.shift)
		known := r.buckets[key]
		if kind == recordWhole {
			runs := in.log(core.MaxRuns, ticks)
			if in.Bad() {
				return errFormat
			}
			r.buckets[key] = &recovered{rule, core.LoadLog(runs), full, int64(held), begun.MonoNS}
			continue
		}
		stamp, uses := in.Uvarint(), in.Uvarint()
		if in.Bad() || stamp > 1<<32-1 || uses > MaxRequests || known == nil || !known.rule.sameTicks(rule) {
			return errFormat
		}
		known.advance(begun)
		if known.log.Used()+int64(uses) > 1<<32-1 {
			return errFormat
		}
		known.rule = rule
		known.full = full
		known.held = int64(held)
		known.log.Add(core.Stamp(stamp)+ticks, uint32(uses), replayRuns)
	}
	if in.Bad() {
		return errFormat
	}
	return nil
}

// apply adds the buckets to the table. Tokens that were out count as used now, and as written off.
func (r *recovery) apply() {
	writtenOff := map[Key]*recovered{}
	for key, b := range r.buckets {
		b.advance(r.now)
		tick, _ := b.rule.at(r.now)
		if b.rule.fixed {
			b.log.Expire(tick, b.rule.limit.Span)
		}
		b.shrink()
		if b.held > 0 {
			b.log.Add(tick+1, uint32(b.held), core.MaxRuns)
			writtenOff[key] = b
		}
		if interval := b.rule.intervalNS; interval > 0 {
			b.full = min(max(b.full, r.now.MonoNS)+min(b.held, b.rule.burst)*interval, r.now.MonoNS+b.rule.toleranceNS)
		} else {
			b.full = 0
		}
		if b.log.Used() == 0 && b.full <= r.now.MonoNS {
			continue
		}
		r.l.keys.importBucket(key, b.rule, r.now, b.full, b.log.Runs())
	}
	for key, b := range writtenOff {
		tick, _ := b.rule.at(r.now)
		r.l.keys.importBucket(writtenOffKey(key), b.rule, r.now, 0, []core.Run{{At: tick + 1, N: uint32(b.held)}})
	}
}
