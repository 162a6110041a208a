package dfa

import (
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Table is a compiled expression. Compiling takes much longer than reading a table, so its fields are exported for
// an encoder. They mean nothing outside of this package, and nothing changes them.
type Table struct {
	Pattern  string
	Anchored bool // matches begin only at the beginning of the text

	// The program, as in package syntax. All instructions that read a rune are InstRune, with Arg as index in Sets.
	Start    uint32
	Op       []byte
	Out, Arg []uint32
	Sets     []classSet

	// Runes are in ranges, and ranges that no instruction distinguishes are in one class.
	Bounds  []rune // first runes of the ranges, ascending
	Classes []byte // class of each range
	Samples []rune // one rune of each class; the last class is that of [Machine.MatchAnyDigits]
}

// classSet is a set of classes.
type classSet [4]uint64

// maxClasses is how many classes of runes a machine may have. Any digit and the end of the text are two more.
const maxClasses = 255

// NewTable compiles an expression in the syntax of package regexp. It returns an error for an invalid expression, and
// for one that distinguishes too many classes of runes.
func NewTable(pattern string) (*Table, error) {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	prog, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, err
	}
	t := &Table{Pattern: pattern, Anchored: prog.StartCond()&syntax.EmptyBeginText != 0, Start: uint32(prog.Start)}
	var readers []*syntax.Inst // the different instructions that read a rune
	index := make(map[string]uint32)
	for i := range prog.Inst {
		inst := &prog.Inst[i]
		op, arg := inst.Op, inst.Arg
		if op >= syntax.InstRune {
			key := fmt.Sprint(op, arg, inst.Rune)
			if _, known := index[key]; !known {
				index[key] = uint32(len(readers))
				readers = append(readers, inst)
			}
			op, arg = syntax.InstRune, index[key]
		}
		t.Op = append(t.Op, byte(op))
		t.Out = append(t.Out, inst.Out)
		t.Arg = append(t.Arg, arg)
	}
	t.Bounds = boundsOf(readers)
	return t, t.classify(readers)
}

// boundsOf divides the runes into ranges that neither the instructions nor a condition can distinguish further.
func boundsOf(readers []*syntax.Inst) []rune {
	bounds := []rune{0}
	add := func(lo, hi rune) {
		bounds = append(bounds, lo)
		if hi < unicode.MaxRune {
			bounds = append(bounds, hi+1)
		}
	}
	add('\n', '\n')
	add('0', '9')
	add('A', 'Z')
	add('_', '_')
	add('a', 'z')
	add(utf8.RuneSelf, unicode.MaxRune)
	for _, inst := range readers {
		if len(inst.Rune) != 1 {
			for pair := range slices.Chunk(inst.Rune, 2) {
				add(pair[0], pair[1])
			}
			continue
		}
		r := inst.Rune[0]
		add(r, r)
		if syntax.Flags(inst.Arg)&syntax.FoldCase != 0 {
			for f := unicode.SimpleFold(r); f != r; f = unicode.SimpleFold(f) {
				add(f, f)
			}
		}
	}
	slices.Sort(bounds)
	return slices.Compact(bounds)
}

// classify puts the ranges into classes, and records which of them each instruction reads.
func (t *Table) classify(readers []*syntax.Inst) error {
	t.Sets = make([]classSet, len(readers))
	classes := make(map[string]byte)
	seen := make([]byte, len(readers)+1)
	for _, r := range t.Bounds {
		clear(seen)
		seen[len(readers)] = contextOf(r)
		for i, inst := range readers {
			if reads(inst, r) {
				seen[i] = 1
			}
		}
		class, known := classes[string(seen)]
		if !known {
			if len(classes) == maxClasses {
				return fmt.Errorf("the expression distinguishes more than %d classes of characters", maxClasses)
			}
			class = byte(len(classes))
			classes[string(seen)], t.Samples = class, append(t.Samples, r)
			for i := range readers {
				t.Sets[i][class>>6] |= uint64(seen[i]) << (class & 63)
			}
		}
		t.Classes = append(t.Classes, class)
	}
	anyDigit := len(t.Samples)
	t.Samples = append(t.Samples, '0')
	for i, inst := range readers {
		if strings.ContainsFunc("0123456789", func(digit rune) bool { return reads(inst, digit) }) {
			t.Sets[i][anyDigit>>6] |= 1 << (anyDigit & 63)
		}
	}
	return nil
}

func reads(inst *syntax.Inst, r rune) bool {
	switch inst.Op {
	case syntax.InstRuneAny:
		return true
	case syntax.InstRuneAnyNotNL:
		return r != '\n'
	}
	return inst.MatchRune(r)
}

// Size returns how many instructions the expression has, with repetitions expanded.
func (t *Table) Size() int { return len(t.Op) }

func (t *Table) op(pc uint32) syntax.InstOp { return syntax.InstOp(t.Op[pc]) }

// takes reports whether an instruction reads the runes of a class.
func (t *Table) takes(pc uint32, class int) bool {
	return t.op(pc) == syntax.InstRune && t.Sets[t.Arg[pc]][class>>6]>>(class&63)&1 != 0
}
