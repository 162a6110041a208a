package excuse

import (
	"testing"
	"testing/fstest"
)

// Three excuses allow 1, 2 and 4 requests above a limit.
func TestARunUsesTheExcusesThatItWouldFailWithout(t *testing.T) {
	for name, c := range map[string]struct {
		excesses      []int
		fails         bool
		used, stoodIn [3]int64
	}{
		"no excess":                   {excesses: []int{0}},
		"only the largest is enough":  {excesses: []int{4}, used: [3]int64{0, 0, 1}},
		"the sum of two is needed":    {excesses: []int{6}, used: [3]int64{0, 1, 1}},
		"each one would do":           {excesses: []int{1}, stoodIn: [3]int64{1, 0, 0}},
		"one needs either other one":  {excesses: []int{5}, used: [3]int64{0, 0, 1}, stoodIn: [3]int64{1, 0, 0}},
		"a run counts once, as a use": {excesses: []int{1, 1, 7, 7, 1}, used: [3]int64{1, 1, 1}},
		"all together are not enough": {excesses: []int{8}, fails: true},
	} {
		tally := NewTally("test", make([]Excuse, 3)...)
		run := tally.Begin()
		for _, excess := range c.excesses {
			passed := run.Check(func(granted Set) bool { return int(granted&7) >= excess })
			if passed == c.fails {
				t.Errorf("%s: passed is %v for an excess of %d", name, passed, excess)
			}
		}
		var used, stoodIn [3]int64
		for i := range used {
			used[i] = tally.used[i].Load()
			stoodIn[i] = tally.stoodIn[i].Load()
		}
		if used != c.used || stoodIn != c.stoodIn {
			t.Errorf("%s: used %v, stood in %v; want %v, %v", name, used, stoodIn, c.used, c.stoodIn)
		}
	}
}

func TestAQuoteMustBeOnItsPage(t *testing.T) {
	docs := fstest.MapFS{"guides/limits.md": {Data: []byte("- A crash forgets\n  about 1 %.\n")}}
	for _, e := range []Excuse{
		Guide("right", "A crash forgets about 1 %."),
		Guide("another number", "A crash forgets about 2 %."),
		Guide("a wrong second sentence", "A crash forgets about 1 %.", "So does a stop."),
		Guide("no sentence"),
		Rules("another page", "A crash forgets about 1 %."),
	} {
		err := CheckQuotes(docs, NewTally("test", e))
		if (err == nil) != (e.Name == "right") {
			t.Errorf("%s: %v", e.Name, err)
		}
	}
}
