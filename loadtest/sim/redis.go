package sim

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// redis simulates the server. It does what limiter/script does; tests of limiter/redis compare those scripts
// with core.Table on a real server.
type redis struct {
	w           *Simulation
	up          bool
	identity    uint64
	termID      uint64
	early, open int64 // ms
	since, last int64
	quorate     int64
	expect      []core.Incarnation
	awaited     map[core.Incarnation]int64 // until when; a former term has expected them
	presented   map[core.Incarnation]uint64
	beats       map[core.Incarnation]int64
	numbers     map[core.Incarnation]uint64
	votes       map[uint32]int64
	buckets     map[lease.Key]*core.Table
	limits      map[lease.Key]lease.Limit
}

func (r *redis) forget() {
	r.w.servers++
	*r = redis{
		w: r.w, up: r.up, identity: 100 + r.w.servers,
		presented: map[core.Incarnation]uint64{}, beats: map[core.Incarnation]int64{},
		numbers: map[core.Incarnation]uint64{}, votes: map[uint32]int64{}, buckets: map[lease.Key]*core.Table{},
		limits: map[lease.Key]lease.Limit{}, awaited: map[core.Incarnation]int64{},
	}
}

// snapshot returns a copy of all that the server has.
func (r *redis) snapshot() *redis {
	c := *r
	c.presented, c.beats = maps.Clone(r.presented), maps.Clone(r.beats)
	c.numbers, c.votes = maps.Clone(r.numbers), maps.Clone(r.votes)
	c.awaited = maps.Clone(r.awaited)
	c.limits, c.buckets = maps.Clone(r.limits), map[lease.Key]*core.Table{}
	for k, table := range r.buckets {
		state := table.State()
		state.Log = slices.Clone(state.Log)
		for i := range state.Rows {
			state.Rows[i].Log = slices.Clone(state.Rows[i].Log)
		}
		c.buckets[k] = &core.Table{}
		if err := c.buckets[k].Restore(state); err != nil {
			panic("BUG: " + err.Error())
		}
	}
	return &c
}

// clock is the clock of the server.
func (r *redis) clock() lease.Instant {
	return lease.Instant{MonoNS: r.w.now + 777_777_777, UnixNS: r.w.now + 1_800_000_000_000_000_000}
}

func (r *redis) ms() int64 { return r.clock().MonoNS / 1e6 }

func (r *redis) execute(calls []lease.Call) []lease.Result {
	out := make([]lease.Result, len(calls))
	for i := range calls {
		switch c := &calls[i]; c.Kind {
		case lease.CallProbe:
			out[i].TermID = r.termID
			out[i].Identity = r.identity
		case lease.CallClaim:
			r.claim(c)
			out[i].TermID = r.termID
		case lease.CallBeat:
			out[i] = r.beat(c)
		case lease.CallTake:
			out[i] = r.take(c)
		}
	}
	return out
}

func (r *redis) claim(c *lease.Call) {
	if r.termID >= c.New {
		return
	}
	ms := r.ms()
	for _, e := range r.expect {
		if ms < r.open && !slices.Contains(c.Expect, e) && r.presented[e] != r.termID {
			r.awaited[e] = r.open
		}
	}
	r.termID, r.expect = c.New, slices.Clone(c.Expect)
	r.early, r.open = ms+c.HoldDown.Milliseconds(), ms+lease.FenceDown.Milliseconds()
	r.since, r.last = ms, ms
	r.quorate = 0
}

func (r *redis) beat(c *lease.Call) (out lease.Result) {
	if r.termID == 0 {
		return out
	}
	ms := r.ms()
	out.Before = r.numbers[c.Self]
	if out.Before >= c.Answered {
		r.numbers[c.Self] = c.Beat
	}
	r.beats[c.Self] = ms
	if ms-r.last > 5000 {
		r.since = ms
	}
	r.last = ms
	if c.Presented != 0 {
		r.presented[c.Self] = c.Presented
	}
	maps.DeleteFunc(r.awaited, func(e core.Incarnation, until int64) bool {
		return ms >= min(r.open, until) || r.presented[e] == r.termID
	})
	if ms < r.open && len(r.expect) > 0 {
		all := len(r.awaited) == 0
		for _, e := range r.expect {
			all = all && r.presented[e] == r.termID
		}
		if all {
			r.open, r.expect = max(r.early, ms), nil
		} else if c.Presenting && c.VotersOf == r.termID {
			r.open = max(r.open, ms+lease.FenceDown.Milliseconds())
		}
	}
	if c.Votes && c.VotersOf == r.termID {
		r.votes[uint32(c.Self>>32)] = ms
	}
	if c.VotersOf == r.termID && (c.Voters != nil || c.Alone) {
		r.quorate = ms + lease.QuorumFor.Milliseconds()
		if len(c.Voters) > 0 {
			var ages []int64
			for _, v := range c.Voters {
				ages = append(ages, -r.votes[v])
			}
			slices.Sort(ages)
			r.quorate = -ages[len(ages)/2] + lease.QuorumFor.Milliseconds()
		}
	}
	out.TermID = r.termID
	out.OpensMS = max(0, r.open-ms)
	out.Quorate = r.quorate > ms
	for id, at := range r.beats {
		if ms-at > time.Hour.Milliseconds() {
			delete(r.beats, id)
			delete(r.numbers, id)
			delete(r.presented, id)
			continue
		}
		out.Alive = append(out.Alive, lease.Heartbeat{Incarnation: id, AgeMS: ms - at})
	}
	slices.SortFunc(out.Alive, func(a, b lease.Heartbeat) int { return int(int64(a.Incarnation>>32) - int64(b.Incarnation>>32)) })
	return out
}

func (r *redis) take(c *lease.Call) (out lease.Result) {
	r.w.Takes++
	if r.termID != c.Take.TermID {
		out.Reply = core.Reply{To: c.Take.From, TermID: r.termID, Seq: c.Take.Seq, Verdict: core.OtherTerm}
		return out
	}
	now, ms := r.clock(), r.ms()
	g := r.buckets[c.Key]
	if g == nil {
		g = &core.Table{}
		r.buckets[c.Key] = g
	}
	limit := r.setLimit(c.Key, c.Limit)
	g.TermID, g.Lenient = r.termID, c.Lenient
	g.Closed = 0
	if wait := max(r.open-ms, 100); ms < r.open || ms >= r.quorate {
		g.Closed = core.Stamp(math.Ceil(float64(wait) * 1e6 / float64(limit.Tick())))
	}
	g.Dead = func(id core.Incarnation) bool { return r.dead(id, c) }
	take := c.Take
	take.Uses = slices.Clone(take.Uses)
	for i, u := range take.Uses {
		take.Uses[i].Age = core.Stamp(time.Duration(u.Age) * c.Limit.Tick() / limit.Tick())
	}
	reply, ok := g.Serve(limit.Stamp(now), limitOf(limit, now), take, core.MaxRuns)
	for _, ticks := range []*core.Stamp{&reply.Wait, &reply.Reset} {
		*ticks = core.Stamp(core.CeilDiv(int64(*ticks)*int64(limit.Tick()), int64(c.Limit.Tick())))
	}
	reply.Held, reply.WrittenOff = g.Totals()
	out.Reply, out.Old = reply, !ok
	return out
}

// setLimit gives a key's table the limit of a call, unless it has a newer one. It returns the limit that applies, in
// whose ticks the table is.
func (r *redis) setLimit(k lease.Key, limit lease.Limit) lease.Limit {
	was, known := r.limits[k]
	if limit.Version < was.Version {
		return was
	}
	if known && was.Tick() != limit.Tick() {
		now := r.clock()
		r.buckets[k].Rescale(was.Stamp(now), limit.Stamp(now), int64(was.Tick()), int64(limit.Tick()))
	}
	r.limits[k] = limit
	return limit
}

// dead reports whether the tokens that an incarnation holds of a call's key may be reclaimed or written off.
func (r *redis) dead(id core.Incarnation, c *lease.Call) bool {
	if r.ms()-max(r.beats[id], r.since) > lease.ReclaimAfter.Milliseconds() {
		return true
	}
	stored, _ := r.stored(c.Key)
	row := stored.Rows[slices.IndexFunc(stored.Rows, func(row lease.StoredRow) bool { return row.Incarnation == id })]
	heard := max(r.beats[id], r.ms()-row.Silent.Milliseconds())
	return c.Lenient && r.votes[uint32(id>>32)]-heard >= lease.QuorumFor.Milliseconds()
}

// stored returns the table of a key, or false.
func (r *redis) stored(k lease.Key) (t lease.StoredTable, found bool) {
	g, limit := r.buckets[k], r.limits[k]
	if g == nil {
		return t, false
	}
	now := limit.Stamp(r.clock())
	age := func(at core.Stamp) time.Duration { return time.Duration(max(0, int32(now-at))) * limit.Tick() }
	g.Expire(now, limitOf(limit, r.clock()))
	t = lease.StoredTable{Key: k, Limit: limit, Held: g.Held, Used: g.Log.Used()}
	state := g.State()
	for _, run := range state.Log {
		t.Log = append(t.Log, lease.StoredRun{Age: age(run.At), N: int64(run.N)})
	}
	for _, row := range state.Rows {
		t.Rows = append(t.Rows, lease.StoredRow{
			Incarnation: row.Incarnation, Row: row.Row, Seq: row.Seq, Silent: age(row.Seen), Reclaimed: row.Reclaimed,
		})
	}
	return t, true
}

// restore reads the node's copies from Redis when that is due.
func (n *node) restore() {
	r := n.server
	if r == nil || !r.up || n.noRedis || !n.node.RestoreDue(n.clock()) {
		return
	}
	defer n.node.Restored(n.clock())
	byNumber := func(a, b lease.Key) int { return cmp.Compare(a[1], b[1]) }
	for _, k := range slices.SortedFunc(maps.Keys(r.buckets), byNumber) {
		if t, found := r.stored(k); found && n.node.KeepsCopy(k) {
			n.node.Restore(n.clock(), t)
		}
	}
}

// limitOf returns a limit in ticks, as take.lua computes it.
func limitOf(l lease.Limit, now lease.Instant) core.Limit {
	tick := int64(l.Tick())
	c := core.Limit{Tokens: l.Tokens, Span: core.Stamp(int64(l.Window) / tick), Recent: core.Stamp(60e9 / tick)}
	if l.Fixed {
		beganNS := now.MonoNS - now.UnixNS%int64(l.Window)
		c.Span = l.Stamp(now) - core.Stamp(beganNS/tick)
		c.Ends = core.Stamp(core.CeilDiv(beganNS+int64(l.Window), tick)) - l.Stamp(now)
	}
	return c
}
