package core

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"sluice/internal/testkit/long"
)

// The model explores so many states in each exhaustive search, and makes so many random walks.
const modelStates, modelWalks = 150_000, 1500

// model goes through every history, up to a depth, of an authority and a few incarnations. The network may
// lose, repeat and reorder messages, and incarnations crash and are reclaimed. In the long histories another
// authority takes over, and later the first one again. After each step the limit must hold, and the equation
// U + H + P = L.
type model struct {
	limit    Limit
	now      Stamp
	table    Table // of the authority
	other    Table // of the authority before or after it
	holders  []Holder
	crashed  []bool
	takes    []Take
	replies  []Reply
	admitted []int8 // by tick since the beginning
	recalls  int8
	bounds
}

// bounds keep the number of histories finite.
type bounds struct {
	messages int    // in flight at once
	ticks    int    // of the clock
	seqs     uint64 // messages of one incarnation
	recalled int8   // recalls altogether
	terms    uint64 // of authorities; id does not tell several apart
}

var (
	small = bounds{messages: 2, ticks: 3, seqs: 3, recalled: 2, terms: 1}
	large = bounds{messages: 4, ticks: 10, seqs: 20, recalled: 10, terms: 8}
)

func newModel(incarnations int, tokens int64, b bounds) *model {
	m := &model{limit: Limit{Tokens: tokens, Span: 1}, crashed: make([]bool, incarnations), admitted: make([]int8, b.ticks+1), bounds: b}
	for i := range incarnations {
		m.holders = append(m.holders, Holder{Self: firstNode + Incarnation(i)})
	}
	return m
}

func (m *model) clone() *model {
	c := *m
	for _, g := range []*Table{&c.table, &c.other} {
		g.Log.set(slices.Clone(g.Log.Runs()))
		rows := make([]*tableRow, len(g.rows))
		for i, row := range g.rows {
			r := *row
			r.log.set(slices.Clone(row.log.Runs()))
			rows[i] = &r
		}
		g.rows = rows
	}
	c.holders = slices.Clone(m.holders)
	for i := range c.holders {
		c.holders[i].log.set(slices.Clone(m.holders[i].log.Runs()))
	}
	c.crashed = slices.Clone(m.crashed)
	c.takes = slices.Clone(m.takes)
	c.replies = slices.Clone(m.replies)
	c.admitted = slices.Clone(m.admitted)
	return &c
}

// id is the state as text, so that equal states are explored once.
func (m *model) id() string {
	b := make([]byte, 0, 256)
	num := func(vs ...int64) {
		for _, v := range vs {
			b = binary.AppendVarint(b, v)
		}
	}
	log := func(l *Log) {
		num(int64(len(l.Runs())))
		for _, r := range l.Runs() {
			num(int64(r.At), int64(r.N))
		}
	}
	reply := func(r Reply) {
		num(int64(r.To), int64(r.Seq), int64(r.Verdict), r.Granted)
	}
	num(int64(m.now), m.table.Held, int64(m.recalls))
	log(&m.table.Log)
	for i := range m.holders {
		h := &m.holders[i]
		num(h.granted, h.spent, h.returned, int64(h.unreported), int64(h.seq), int64(h.unsent))
		log(&h.log)
		if row := m.table.find(h.Self); row != nil {
			num(row.Granted, row.Used, row.Returned, int64(row.seq), int64(row.seen))
			if row.reply != nil {
				reply(*row.reply)
			}
			b = append(b, flag(row.reclaimed), flag(row.writtenOff))
		}
		b = append(b, flag(h.reclaimed), flag(m.crashed[i]), '|')
	}
	// Messages have no order.
	var messages [][]byte
	tail := len(b)
	for _, t := range m.takes {
		b = b[:tail]
		num(1, int64(t.From), int64(t.Seq), t.Row.Granted, t.Row.Used, t.Row.Returned, t.Want)
		for _, u := range t.Uses {
			num(int64(u.Age), u.N)
		}
		messages = append(messages, slices.Clone(b[tail:]))
	}
	for _, r := range m.replies {
		b = b[:tail]
		num(2)
		reply(r)
		messages = append(messages, slices.Clone(b[tail:]))
	}
	b = b[:tail]
	slices.SortFunc(messages, slices.Compare[[]byte])
	for _, x := range messages {
		b = append(append(b, x...), '/')
	}
	for _, n := range m.admitted {
		b = append(b, byte(n))
	}
	return string(b)
}

func flag(v bool) byte {
	if v {
		return 1
	}
	return 0
}

// check returns what is wrong, or nothing.
func (m *model) check() string {
	var held int64
	for _, row := range m.table.rows {
		held += row.Held()
	}
	switch {
	case held != m.table.Held:
		return "the rows hold another sum than the account"
	case m.table.Log.Used()+m.table.Held+m.table.Pool(m.limit) != m.limit.Tokens:
		return "U + H + P is not L"
	case m.table.Pool(m.limit) < 0 && m.table.TermID == 0:
		return "the pool is negative"
	}
	for i := range m.holders {
		h := &m.holders[i]
		row := m.table.Row(h.Self)
		if h.Tokens() < 0 {
			return "tokens are negative"
		}
		// What a crashed incarnation held may have been counted as used.
		if unreported := h.spent - row.Used; !m.crashed[i] && h.Tokens()+unreported > row.Held() {
			return "an incarnation can spend what the authority does not hold for it"
		}
	}
	var tokens int64 // all incarnations may spend what they hold now
	for i := range m.holders {
		if !m.crashed[i] {
			tokens += m.holders[i].Tokens()
		}
	}
	// Uses at ticks a ≤ b may lie within one span if b − a ≤ span.
	for from := range m.admitted {
		var n int64
		if from <= int(m.now) && int(m.now) <= from+int(m.limit.Span) {
			n = tokens
		}
		for _, k := range m.admitted[from:min(len(m.admitted), from+int(m.limit.Span)+1)] {
			n += int64(k)
		}
		if n > m.limit.Tokens {
			return "more admissions than the limit in one window"
		}
	}
	return ""
}

// next returns every state that one step leads to, with the step's name.
func (m *model) next(yield func(string, *model)) {
	room := len(m.takes)+len(m.replies) < m.messages
	for i := range m.holders {
		if m.crashed[i] {
			if !m.rowGone(i) {
				c := m.clone()
				c.table.writeOff(c.now, c.holders[i].Self)
				yield("reclaim", c)
			}
			continue
		}
		c := m.clone()
		if c.holders[i].spend(c.now, 1, 4) {
			c.admitted[c.now]++
			yield("spend", c)
		}
		if room && m.holders[i].seq < m.seqs {
			for want := range int64(2) {
				c := m.clone()
				c.takes = append(c.takes, c.holders[i].Take(c.now, want*2))
				yield("take", c)
			}
		}
		if m.holders[i].Tokens() > 0 && m.recalls < m.recalled {
			c := m.clone()
			c.recalls++
			c.holders[i].recall(m.recalls == 0)
			yield("recall", c)
		}
		if i == 0 {
			c := m.clone()
			c.crashed[i] = true
			yield("crash", c)
		}
	}
	for k := range m.takes {
		for _, again := range []bool{false, true} {
			if again && !room {
				continue
			}
			c := m.clone()
			t := c.takes[k]
			if !again {
				c.takes = slices.Delete(c.takes, k, k+1)
			}
			if r, ok := c.table.Serve(c.now, c.limit, t, 4); ok {
				c.replies = append(c.replies, r)
			}
			yield("serve", c)
		}
		c := m.clone()
		c.takes = slices.Delete(c.takes, k, k+1)
		yield("lose take", c)
	}
	for k := range m.replies {
		for _, again := range []bool{false, true} {
			c := m.clone()
			r := c.replies[k]
			if !again {
				c.replies = slices.Delete(c.replies, k, k+1)
			}
			if i := r.To - firstNode; !c.crashed[i] {
				c.holders[i].Apply(r)
			}
			yield("reply", c)
		}
		c := m.clone()
		c.replies = slices.Delete(c.replies, k, k+1)
		yield("lose reply", c)
	}
	if m.table.TermID+1 < m.terms {
		c := m.clone()
		c.changeAuthority()
		yield("another authority", c)
	}
	if int(m.now) < m.ticks {
		c := m.clone()
		c.now++
		c.table.Expire(c.now, c.limit)
		for i := range c.holders {
			c.holders[i].Expire(c.now, c.limit)
		}
		yield("tick", c)
	}
}

// changeAuthority has the other authority take over, with all that it knew when it was the authority last.
// Before it grants, the incarnations report what they hold and have used, and the former authority what it
// knows of those that have crashed.
func (m *model) changeAuthority() {
	m.table, m.other = m.other, m.table
	m.table.TermID = m.other.TermID + 1
	crashed := func(r Incarnation) bool { return m.crashed[r-firstNode] }
	m.table.MergeRows(m.now, m.limit, m.other.Rows(m.now, m.limit, crashed), 4)
	for i := range m.holders {
		if h := &m.holders[i]; !m.crashed[i] {
			h.EnterTerm(m.table.TermID)
			m.table.Learn(m.now, m.limit, h.FullTake(m.now, 0), 4)
		}
	}
}

func (m *model) rowGone(i int) bool {
	row := m.table.find(m.holders[i].Self)
	return row == nil || row.reclaimed || row.writtenOff || row.Held() == 0
}

// writeOff does what a take does that needs the tokens of a dead incarnation.
func (g *Table) writeOff(now Stamp, dead Incarnation) {
	g.Dead = func(r Incarnation) bool { return r == dead }
	g.reclaimDead(now, 0)
	g.Dead = nil
}

func explore(t *testing.T, m *model, depth, maxStates int) {
	type node struct {
		*model
		parent *node
		step   string
	}
	frontier := []*node{{model: m}}
	seen := map[string]bool{m.id(): true}
	states := 1
	for d := range depth {
		var next []*node
		for _, n := range frontier {
			n.next(func(step string, c *model) {
				id := c.id()
				if seen[id] || t.Failed() {
					return
				}
				seen[id] = true
				states++
				k := &node{c, n, step}
				if bad := c.check(); bad != "" {
					var trace []string
					for x := k; x != nil; x = x.parent {
						trace = append(trace, x.step)
					}
					slices.Reverse(trace)
					t.Errorf("%s after %q", bad, trace)
				}
				next = append(next, k)
			})
			if len(seen) > maxStates {
				t.Logf("%d states, complete to depth %d", states, d)
				return
			}
		}
		frontier = next
	}
	t.Logf("%d states, complete to depth %d", states, depth)
}

func TestEveryShortHistoryKeepsTheLimit(t *testing.T) {
	long.Test(t)
	t.Run("3 incarnations, 4 tokens", func(t *testing.T) { explore(t, newModel(3, 4, small), 8, modelStates) })
	t.Run("2 incarnations, 2 tokens", func(t *testing.T) { explore(t, newModel(2, 2, small), 14, modelStates) })
}

// Random long histories reach states that the exhaustive search does not: tokens that are spent, expire and
// are spent again.
func TestRandomLongHistoriesKeepTheLimit(t *testing.T) {
	long.Test(t)
	for seed := range uint64(modelWalks) {
		rnd := rand.New(rand.NewPCG(seed, 6))
		m := newModel(1+rnd.IntN(3), 1+rnd.Int64N(4), large)
		var trace []string
		for range 100 {
			// Choose a kind of step first, then one of that kind. Otherwise most steps would be lost
			// messages.
			var names []string
			steps := map[string][]*model{}
			m.next(func(step string, c *model) {
				if len(steps[step]) == 0 {
					names = append(names, step)
				}
				steps[step] = append(steps[step], c)
			})
			if len(names) == 0 {
				break
			}
			name := names[rnd.IntN(len(names))]
			if (name == "crash" || name == "lose take" || name == "lose reply") && rnd.IntN(8) != 0 {
				continue
			}
			m = steps[name][rnd.IntN(len(steps[name]))]
			trace = append(trace, name)
			if bad := m.check(); bad != "" {
				t.Fatalf("seed %d: %s after %q", seed, bad, trace)
			}
		}
	}
}
