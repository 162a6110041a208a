package limiter

import (
	"encoding/binary"
	"fmt"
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

// exporter makes chunks.
type exporter struct {
	h       *Handover
	now     Instant
	clockNS int64
	b       []byte
	rules   map[*Rule]uint64 // of this chunk
}

func (e *exporter) begin() {
	e.rules = make(map[*Rule]uint64)
	l := e.h.l
	b := append(make([]byte, 0, 4096), chunkVersion)
	b = binary.LittleEndian.AppendUint64(b, l.secret[0])
	b = binary.LittleEndian.AppendUint64(b, l.secret[1])
	b = binary.LittleEndian.AppendUint64(b, uint64(e.now.MonoNS))
	b = binary.LittleEndian.AppendUint64(b, uint64(e.clockNS))
	e.b = append(b, flag(l.keys.wasFull.Load()))
}

func (e *exporter) end(send func([]byte) error) error {
	chunk := e.b
	e.b = nil
	if len(chunk) == chunkHead && len(e.h.chunks) > 0 {
		return nil // it has only a head, and the first chunk had the same one
	}
	e.h.chunks = append(e.h.chunks, chunk)
	return send(chunk)
}

func (e *exporter) bucket(k Key, r *Rule, full int64, runs []core.Run) {
	n, known := e.rules[r]
	if !known {
		n = uint64(len(e.rules))
		e.rules[r] = n
		e.b = appendRule(append(e.b, recordRule), r)
	}
	e.b = append(e.b, recordBucket)
	e.b = binary.AppendUvarint(e.b, n)
	e.common(k, full, runs)
}

func (e *exporter) address(a *address) {
	e.b = append(e.b, recordAddress)
	e.b = binary.AppendVarint(e.b, a.unitNS)
	e.common(a.key, a.burstFullNS, a.runs[:a.n])
}

func (e *exporter) common(k Key, full int64, runs []core.Run) {
	e.b = appendKey(e.b, k)
	e.b = binary.AppendVarint(e.b, full)
	e.b = appendRuns(e.b, runs)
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

// Import loads a part of what another process's limiter has exported, and its secret. No decisions may be
// taken in the meantime. After an error, a part of the state is lost, and the limiter must not be used.
func (l *Limiter) Import(chunk []byte) error {
	// Read the machine's clock first, so that the present is never too early.
	clock := monotonicNS()
	now := l.clock()
	if len(chunk) < chunkHead || chunk[0] != chunkVersion {
		return errFormat
	}
	le := binary.LittleEndian
	l.secret = [2]uint64{le.Uint64(chunk[1:]), le.Uint64(chunk[9:])}
	then, thenClock := int64(le.Uint64(chunk[17:])), int64(le.Uint64(chunk[25:]))
	if chunk[33] != 0 {
		l.keys.wasFull.Store(true)
	}
	// shift converts times of the sender. It may be too great by the time between two readings of clocks, so
	// a use never becomes older.
	shift := now.MonoNS - max(0, clock-thenClock) - then
	r := reader{fields.Of(chunk[chunkHead:])}
	var rules []*Rule
	for !r.Bad() && len(r.Rest()) > 0 {
		switch r.Byte() {
		case recordRule:
			rule, err := l.readRule(&r)
			if err != nil {
				return err
			}
			rules = append(rules, rule)
		case recordBucket:
			n := r.Uvarint()
			if n >= uint64(len(rules)) {
				return errFormat
			}
			rule := rules[n]
			key, full := r.key(), r.Varint()+shift
			log, ok := r.log(core.MaxRuns, rule.stampShift(shift))
			if !ok {
				return errFormat
			}
			l.keys.importBucket(key.asText(), rule, now, full, log)
		case recordAddress:
			unit := r.Varint()
			if unit == 0 {
				unit = 1 // an address that was added and never charged
			}
			key, full := r.key(), r.Varint()+shift
			ticks := core.Stamp(0)
			if unit > 0 {
				ticks = core.Stamp(ceilDiv(shift, unit))
			}
			log, ok := r.log(addressRuns, ticks)
			if !ok {
				return errFormat
			}
			l.addresses.importAddress(key.asAddress(), unit, full, log)
		case recordHold:
			if err := l.importHold(&r, now, shift); err != nil {
				return err
			}
		default:
			return errFormat
		}
	}
	if r.Bad() {
		return errFormat
	}
	return nil
}

// stampShift is shiftNS in r's ticks, rounded up. Stamps of fixed windows are wall-clock times and need no
// shift.
func (r *Rule) stampShift(shiftNS int64) core.Stamp {
	if r.fixed {
		return 0
	}
	return core.Stamp(ceilDiv(shiftNS, r.unitNS))
}

// importBucket adds a bucket of another process, even if the table is full. If the key has a bucket already,
// the uses are added to it as of now.
func (t *table) importBucket(k Key, r *Rule, now Instant, full int64, runs []core.Run) {
	s := t.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.leases != nil {
		return // the predecessor was alone; the cluster's authority has its own counts
	}
	x := s.index.Load()
	log := core.LoadLog(runs)
	if e := x.find(k); e != nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		if own := e.rule.Load(); own != nil {
			tick := e.source.refresh(e, own, now, 0)
			e.account.Log.Add(tick+1, uint32(log.Used()), core.MaxRuns)
			e.burstFullNS.Store(max(e.burstFullNS.Load(), full))
			e.publishStatus(own, now)
			return
		}
	}
	e := t.newBucket()
	tick, _ := r.at(now)
	e.init(k, r, tick)
	if len(runs) <= len(e.inlineRuns) {
		log = core.LoadLog(append(e.inlineRuns[:0], runs...))
	}
	e.account.Log = log
	e.burstFullNS.Store(full)
	e.publishStatus(r, now)
	t.live.Add(1)
	s.insert(e)
}

// ensure returns the bucket of k, and adds it even if the table is full or closed.
func (t *table) ensure(k Key, r *Rule, now Instant) *bucket {
	s := t.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.index.Load().find(k)
	if e == nil {
		tick, _ := r.at(now)
		e = t.newBucket()
		e.init(k, r, tick)
		t.live.Add(1)
		s.insert(e)
	}
	return e
}

// importAddress adds an address of another process.
func (t *addresses) importAddress(k Key, unitNS, full int64, runs []core.Run) {
	s := t.set(k, true)
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.find(k)
	if a == nil {
		var evicted bool
		if a, evicted = s.place(k); !evicted {
			t.held.Add(1)
		}
	}
	a.burstFullNS, a.unitNS = full, unitNS
	a.n = uint8(copy(a.runs[:], runs))
}

// readRule reads what appendRule has written. Equal definitions give the same rule.
func (l *Limiter) readRule(from *reader) (*Rule, error) {
	definition := from.Bytes(int(from.Uvarint()))
	l.importedMu.Lock()
	defer l.importedMu.Unlock()
	if r := l.importedRules[string(definition)]; r != nil {
		return r, nil
	}
	r, err := parseDefinition(definition)
	if err != nil {
		return nil, err
	}
	if l.importedRules == nil {
		l.importedRules = make(map[string]*Rule)
	}
	l.importedRules[string(definition)] = r
	return r, nil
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
	b = append(b, flag(r.fixed))
	for _, n := range []int64{int64(r.window), r.limit.Tokens, r.intervalNS, r.burst} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	if r.endsNS != 0 {
		b = binary.AppendVarint(b, r.endsNS)
	}
	return b
}

func parseDefinition(b []byte) (*Rule, error) {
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
		return nil, fmt.Errorf("%w: a rule makes no sense", errFormat)
	}
	r.digest, r.toleranceNS = digest(r.id), r.intervalNS*r.burst
	r.finish()
	return r, nil
}

// reader reads the fields of chunks, questions and records on disk.
type reader struct{ fields.Reader }

func (r *reader) key() Key { return Key{r.Uint64(), r.Uint64()} }

func appendKey(b []byte, k Key) []byte {
	b = binary.LittleEndian.AppendUint64(b, k[0])
	return binary.LittleEndian.AppendUint64(b, k[1])
}

// log reads runs, and moves them by ticks.
func (r *reader) log(maxRuns int, ticks core.Stamp) (runs []core.Run, ok bool) {
	count := r.Uvarint()
	if r.Bad() || count > uint64(maxRuns) {
		return nil, false
	}
	runs = make([]core.Run, 0, count)
	at, sum := core.Stamp(0), uint64(0)
	for i := range count {
		gap, n := r.Uvarint(), r.Uvarint()
		if sum += n; r.Bad() || n == 0 || sum > 1<<32-1 || gap > 1<<32-1 || i > 0 && (gap == 0 || gap >= 1<<30) {
			return nil, false
		}
		at += core.Stamp(gap)
		runs = append(runs, core.Run{At: at + ticks, N: uint32(n)})
	}
	return runs, true
}

// ceilDiv is a/b rounded towards positive infinity, for b > 0.
func ceilDiv(a, b int64) int64 {
	q := a / b
	if a > 0 && a%b != 0 {
		q++
	}
	return q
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

func flag(b bool) byte {
	if b {
		return 1
	}
	return 0
}
