package upstream

import "testing"

func TestWhichEndpointStandsOut(t *testing.T) {
	rules := outlierRules{share: 0.25, requests: 20}
	for name, c := range map[string]struct {
		own, other record
		inRow      int
		want       bool
	}{
		"all good":                               {own: record{100, 0}, other: record{100, 0}},
		"five in a row":                          {own: record{100, 5}, other: record{100, 0}, inRow: 5, want: true},
		"four in a row":                          {own: record{100, 4}, other: record{100, 0}, inRow: 4},
		"five in a row where all fail":           {own: record{100, 55}, other: record{100, 50}, inRow: 5},
		"nine in a row at a high rate, as many":  {own: record{2000, 1000}, other: record{2000, 1000}, inRow: 9},
		"a hundred in a row where all fail":      {own: record{2000, 1950}, other: record{2000, 1950}, inRow: 100},
		"half":                                   {own: record{100, 50}, other: record{100, 2}, inRow: 1, want: true},
		"half, beside one that had few requests": {own: record{100, 50}, other: record{10, 0}, inRow: 1, want: true},
		"half of few":                            {own: record{19, 10}, other: record{100, 2}, inRow: 1},
		"half where all fail by half":            {own: record{40, 24}, other: record{40, 17}, inRow: 1},
		"a tenth":                                {own: record{1000, 100}, other: record{1000, 0}, inRow: 1},
		"nothing is known of the others":         {own: record{20, 10}, inRow: 5},
	} {
		if got := rules.standsOut(c.own, c.other, c.inRow, 5); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
