package prefilter

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// automaton finds which of many literals a text contains, in one pass, ignoring the case of ASCII letters (Aho and
// Corasick, CACM 18(6), 1975). All transitions are in a table, so that a byte costs one load.
//
// The table has only the beginning of a literal. The rest is compared where that is found, which spares most of the
// states.
//
// It is immutable. States that complete a literal have the highest numbers, so that the inner loop needs one
// comparison.
type automaton struct {
	class   [256]uint8 // of each byte; bytes that are in no literal have class 0
	classes int
	next    []uint16 // state*classes + class → state
	accept  uint16   // first state that completes a literal
	longest int      // length of the longest beginning, in bytes

	// The rests of the literals whose beginnings end in a state. They have no pointers for the garbage collector.
	first   []int32 // state-accept → its first output; one more ends the last state's
	outputs []output
	rests   string
}

// output is a literal whose text is in rests.
type output struct {
	from, to int32
	mean     uint16
}

// longText is the length in bytes from which faster methods for long texts pay off.
const longText = 1 << 10

// literal is a text to look for and the need that it fulfils.
type literal struct {
	text string // in lower case, not empty
	mean uint16
}

// The table has at least shortestBeginning bytes of a literal, and as many more as it takes until at most mostAlike
// literals begin with them.
const shortestBeginning, mostAlike = 6, 6

// beginnings sorts the literals, and returns how much of each the table has and how many states that takes.
func beginnings(literals []literal) (lengths []int, states int) {
	slices.SortFunc(literals, func(a, b literal) int { return strings.Compare(a.text, b.text) })
	lengths = make([]int, len(literals))
	var divide func(from, to, depth int) // these literals have depth bytes in common
	divide = func(from, to, depth int) {
		states++
		enough := depth >= shortestBeginning && to-from <= mostAlike
		for ; from < to && (enough || len(literals[from].text) == depth); from++ {
			lengths[from] = depth
		}
		for next := from; from < to; from = next {
			for next < to && literals[next].text[depth] == literals[from].text[depth] {
				next++
			}
			divide(from, next, depth+1)
		}
	}
	divide(0, len(literals), 0)
	return lengths, states
}

// newAutomaton builds the automaton of the literals.
func newAutomaton(literals []literal) (*automaton, error) {
	lengths, states := beginnings(literals)
	if states > math.MaxUint16 {
		return nil, fmt.Errorf("%d states, more than the %d that fit", states, math.MaxUint16)
	}
	a := &automaton{classes: 1}
	for i, l := range literals {
		a.longest = max(a.longest, lengths[i])
		for _, c := range []byte(l.text[:lengths[i]]) {
			if a.class[c] == 0 {
				if a.classes == 256 {
					return nil, fmt.Errorf("the literals use every byte")
				}
				a.class[c] = uint8(a.classes)
				a.classes++
			}
		}
	}
	for c := byte('a'); c <= 'z'; c++ {
		a.class[c-'a'+'A'] = a.class[c]
	}

	// The trie, then its failure links in order of depth.
	a.next = make([]uint16, states*a.classes)
	outputs := make([][]output, states)
	var rests []byte
	made := uint16(1)
	for i, l := range literals {
		s := uint16(0)
		for _, c := range []byte(l.text[:lengths[i]]) {
			to := &a.row(s)[a.class[c]]
			if *to == 0 {
				*to, made = made, made+1
			}
			s = *to
		}
		from := len(rests)
		rests = append(rests, l.text[lengths[i]:]...)
		outputs[s] = append(outputs[s], output{int32(from), int32(len(rests)), l.mean})
	}
	a.rests = string(rests)
	fail := make([]uint16, states)
	queue := append(make([]uint16, 0, states+a.classes), a.row(0)...)
	queue = slices.DeleteFunc(queue, func(s uint16) bool { return s == 0 })
	for i := 0; i < len(queue); i++ {
		s := queue[i]
		outputs[s] = append(outputs[s], outputs[fail[s]]...)
		row, other := a.row(s), a.row(fail[s])
		for c, t := range row {
			if t == 0 {
				row[c] = other[c]
			} else {
				fail[t], queue = other[c], append(queue, t)
			}
		}
	}
	a.acceptLast(outputs)
	return a, nil
}

// row returns the transitions of a state.
func (a *automaton) row(state uint16) []uint16 { return a.next[int(state)*a.classes:][:a.classes] }

// acceptLast swaps states until those with outputs have the highest numbers.
func (a *automaton) acceptLast(outputs [][]output) {
	number := make([]uint16, len(outputs))
	for s := range number {
		number[s] = uint16(s)
		if outputs[s] == nil {
			a.accept++
		}
	}
	for low, high := uint16(0), a.accept; low < a.accept; low++ {
		if outputs[low] == nil {
			continue
		}
		for outputs[high] != nil {
			high++
		}
		number[low], number[high], outputs[low], outputs[high] = high, low, nil, outputs[low]
		for c, t := range a.row(low) {
			a.row(low)[c], a.row(high)[c] = a.row(high)[c], t
		}
	}
	for i, t := range a.next {
		a.next[i] = number[t]
	}
	a.outputs, a.first = slices.Concat(outputs...), []int32{0}
	for i, list := range outputs[a.accept:] {
		a.first = append(a.first, a.first[i]+int32(len(list)))
	}
}

// scan appends the meanings of the literals in s to found, each once. seen has a bit for each meaning. Before the
// call all bits must be zero; after it, the bits of found are set.
func (a *automaton) scan(s string, seen bitSet, found []uint16) []uint16 {
	classes, next, accept := a.classes, a.next, a.accept
	var state uint16
	if len(s) >= max(longText, 4*a.longest) {
		// Each step waits for a load from memory, so four parts are scanned at once. They overlap by the length of
		// the longest beginning.
		quarter := (len(s) - a.longest) / 4
		n := quarter + a.longest
		s0, s1, s2, s3 := s[:n], s[quarter:][:n], s[2*quarter:][:n], s[3*quarter:][:n]
		var t0, t1, t2 uint16
		for i := range n {
			t0 = next[int(t0)*classes+int(a.class[s0[i]])]
			t1 = next[int(t1)*classes+int(a.class[s1[i]])]
			t2 = next[int(t2)*classes+int(a.class[s2[i]])]
			state = next[int(state)*classes+int(a.class[s3[i]])]
			if max(t0, t1, t2, state) >= accept {
				for part, t := range [...]uint16{t0, t1, t2, state} {
					if t >= accept {
						found = a.note(t, s[part*quarter+i+1:], seen, found)
					}
				}
			}
		}
		s = s[3*quarter+n:]
	}
	for i := range len(s) {
		if state = next[int(state)*classes+int(a.class[s[i]])]; state >= accept {
			found = a.note(state, s[i+1:], seen, found)
		}
	}
	return found
}

// note appends the meanings of an accepting state to found, if the text goes on as their literals do.
func (a *automaton) note(state uint16, rest string, seen bitSet, found []uint16) []uint16 {
	for _, o := range a.outputs[a.first[state-a.accept]:a.first[state-a.accept+1]] {
		if m := o.mean; !seen.has(m) && beginsWith(rest, a.rests[o.from:o.to]) {
			seen.add(m)
			found = append(found, m)
		}
	}
	return found
}

// beginsWith reports whether s begins with a text in lower case, ignoring the case of ASCII letters.
func beginsWith(s, lower string) bool {
	if len(s) < len(lower) {
		return false
	}
	for i := range len(lower) {
		if c := s[i]; c != lower[i] && (c < 'A' || c > 'Z' || c|0x20 != lower[i]) {
			return false
		}
	}
	return true
}
