package limiter

import (
	"encoding/binary"
	"time"

	"golang.org/x/sys/unix"

	"sluice/internal/fields"
	"sluice/limiter/core"
)

// The format of a chunk, integers as varints unless a size is given:
//
//	version (1)  secret (16)  monoNS (8)  clockNS (8)  wasFull (1)
//	records: kind (1) and
//	  rule     length, definition; rules are numbered in this order
//	  bucket   rule, key (16), full, runs
//	  address  unitNS, key (16), full, runs
//	  hold     length and definition of the rule, key (16), id, tokens, monoNS, unixNS
//	runs: count, then stamp (the first) or gap, and uses, of each
//
// Stamps and full are in the sender's time. Its present was monoNS when the machine's monotonic clock, which
// both processes read, showed clockNS.
const (
	chunkVersion = 1
	chunkHead    = 1 + 16 + 8 + 8 + 1

	recordRule    = 'r'
	recordBucket  = 'b'
	recordAddress = 'a'
	recordHold    = 'h'
)

// appendHead appends what the heads of chunks and of segments on disk begin with.
func (l *Limiter) appendHead(b []byte, version byte, monoNS, clockNS int64) []byte {
	b = appendKey(append(b, version), l.secret)
	b = binary.LittleEndian.AppendUint64(b, uint64(monoNS))
	return binary.LittleEndian.AppendUint64(b, uint64(clockNS))
}

// ruleNumbers has the rules of one chunk, or of one frame on disk.
type ruleNumbers map[*Rule]uint64

// appendBucket appends what every record of a bucket begins with, after the record of its rule if that is new.
func (rules ruleNumbers) appendBucket(b []byte, kind byte, r *Rule, k Key, full int64) []byte {
	n, known := rules[r]
	if !known {
		n = uint64(len(rules))
		rules[r] = n
		b = appendRule(append(b, recordRule), r)
	}
	b = binary.AppendUvarint(append(b, kind), n)
	return binary.AppendVarint(appendKey(b, k), full)
}

func appendRuns(b []byte, runs []core.Run) []byte {
	b = binary.AppendUvarint(b, uint64(len(runs)))
	before := core.Stamp(0)
	for _, r := range runs {
		b = binary.AppendUvarint(b, uint64(r.At-before))
		b = binary.AppendUvarint(b, uint64(r.N))
		before = r.At
	}
	return b
}

// stampShift is shiftNS in r's ticks, rounded up. Stamps of fixed windows are wall-clock times and need no
// shift.
func (r *Rule) stampShift(shiftNS int64) core.Stamp {
	if r.fixed {
		return 0
	}
	return core.Stamp(core.CeilDiv(shiftNS, r.unitNS))
}

// readRule reads what appendRule has written. Equal definitions give the same rule. If the rule makes no sense, the
// result is nil and from has failed.
func (l *Limiter) readRule(from *reader) *Rule {
	definition := from.Bytes(int(from.Uvarint()))
	l.importedMu.Lock()
	defer l.importedMu.Unlock()
	if r := l.importedRules[string(definition)]; r != nil {
		return r
	}
	r := parseDefinition(definition)
	if r == nil {
		from.Fail()
		return nil
	}
	l.importedRules[string(definition)] = r
	return r
}

// appendRule appends the length and the definition of a rule.
func appendRule(b []byte, r *Rule) []byte {
	definition := r.appendDefinition(nil)
	return append(binary.AppendUvarint(b, uint64(len(definition))), definition...)
}

// appendDefinition appends what defines r: id, window, limit and burst, and for a period of the calendar its
// end, which readers may ignore.
func (r *Rule) appendDefinition(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(r.id)))
	b = append(b, r.id...)
	b = append(b, fields.Flag(r.fixed))
	for _, n := range []int64{int64(r.window), r.limit.Tokens, r.intervalNS, r.burst} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	if r.endsNS != 0 {
		b = binary.AppendVarint(b, r.endsNS)
	}
	return b
}

// parseDefinition returns nil for a rule that makes no sense.
func parseDefinition(b []byte) *Rule {
	p := reader{fields.Of(b)}
	r := &Rule{id: string(p.Bytes(int(p.Uvarint()))), fixed: p.Byte() == 1}
	r.window = time.Duration(p.Uvarint())
	r.limit.Tokens = int64(p.Uvarint())
	r.intervalNS, r.burst = int64(p.Uvarint()), int64(p.Uvarint())
	if len(p.Rest()) > 0 {
		r.endsNS = p.Varint()
	}
	switch {
	case p.Bad() || r.id == "",
		r.window < MinWindow || r.window > MaxWindow,
		r.limit.Tokens < 1 || r.limit.Tokens > MaxRequests,
		r.intervalNS < 0 || r.burst < 0 || r.burst > MaxRequests,
		r.intervalNS > 0 && r.burst > int64(MaxWindow)/r.intervalNS:
		return nil
	}
	r.digest, r.toleranceNS = digest(r.id), r.intervalNS*r.burst
	r.finish()
	return r
}

// reader reads the fields of chunks, requests and records on disk.
type reader struct{ fields.Reader }

func (r *reader) key() Key { return Key{r.Uint64(), r.Uint64()} }

func (r *reader) int64() int64 { return int64(r.Uint64()) }

func appendKey(b []byte, k Key) []byte {
	b = binary.LittleEndian.AppendUint64(b, k[0])
	return binary.LittleEndian.AppendUint64(b, k[1])
}

// log reads runs, and moves them by ticks. It fails unless they are those of a log.
func (r *reader) log(maxRuns int, ticks core.Stamp) []core.Run {
	count := r.Uvarint()
	if count > uint64(maxRuns) {
		r.Fail()
		return nil
	}
	runs := make([]core.Run, 0, count)
	at, sum := core.Stamp(0), uint64(0)
	for i := range count {
		gap, n := r.Uvarint(), r.Uvarint()
		sum += n
		overflows := sum > 1<<32-1 || gap > 1<<32-1
		outOfOrder := i > 0 && (gap == 0 || gap >= 1<<30)
		if n == 0 || overflows || outOfOrder {
			r.Fail()
		}
		at += core.Stamp(gap)
		runs = append(runs, core.Run{At: at + ticks, N: uint32(n)})
	}
	return runs
}

// monotonicNS reads the clock that all processes of the machine share. It returns 0 if there is none. Ages
// are then those at the time of the export: too young by the duration of the handover, never too old.
func monotonicNS() int64 {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) != nil {
		return 0
	}
	return t.Nano()
}
