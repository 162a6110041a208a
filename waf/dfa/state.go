package dfa

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"sync"
	"sync/atomic"
)

// state is a set of positions in the program that a match may have reached. It is immutable but for its
// transitions, each of which is set once.
type state struct {
	positions []uint32 // of instructions that read a rune or test a condition, ascending
	before    uint8    // what precedes the state, if it has a condition
	final     bool     // the rest of the text does not change the answer,
	matches   bool     // which is this
	next      []atomic.Pointer[state]
}

// cache holds the states built so far.
type cache struct {
	start *state
	again bool // replaces an earlier cache

	mu      sync.Mutex // guards the fields below; held while a state is built
	states  map[string]*state
	bytes   int
	now     set // buffers of step
	then    set
	stack   []uint32
	key     []byte
	matched *state
	failed  *state
}

// set is a set of positions (Briggs and Torczon, An efficient representation for sparse sets, 1993).
type set struct {
	dense  []uint32
	sparse []uint32
}

func newSet(n int) set { return set{make([]uint32, 0, n), make([]uint32, n)} }

func (s *set) add(pc uint32) bool {
	if at := s.sparse[pc]; int(at) < len(s.dense) && s.dense[at] == pc {
		return false
	}
	s.sparse[pc] = uint32(len(s.dense))
	s.dense = append(s.dense, pc)
	return true
}

func (m *Machine) newCache(again bool) *cache {
	n := m.Size()
	c := &cache{
		again:  again,
		states: make(map[string]*state), now: newSet(n), then: newSet(n),
		matched: &state{final: true, matches: true}, failed: &state{final: true},
	}
	c.start = c.follow(m, &c.then, m.Start, 0, false)
	if c.start == nil {
		c.start = c.intern(m, &c.then, beginning)
	}
	return c
}

// follow adds the positions that can be reached from pc without reading a rune. With asked, it passes the
// conditions that given fulfils. Without it, conditions stay in the set until the next rune is known. It returns
// the state of a match if one is reached.
func (c *cache) follow(m *Machine, into *set, pc uint32, given syntax.EmptyOp, asked bool) *state {
	c.stack = append(c.stack[:0], pc)
	for len(c.stack) > 0 {
		pc = c.stack[len(c.stack)-1]
		c.stack = c.stack[:len(c.stack)-1]
		if !into.add(pc) {
			continue
		}
		switch m.op(pc) {
		case syntax.InstAlt, syntax.InstAltMatch:
			c.stack = append(c.stack, m.Out[pc], m.Arg[pc])
		case syntax.InstCapture, syntax.InstNop:
			c.stack = append(c.stack, m.Out[pc])
		case syntax.InstEmptyWidth:
			if asked && syntax.EmptyOp(m.Arg[pc])&^given == 0 {
				c.stack = append(c.stack, m.Out[pc])
			}
		case syntax.InstMatch:
			return c.matched
		}
	}
	return nil
}

// room returns how many bytes the states of a machine may take.
func (m *Machine) room() int { return baseBytes + bytesPerPosition*m.Size() }

// step builds the transition of a state for a class of runes, or for the end of the text. When the cache is full,
// it replaces and returns the cache.
func (m *Machine) step(c *cache, from *state, class int) (*state, *cache) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if next := from.next[class].Load(); next != nil {
		return next, c
	}
	if c.bytes > m.room() {
		if m.cache.Load() == c {
			m.cache.CompareAndSwap(c, m.newCache(true))
		}
		fresh := m.cache.Load() // a later cache; no goroutine that holds its lock waits for this one
		fresh.mu.Lock()
		defer fresh.mu.Unlock()
		return fresh.build(m, from, class), fresh
	}
	next := c.build(m, from, class)
	from.next[class].Store(next)
	return next, c
}

func (c *cache) build(m *Machine, from *state, class int) *state {
	end := class == len(m.Samples)
	r := rune(-1)
	if !end {
		r = m.Samples[class]
	}
	given := syntax.EmptyOpContext(contextRune[from.before], r)
	c.now.dense = c.now.dense[:0]
	for _, pc := range from.positions {
		if c.follow(m, &c.now, pc, given, true) != nil {
			return c.matched
		}
	}
	if end {
		return c.failed
	}
	c.then.dense = c.then.dense[:0]
	for _, pc := range c.now.dense {
		if !m.takes(pc, class) {
			continue
		}
		if c.follow(m, &c.then, m.Out[pc], 0, false) != nil {
			return c.matched
		}
	}
	if !m.Anchored && c.follow(m, &c.then, m.Start, 0, false) != nil {
		return c.matched
	}
	return c.intern(m, &c.then, contextOf(r))
}

// intern returns the state for a set of positions.
func (c *cache) intern(m *Machine, positions *set, before uint8) *state {
	kept := make([]uint32, 0, len(positions.dense))
	conditions := false
	for _, pc := range positions.dense {
		switch m.op(pc) {
		case syntax.InstEmptyWidth:
			conditions = true
			kept = append(kept, pc)
		case syntax.InstRune:
			kept = append(kept, pc)
		}
	}
	if len(kept) == 0 {
		return c.failed
	}
	if !conditions {
		before = otherRune // no condition needs it
	}
	slices.Sort(kept)
	c.key = append(c.key[:0], before)
	for _, pc := range kept {
		c.key = binary.LittleEndian.AppendUint32(c.key, pc)
	}
	if st := c.states[string(c.key)]; st != nil {
		return st
	}
	st := &state{positions: kept, before: before, next: make([]atomic.Pointer[state], len(m.Samples)+1)}
	c.states[string(c.key)] = st
	c.bytes += 8*len(st.next) + 8*len(kept) + 128
	return st
}
