package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"sluice/internal/humanize"
	"sluice/internal/must"
)

// logTable prints lines as a table, or unchanged.
type logTable struct {
	w         io.Writer
	columns   []logColumn
	raw       bool
	t         *tabwriter.Writer // nil: lines are printed one by one, in columns of fixed width
	names     map[string]string // of tenants, by id
	hasHeader bool
	err       error // of a write
}

type logColumn struct {
	title, field string
	width        int // 0: the column is shown only when a line has a value, or when it is the last column
}

var logColumns = map[string][]logColumn{
	"access": {
		{"TIME", "time", 19},
		{"STATUS", "status", 6},
		{"MS", "duration_ms", 9},
		{"TENANT", "tenant", 16},
		{"ROUTE", "route", 20},
		{"REQUEST", "request", 40},
		{"ORIGIN", "origin", 10},
		{"REQUEST ID", "request_id", 26},
		{"NODE", "node", 0},
		{"KEY", "key_id", 0},
		{"COST", "cost", 0},
		{"REJECTED BY", "refused_by", 0},
		{"UPSTREAM MS", "upstream_ms", 0},
		{"ERROR", "error", 0},
	},
	"security": {
		{"TIME", "time", 19},
		{"KIND", "kind", 16},
		{"ACTION", "action", 10},
		{"STATUS", "status", 6},
		{"CLIENT", "client_ip", 16},
		{"TENANT", "tenant", 16},
		{"ROUTE", "route", 20},
		{"REASON", "reason", 40},
		{"REQUEST ID", "request_id", 0},
	},
	"payload": {
		{"TIME", "time", 19},
		{"STATUS", "status", 6},
		{"TENANT", "tenant", 16},
		{"REQUEST", "request", 40},
		{"REQUEST ID", "request_id", 26},
		{"SENT", "request_body", 60},
		{"RESPONSE", "response_body", 0},
	},
}

// terminalColumns has, for each log, the columns that a terminal shows after that of a field. A pipe does not get them,
// because scripts count columns.
var terminalColumns = map[string]map[string][]logColumn{
	"access": {
		"duration_ms": {{"CLIENT", "client_ip", 16}},
		"key_id":      {{"REJECTED KEY", "rejected_key_id", 0}},
		"refused_by":  {{"LIMIT SIZE", "limit_size", 0}},
	},
	"security": {
		"route": {{"PATH", "path", 30}, {"RULE", "rule", 14}, {"FIELD", "matched_field", 20}, {"TARGET", "ban_target", 0}},
	},
}

func columnsOf(log string, onTerminal bool) (columns []logColumn) {
	for _, c := range logColumns[log] {
		columns = append(columns, c)
		if onTerminal {
			columns = append(columns, terminalColumns[log][c.field]...)
		}
	}
	return columns
}

func newLogTable(w io.Writer, log string, raw, aligned bool) *logTable {
	p := &logTable{w: w, columns: columnsOf(log, isInteractive(w)), raw: raw}
	if !aligned {
		p.hideEmptyColumns(nil)
	}
	if !raw {
		p.w = printable{w}
		if aligned {
			p.t = tabwriter.NewWriter(p.w, 0, 4, 2, ' ', 0)
			p.w = p.t
		}
	}
	return p
}

// hideEmptyColumns hides optional columns without a value in any of the lines. With no lines, it hides all
// optional columns.
func (l *logTable) hideEmptyColumns(lines []json.RawMessage) {
	has := map[string]bool{}
	for _, line := range lines {
		var fields map[string]any
		if json.Unmarshal(line, &fields) != nil {
			continue
		}
		for _, c := range l.columns {
			has[c.field] = has[c.field] || c.text(fields) != "-"
		}
	}
	has[l.columns[len(l.columns)-1].field] = true
	hidden := func(c logColumn) bool { return c.width == 0 && !has[c.field] }
	l.columns = slices.DeleteFunc(slices.Clone(l.columns), hidden)
}

// line prints a line, unless it is no JSON because it is being written. It returns false when a write has failed.
func (l *logTable) line(line []byte) bool {
	var one bytes.Buffer // the admin API indents its JSON
	var fields map[string]any
	switch {
	case l.raw && json.Compact(&one, line) == nil:
		_, l.err = fmt.Fprintln(l.w, &one)
	case !l.raw && json.Unmarshal(line, &fields) == nil:
		if !l.hasHeader {
			l.hasHeader = true
			l.row(func(c logColumn) string { return c.title })
		}
		if id, ok := fields["tenant"].(string); ok {
			fields["tenant"] = nameWithID(l.names[id], id)
		}
		l.row(func(c logColumn) string { return c.text(fields) })
	}
	return l.err == nil
}

func (l *logTable) row(text func(logColumn) string) {
	var b strings.Builder
	for i, c := range l.columns {
		t := text(c)
		switch {
		case i == len(l.columns)-1:
			b.WriteString(t)
		case l.t != nil:
			b.WriteString(t + "\t")
		default:
			fmt.Fprintf(&b, "%-*s  ", c.width, t)
		}
	}
	_, l.err = io.WriteString(l.w, strings.TrimRight(b.String(), " ")+"\n")
}

func (l *logTable) end() error {
	if l.t == nil || l.err != nil {
		return l.err
	}
	return l.t.Flush()
}

// meaningOfTarget has, for each kind of line in the security log, the column that shows its field "target".
var meaningOfTarget = map[string]string{
	"waf": "matched_field", "waf_response": "matched_field", "validation": "matched_field",
	"ban": "ban_target", "ban_made": "ban_target", "ban_over": "ban_target", "detector": "ban_target",
}

// clientText makes a text that a client may have written harmless in a cell. [printable] is not enough: tabwriter
// turns a form feed into a new row before that sees it, and a bidirectional control reverses the rest of the row.
func clientText(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			return unicode.ReplacementChar
		}
		return r
	}, oneCell(text))
}

// maxCellBytes keeps one long path or field of an attack from widening every row.
const maxCellBytes = 60

// text returns the text of a column for a line.
func (c logColumn) text(fields map[string]any) string {
	word := func(name string) string {
		switch v := fields[name].(type) {
		case nil:
			return ""
		case string:
			return clientText(v)
		case float64:
			return strconv.FormatFloat(v, 'f', -1, 64)
		default:
			return clientText(string(must.JSON(v)))
		}
	}
	switch c.field {
	case "time":
		if t, err := time.Parse(time.RFC3339, word("time")); err == nil {
			return t.Local().Format(time.DateTime)
		}
		return word("time")
	case "refused_by":
		if r := word("limit_result"); r != "refuse" && r != "shadow" {
			return "-"
		}
		return orDash(word("limit"))
	case "reason":
		if word("kind") == "audit" {
			return strings.Trim(word("target")+" by "+word("by")+": "+word("reason"), ": ")
		}
	case "matched_field", "ban_target":
		if meaningOfTarget[word("kind")] == c.field {
			return orDash(humanize.Shorten(word("target"), maxCellBytes))
		}
	case "path":
		return orDash(humanize.Shorten(word("path"), maxCellBytes))
	case "request":
		return word("method") + " " + word("path")
	case "request_body", "response_body":
		if r := []rune(word(c.field)); len(r) > 200 {
			return string(r[:200]) + "…"
		}
	}
	return orDash(word(c.field))
}
