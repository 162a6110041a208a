// Package regex compiles regular expressions that come from outside the program. The memory of one is not bounded by
// its text: the eleven bytes of (\pL{1000}) take megabytes. So its size is computed from its syntax first.
package regex

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
)

// Limits of one expression.
const (
	// MaxSize is in states, each of which takes about 40 bytes.
	MaxSize = 100_000

	maxBytes   = 64 << 10
	maxClasses = 1000 // of Unicode, each of which takes kilobytes while it is parsed
)

// MaxTotal is the size of all expressions of a configuration or a document.
const MaxTotal = 2_000_000

// ErrTooLarge is in the errors for expressions that are valid, but above a limit.
var ErrTooLarge = errors.New("the regular expression is too large")

// Size returns the number of states of an expression, at most MaxSize.
func Size(expression string) (int, error) {
	if len(expression) > maxBytes {
		return 0, fmt.Errorf("%w: it is longer than %d KiB", ErrTooLarge, maxBytes>>10)
	}
	if strings.Count(expression, `\p`)+strings.Count(expression, `\P`) > maxClasses {
		return 0, fmt.Errorf("%w: it has more than %d classes of Unicode", ErrTooLarge, maxClasses)
	}
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return 0, err
	}
	size := states(tree)
	if size > MaxSize {
		return 0, fmt.Errorf("%w: it has more than %d states with its repetitions written out", ErrTooLarge, MaxSize)
	}
	return size, nil
}

// runesPerState is how many ends of a class's ranges take the memory of one state.
const runesPerState = 10

func states(e *syntax.Regexp) int {
	n := 1
	for _, sub := range e.Sub {
		n += states(sub)
	}
	switch e.Op {
	case syntax.OpLiteral:
		n = len(e.Rune)
	case syntax.OpCharClass:
		n += len(e.Rune) / runesPerState
	case syntax.OpRepeat:
		n *= max(e.Min, e.Max, 1)
	}
	return min(n, MaxSize+1)
}

// Budget bounds the size of several expressions together. The zero value has MaxTotal.
type Budget struct {
	Limit int // 0: MaxTotal
	spent int
}

// Take counts an expression that is about to be compiled, and returns its size. One that does not fit is not counted.
func (b *Budget) Take(expression string) (size int, err error) {
	size, err = Size(expression)
	if err != nil {
		return 0, err
	}
	if limit := cmp.Or(b.Limit, MaxTotal); b.spent+size > limit {
		return 0, fmt.Errorf("%w: together with the others it has more than %d states", ErrTooLarge, limit)
	}
	b.spent += size
	return size, nil
}

// Compile is [regexp.Compile] within the budget.
func (b *Budget) Compile(expression string) (*regexp.Regexp, error) {
	if _, err := b.Take(expression); err != nil {
		return nil, err
	}
	return regexp.Compile(expression)
}

// Compile is [regexp.Compile] for an expression that stands alone.
func Compile(expression string) (*regexp.Regexp, error) { return new(Budget).Compile(expression) }
