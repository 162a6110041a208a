package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"sluice/admin"
	"sluice/telemetry/segment"
)

// logsFlags are the flags of sluice logs. The conditions have the same names as the parameters of the admin
// API.
type logsFlags struct {
	file       string
	follow     bool
	node       bool
	limit      int
	conditions [8]string
}

var conditionNames = [...]struct{ name, short, usage string }{
	{"since", "", "since a time (RFC 3339), or since so long ago, such as 1h or 7d"},
	{"until", "", "before a time, in the same format"},
	{"tenant", "", "of this tenant"},
	{"route", "", "of the route with this name"},
	{"status", "", "with this status: 503, 5xx or '>=400'"},
	{"request-id", "", "with this request id"},
	{"slower-than", "", "that took longer than this, such as 500ms"},
	{"grep", "", "that contain this text or regular expression (RE2)"},
}

func newLogs() *cobra.Command {
	o := logsFlags{limit: 100}
	cmd := &cobra.Command{
		Use:   "logs [access|security|payload]",
		Short: "Search and follow the logs, including compressed ones",
		Long: `logs prints the last lines that meet all conditions, oldest first, from all nodes of the
cluster. With -f it continues with new lines of all nodes until Ctrl-C. With -o json every
line is printed as it is in the log. With --file it reads a log on this machine, even when
no gateway runs.`,
		Example: `  sluice logs -f --status 5xx
  sluice logs --tenant acme --since 1h --slower-than 500ms
  sluice logs security --since 1d --grep sql -o json | jq .rule
  sluice logs --file data/access.log --request-id 01JDCN3K5T8V7XQ2M4B6A9WZ0E`,
		ValidArgs: admin.LogNames,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || len(args) == 1 && !slices.Contains(admin.LogNames, args[0]) {
				return usageError{fmt.Errorf("%q is not a log; use access, security or payload", strings.Join(args, " "))}
			}
			return nil
		},
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	f := cmd.Flags()
	f.BoolVarP(&o.follow, "follow", "f", false, "continue with new lines")
	f.IntVarP(&o.limit, "limit", "n", o.limit, "number of existing lines, at most 10000")
	f.BoolVar(&o.node, "node", false, "only lines of the node that is called, not of the cluster")
	f.StringVar(&o.file, "file", "", "read this log file on this machine, without a gateway")
	for i, c := range conditionNames {
		f.StringVar(&o.conditions[i], c.name, "", "lines "+c.usage)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if out.format == "yaml" {
			return usageError{errors.New("logs are printed as a table or as json")}
		}
		log := cmp.Or(strings.Join(args, ""), "access")
		source, err := o.source(target, log)
		if err != nil {
			return err
		}
		return o.run(cmd.Context(), cmd.OutOrStdout(), source, log, out.format == "json")
	}
	return cmd
}

// query returns the conditions as parameters of the admin API.
func (f *logsFlags) query() url.Values {
	q := url.Values{}
	for i, c := range conditionNames {
		if v := f.conditions[i]; v != "" {
			q.Set(strings.ReplaceAll(c.name, "-", "_"), v)
		}
	}
	if f.limit > 0 || !f.follow {
		q.Set("limit", strconv.Itoa(f.limit))
	}
	if !f.node && f.file == "" {
		q.Set("scope", "cluster")
	}
	return q
}

// logSource returns lines from a gateway or a file.
type logSource interface {
	// search returns lines, newest first.
	search(context.Context, url.Values) ([]json.RawMessage, error)
	// follow calls emit with lines, oldest first, until ctx ends.
	follow(context.Context, url.Values, func([]byte) error) error
}

func (f *logsFlags) source(target *Target, log string) (logSource, error) {
	if f.file != "" {
		if _, err := os.Stat(f.file); err != nil {
			return nil, err
		}
		return fileLog(f.file), nil
	}
	client, err := target.Client()
	if err != nil {
		return nil, err
	}
	return gatewayLog{client, "/api/v1/logs/" + log}, nil
}

func (f *logsFlags) run(ctx context.Context, w io.Writer, source logSource, log string, raw bool) error {
	print := newLogTable(w, log, raw, !f.follow)
	if f.follow {
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer stop()
		err := source.follow(ctx, f.query(), print.line)
		if ctx.Err() != nil {
			return nil // the user has ended it
		}
		return err
	}
	lines, err := source.search(ctx, f.query())
	if err != nil {
		return err
	}
	print.hideEmptyColumns(lines)
	for _, line := range slices.Backward(lines) {
		if err := print.line(line); err != nil {
			return err
		}
	}
	return print.end()
}

// gatewayLog reads a log through a gateway's admin API.
type gatewayLog struct {
	*Client
	resource string
}

func (l gatewayLog) search(ctx context.Context, q url.Values) ([]json.RawMessage, error) {
	var page admin.LogPage
	_, err := l.Call(ctx, http.MethodGet, l.resource+"?"+q.Encode(), nil, &page)
	if len(page.Missing) > 0 {
		fmt.Fprintf(os.Stderr, "no answer from %s: their lines are missing\n", strings.Join(page.Missing, ", "))
	}
	return page.Items, err
}

func (l gatewayLog) follow(ctx context.Context, q url.Values, emit func([]byte) error) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, l.base+l.resource+"/follow?"+q.Encode(), nil)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+l.token.Reveal())
	resp, err := l.http.Do(r)
	if err != nil {
		return fmt.Errorf("the gateway does not answer on %s (%w)", l.base, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		e := &apiError{Status: resp.StatusCode, Title: resp.Status}
		_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(e) // otherwise the status is reported
		return e
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, 64<<10), 16<<20) // lines of the payload log are long
	for lines.Scan() {
		if len(lines.Bytes()) == 0 {
			continue // an empty line keeps the connection alive
		}
		if err := emit(lines.Bytes()); err != nil {
			return err
		}
	}
	return cmp.Or(lines.Err(), errors.New("the gateway has ended the stream"))
}

// fileLog reads a log file on this machine.
type fileLog string

func (f fileLog) query(v url.Values) (segment.Query, error) {
	q, faults := admin.ParseLogQuery(v, time.Now())
	for _, fault := range faults {
		return q, usageError{fmt.Errorf("--%s: %s", strings.ReplaceAll(fault.Parameter, "_", "-"), fault.Detail)}
	}
	return q, nil
}

func (f fileLog) search(ctx context.Context, v url.Values) (lines []json.RawMessage, err error) {
	q, err := f.query(v)
	if err != nil {
		return nil, err
	}
	_, err = segment.Search(ctx, string(f), q, admin.InLog, func(line []byte) bool {
		lines = append(lines, slices.Clone(line))
		return true
	})
	return lines, err
}

func (f fileLog) follow(ctx context.Context, v url.Values, emit func([]byte) error) (err error) {
	q, err := f.query(v)
	if err != nil {
		return err
	}
	if v.Get("limit") == "" {
		q.Limit = 0
	}
	var failed error
	err = segment.Follow(ctx, string(f), q, admin.InLog, func(line []byte) bool {
		failed = emit(line)
		return failed == nil
	})
	return cmp.Or(err, failed)
}

// logTable prints lines as a table, or unchanged.
type logTable struct {
	w         io.Writer
	columns   []logColumn
	raw       bool
	t         *tabwriter.Writer // nil: lines are printed one by one, in columns of fixed width
	hasHeader bool
}

type logColumn struct {
	title, field string
	width        int // 0: the column is shown only when a line has a value, or when it is the last column
}

var logColumns = map[string][]logColumn{
	"access": {
		{"TIME", "time", 19}, {"STATUS", "status", 6}, {"MS", "duration_ms", 9}, {"TENANT", "tenant", 16}, {"ROUTE", "route", 20},
		{"REQUEST", "request", 40}, {"FROM", "origin", 10}, {"REQUEST ID", "request_id", 26},
		{"NODE", "node", 0}, {"KEY", "key_id", 0}, {"COST", "cost", 0}, {"REFUSED BY", "refused_by", 0},
		{"UPSTREAM MS", "upstream_ms", 0}, {"ERROR", "error", 0},
	},
	"security": {
		{"TIME", "time", 19}, {"KIND", "kind", 16}, {"ACTION", "action", 10}, {"STATUS", "status", 6}, {"CLIENT", "client_ip", 16},
		{"TENANT", "tenant", 16}, {"ROUTE", "route", 20}, {"REASON", "reason", 40}, {"REQUEST ID", "request_id", 0},
	},
	"payload": {
		{"TIME", "time", 19}, {"STATUS", "status", 6}, {"TENANT", "tenant", 16}, {"REQUEST", "request", 40},
		{"REQUEST ID", "request_id", 26}, {"SENT", "request_body", 60}, {"ANSWERED", "response_body", 0},
	},
}

func newLogTable(w io.Writer, log string, raw, aligned bool) *logTable {
	p := &logTable{w: w, columns: logColumns[log], raw: raw}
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
	last := len(l.columns) - 1
	var chosen []logColumn
	for i, c := range l.columns {
		if c.width > 0 || i == last || has[c.field] {
			chosen = append(chosen, c)
		}
	}
	l.columns = chosen
}

func (l *logTable) line(line []byte) error {
	if l.raw {
		var one bytes.Buffer // the admin API indents its JSON
		if json.Compact(&one, line) != nil {
			return nil // the line is being written
		}
		one.WriteByte('\n')
		_, err := l.w.Write(one.Bytes())
		return err
	}
	var fields map[string]any
	if json.Unmarshal(line, &fields) != nil {
		return nil // the line is being written
	}
	if !l.hasHeader {
		l.hasHeader = true
		if err := l.row(func(c logColumn) string { return c.title }); err != nil {
			return err
		}
	}
	return l.row(func(c logColumn) string { return c.text(fields) })
}

func (l *logTable) row(text func(logColumn) string) error {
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
	_, err := io.WriteString(l.w, strings.TrimRight(b.String(), " ")+"\n")
	return err
}

func (l *logTable) end() error {
	if l.t == nil {
		return nil
	}
	return l.t.Flush()
}

// text returns the text of a column for a line.
func (c logColumn) text(fields map[string]any) string {
	word := func(name string) string {
		switch v := fields[name].(type) {
		case nil:
			return ""
		case string:
			return strings.Map(func(r rune) rune { // a tab would start a new column
				if r == '\t' || r == '\n' {
					return ' '
				}
				return r
			}, v)
		case float64:
			return strconv.FormatFloat(v, 'f', -1, 64)
		default:
			text, err := json.Marshal(v)
			if err != nil {
				return "?"
			}
			return string(text)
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
	case "request":
		return word("method") + " " + word("path")
	case "request_body", "response_body":
		if r := []rune(word(c.field)); len(r) > 200 {
			return string(r[:200]) + "…"
		}
	}
	return orDash(word(c.field))
}
