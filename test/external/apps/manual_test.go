package apps

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

const manualPage = "docs/internals/measurements.md"

// wantInManual compares the application's row in the manual with its pinned version, its edits and its requests.
// Clients send some requests by the clock, so their number may differ by a third.
func (a *application) wantInManual(t *testing.T, requests int) {
	environment := read(t, testkit.Root(t), "test/environments", a.id()+".yml")
	version := regexp.MustCompile(a.id() + `[\w-]*=([\d.]+)`).FindStringSubmatch(environment)[1]
	head := fmt.Sprintf("| %s | %s | ", a.name, version)
	tail := fmt.Sprintf(" | %s | %s |", cell(a.editsOf(initFile)), cell(a.editsOf(productionFile)))

	row := regexp.MustCompile(regexp.QuoteMeta(head) + `(\d+)` + regexp.QuoteMeta(tail))
	stated := 0
	if match := row.FindStringSubmatch(read(t, testkit.Root(t), manualPage)); match != nil {
		stated = must.Get(strconv.Atoi(match[1]))
	}
	if max(requests-stated, stated-requests) > stated/3 {
		t.Errorf("%s should have this row:\n%s%d%s", manualPage, head, requests, tail)
	}
}

func cell(edits []edit) string {
	if len(edits) == 0 {
		return "nothing"
	}
	var lines []string
	for _, e := range edits {
		lines = append(lines, fmt.Sprintf("%s: `%s: %s`", e.reason, e.setting, e.value))
	}
	return strings.Join(lines, "<br>")
}
