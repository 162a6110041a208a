package cli

import (
	"strings"
	"testing"

	"sluice/internal/must"
)

func TestAClientsTextStaysInItsCell(t *testing.T) {
	for log := range logColumns {
		for _, control := range "\n\r\t\v\f\x1b\u009b\u202e\u2067\u2028" {
			var out strings.Builder
			table := newLogTable(&out, log, false, true)
			table.columns = columnsOf(log, true)
			text := "a" + string(control) + "b"
			table.line(must.JSON(map[string]string{"kind": "waf", "path": text, "target": text}))
			must.Do(table.end())
			_, row, _ := strings.Cut(strings.TrimSpace(out.String()), "\n")
			inOneCell := strings.Contains(row, "a b") || strings.Contains(row, "a\uFFFDb")
			if !inOneCell || strings.ContainsAny(row, "\n"+string(control)) {
				t.Errorf("the %s log shows %q as %q, want harmless text in one cell", log, text, row)
			}
		}
	}
}

func TestALongPathDoesNotWidenTheSecurityLog(t *testing.T) {
	long := strings.Repeat("a", 900)
	for _, c := range columnsOf("security", true) {
		if text := c.text(map[string]any{"kind": "waf", "path": long, "target": long}); len(text) > maxCellBytes {
			t.Errorf("the column %s has %d bytes", c.title, len(text))
		}
	}
}
