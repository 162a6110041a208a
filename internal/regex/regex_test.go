package regex

import (
	"errors"
	"regexp/syntax"
	"strings"
	"testing"
)

func TestTheSizeIsNearThatOfTheProgram(t *testing.T) {
	for _, expression := range []string{`^/items/([0-9a-f-]{36})$`, `(a|bc|def){1,200}`, `[^/]{1,255}x*`, `(?i)(ab?){9,}`} {
		tree, err := syntax.Parse(expression, syntax.Perl)
		if err != nil {
			t.Fatal(err)
		}
		program, err := syntax.Compile(tree.Simplify())
		if err != nil {
			t.Fatal(err)
		}
		if size, _ := Size(expression); size < len(program.Inst)/2 || size > 3*len(program.Inst) {
			t.Errorf("%s: the size is %d, and its program has %d instructions", expression, size, len(program.Inst))
		}
	}
}

func TestLargeExpressionsAreRefusedAloneAndTogether(t *testing.T) {
	for _, expression := range []string{
		strings.Repeat("a{1000}", 200), `^\pL{990}$`, strings.Repeat(`\pL`, 2000), strings.Repeat("a", 70<<10),
	} {
		if _, err := Compile(expression); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%.20s…: the error is %v", expression, err)
		}
	}
	b := Budget{Limit: 5000}
	for i, fits := range []bool{true, true, false} {
		if _, err := b.Compile("a{1000}"); (err == nil) != fits {
			t.Errorf("expression %d: the error is %v", i, err)
		}
	}
}
