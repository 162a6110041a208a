package cli

import (
	"strings"
	"testing"
)

func TestNamesAreAddedAsPlainTextWithoutMovingColumns(t *testing.T) {
	names := map[string]string{"a": "Acme", "b": "x\ty\nz\x1b[2J\u202e"}
	for table, want := range map[string]string{
		"KEY,TENANT,NAME;1,a,ci;2,c,ci;;a note": "KEY,TENANT,NAME,TENANT NAME;1,a,ci,Acme;2,c,ci,-;;a note",
		"TENANT,HITS;b,7":                       "TENANT,HITS,TENANT NAME;b,7,x y z\uFFFD[2J\uFFFD",
		"TENANT,NAME,TIER;a,-,pro;c,Own,pro":    "TENANT,NAME,TIER;a,Acme,pro;c,Own,pro",
		"ROUTE,HITS;a,7":                        "ROUTE,HITS;a,7",
	} {
		var rows [][]string
		for line := range strings.SplitSeq(table, ";") {
			rows = append(rows, strings.Split(line, ","))
		}
		addNames(rows, func([]string) map[string]string { return names })
		var lines []string
		for _, cells := range rows {
			lines = append(lines, strings.Join(cells, ","))
		}
		if got := strings.Join(lines, ";"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
