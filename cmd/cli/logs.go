package cli

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	adminapi "sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/telemetry/segment"
)

// logConditions are flags of sluice logs, with the same names as the parameters of the admin API.
var logConditions = map[string]string{
	"since":       "since a time (RFC 3339), or since so long ago, such as 1h or 7d",
	"until":       "before a time, in the same format",
	"tenant":      "of this tenant",
	"route":       "of the route with this name",
	"status":      "with this status: 503, 5xx or '>=400'",
	"request-id":  "with this request id",
	"slower-than": "that took longer than this, such as 500ms",
	"grep":        "that contain this text or regular expression (RE2)",
}

func newLogs() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "logs [access|security|payload]",
		Short: "Search and follow the logs; capture headers and bodies",
		Long: `logs prints the last lines that meet all conditions, oldest first, from all nodes of the
cluster, including compressed files. With -f it continues with new lines of all nodes until
Ctrl-C. With -o json every line is printed as it is in the log. With --file it reads a log on
this machine, even when no gateway runs.`,
		Example: `  sluice logs -f --status 5xx
  sluice logs --tenant acme --since 1h --slower-than 500ms
  sluice logs security --since 1d --grep sql -o json | jq .rule
  sluice logs --file data/access.log --request-id 01JDCN3K5T8V7XQ2M4B6A9WZ0E`,
		ValidArgs: logapi.Names,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || (len(args) == 1 && !slices.Contains(logapi.Names, args[0])) {
				return Usagef("%q is not a log; use access, security or payload", strings.Join(args, " "))
			}
			return nil
		},
	}
	a := newAPI(cmd)
	cmd.AddCommand(newCapture())
	f := cmd.Flags()
	follow := f.BoolP("follow", "f", false, "continue with new lines")
	limit := f.IntP("limit", "n", 100, "number of existing lines, at most 10000")
	node := f.Bool("node", false, "only lines of the node that is called, not of the cluster")
	file := f.String("file", "", "read this log file on this machine, without a gateway")
	for name, usage := range logConditions {
		f.String(name, "", "lines "+usage)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.out.format == "yaml" {
			return Usagef("logs are printed as a table or as json")
		}
		log := "access"
		if len(args) == 1 {
			log = args[0]
		}
		q := url.Values{}
		for name, value := range given(cmd, slices.Collect(maps.Keys(logConditions))...) {
			q.Set(name, value.(string))
		}
		if *limit > 0 || !*follow {
			q.Set("limit", strconv.Itoa(*limit))
		}
		if !*node && *file == "" {
			q.Set("scope", "cluster")
		}
		source, err := openLog(a.Target, log, *file, q)
		if err != nil {
			return err
		}
		table := newLogTable(cmd.OutOrStdout(), log, a.out.format == "json", !*follow)
		return printLog(cmd.Context(), source, table, *follow)
	}
	return cmd
}

// logSource returns the lines that a query selects, from a gateway or a file.
type logSource interface {
	// search returns lines, newest first.
	search(context.Context) ([]json.RawMessage, error)
	// follow calls emit with lines, oldest first, until it returns false or ctx ends.
	follow(context.Context, func([]byte) bool) error
}

// openLog returns the lines of a file, or without one those of the gateway.
func openLog(target *Target, log, file string, v url.Values) (logSource, error) {
	if file == "" {
		return gatewayLog{target, "/api/v1/logs/" + log, v.Encode()}, target.connect()
	}
	if _, err := os.Stat(file); err != nil {
		return nil, err
	}
	q, faults := logapi.ParseQuery(v, time.Now(), nil)
	if len(faults) > 0 {
		return nil, Usagef("--%s: %s", strings.ReplaceAll(faults[0].Parameter, "_", "-"), faults[0].Detail)
	}
	if !v.Has("limit") {
		q.Limit = 0
	}
	return fileLog{file, q}, nil
}

func printLog(ctx context.Context, source logSource, table *logTable, follow bool) error {
	if follow {
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer stop()
		err := source.follow(ctx, table.line)
		if ctx.Err() != nil {
			return nil // the user has ended it
		}
		return cmp.Or(err, table.err)
	}
	lines, err := source.search(ctx)
	if err != nil {
		return err
	}
	table.hideEmptyColumns(lines)
	for _, line := range slices.Backward(lines) {
		if !table.line(line) {
			break
		}
	}
	return table.end()
}

// gatewayLog reads a log through a gateway's admin API.
type gatewayLog struct {
	*Target
	resource, query string
}

func (l gatewayLog) search(ctx context.Context) ([]json.RawMessage, error) {
	var page logapi.Page
	err := l.get(ctx, l.resource+"?"+l.query, &page)
	if len(page.Missing) > 0 {
		fmt.Fprintf(os.Stderr, "no answer from %s: their lines are missing\n", strings.Join(page.Missing, ", "))
	}
	return page.Items, err
}

func (l gatewayLog) follow(ctx context.Context, emit func([]byte) bool) error {
	r, err := l.request(ctx, http.MethodGet, l.resource+"/follow?"+l.query, nil)
	if err != nil {
		return err
	}
	resp, err := l.http.Do(r)
	if err != nil {
		return l.unreachable(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20)) // otherwise the status is reported
		return l.failure(resp, text, nil)
	}
	l.operator.warn(resp.Header[adminapi.WarningHeader]...)
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, 64<<10), 16<<20) // lines of the payload log are long
	for lines.Scan() {
		if len(lines.Bytes()) > 0 && !emit(lines.Bytes()) { // an empty line keeps the connection alive
			return nil
		}
	}
	return cmp.Or(lines.Err(), errors.New("the gateway has ended the stream"))
}

// fileLog reads a log file on this machine.
type fileLog struct {
	path  string
	query segment.Query
}

func (f fileLog) search(ctx context.Context) (lines []json.RawMessage, err error) {
	_, err = segment.Search(ctx, f.path, f.query, logapi.InLog, func(line []byte) bool {
		lines = append(lines, slices.Clone(line))
		return true
	})
	return lines, err
}

func (f fileLog) follow(ctx context.Context, emit func([]byte) bool) error {
	return segment.Follow(ctx, f.path, f.query, logapi.InLog, emit)
}
