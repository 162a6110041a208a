package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"sluice/internal/timetext"
	"sluice/node/admin/logapi"
	"sluice/tenant/auth"
)

// logConditions are flags of sluice logs, with the same names as the parameters of the admin API.
var logConditions = map[string]string{
	"since":       "since a time (RFC 3339), today, yesterday, or since so long ago, such as 1h or 7d",
	"until":       "before a time, in the same format",
	"tenant":      "of this tenant",
	"route":       "of the route with this name",
	"operation":   "of the access log for this endpoint, such as 'GET /items/{id}'",
	"status":      "with this status: 503, 5xx or '>=400'",
	"request-id":  "with this request id",
	"slower-than": "that took longer than this, such as 500ms",
	"grep":        "that contain this text or regular expression (RE2)",
	"kind":        "of the security log of this kind: " + strings.Join(logapi.EventKinds, ", "),
}

func newLogs() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "logs [access|security|payload]",
		Short: "Search and follow the logs; capture headers and bodies",
		Long: `logs prints the last lines that meet all conditions, oldest first, from all nodes of the
cluster, including compressed files. With -f it continues with new lines of all nodes until
Ctrl-C. With -o json every line is printed as it is in the log. With --file it reads a log on
this machine, even when no gateway runs.

The table of the security log leaves out operators' changes, unless --kind audit, --grep or
--request-id selects them.`,
		Example: `  sluice logs -f --status 5xx
  sluice logs --tenant acme --since 1h --slower-than 500ms
  sluice logs --tenant acme --since yesterday --until today --status 429
  sluice logs --operation 'GET /items/{id}' --status 5xx
  sluice logs security --kind waf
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
		resolveDays(q, time.Now())
		grepKeyByID(q)
		if *limit > 0 || !*follow {
			q.Set("limit", strconv.Itoa(*limit))
		}
		if !*node && *file == "" {
			q.Set("scope", "cluster")
		}
		if err := checkConditions(log, q); err != nil {
			return err
		}
		call := logCall{api: a, log: log, file: *file, follow: *follow}
		if call.hidesChanges(q) {
			return call.printFindings(cmd, q)
		}
		return call.print(cmd, q)
	}
	return cmd
}

// resolveDays replaces today and yesterday by times. They are days of the operator's zone, as the table's times are.
func resolveDays(q url.Values, now time.Time) {
	for _, name := range []string{"since", "until"} {
		if at, err := timetext.ParsePast(q.Get(name), now); err == nil {
			q.Set(name, at.Format(time.RFC3339Nano))
		}
	}
}

// grepKeyByID cuts a whole API key in --grep to its id. The logs have only that, and a secret must not be in a URL.
func grepKeyByID(q url.Values) {
	text := strings.TrimSpace(q.Get("grep"))
	prefix, _, _ := strings.Cut(text, "_live_")
	if id := auth.ParseKey(prefix, text); id != "" {
		q.Set("grep", id)
	}
}

// checkConditions rejects an --operation or a --kind that no line of the log can have.
func checkConditions(log string, q url.Values) error {
	switch {
	case q.Has("operation") && log != "access":
		return Usagef("--operation is only for the access log")
	case !q.Has("kind"):
		return nil
	case log != "security":
		return Usagef("--kind is only for sluice logs security")
	case !slices.Contains(logapi.EventKinds, q.Get("kind")):
		return Usagef("--kind must be one of %s", strings.Join(logapi.EventKinds, ", "))
	}
	return nil
}

// logCall is one run of sluice logs.
type logCall struct {
	api       api
	log, file string
	follow    bool
}

// hidesChanges reports whether operators' changes are left out, so that one large change cannot push the findings out
// of the table. Whoever searches for a kind, a text or a request gets all matches.
func (l logCall) hidesChanges(q url.Values) bool {
	searches := slices.ContainsFunc([]string{"kind", "grep", "request_id"}, q.Has)
	return l.log == "security" && l.api.out.format == "table" && !searches
}

// printFindings prints the security log without operators' changes, and says how many there are.
func (l logCall) printFindings(cmd *cobra.Command, q url.Values) error {
	if l.follow {
		fmt.Fprintln(cmd.ErrOrStderr(), "note: To follow operators' changes, add --kind audit.")
	}
	findings := maps.Clone(q)
	findings.Set("audit", "false")
	err := l.print(cmd, findings)
	if err != nil || l.follow {
		return err
	}
	if changes := l.countChanges(cmd, q); changes != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: This leaves out %s by operators; see --kind audit.\n", changes)
	}
	return nil
}

// maxCountedChanges bounds the lines that are fetched only to be counted.
const maxCountedChanges = 1000

// countChanges says in words how many of operators' changes meet the conditions. It returns "" for none.
func (l logCall) countChanges(cmd *cobra.Command, q url.Values) string {
	q = maps.Clone(q)
	q.Set("kind", "audit")
	q.Set("limit", strconv.Itoa(maxCountedChanges))
	page, err := l.search(cmd, q)
	switch {
	case err != nil:
		return "an unknown number of changes"
	case len(page.Items) == 0:
		return ""
	case page.Next != "":
		return "at least " + plural(len(page.Items), "change")
	}
	return plural(len(page.Items), "change")
}

func (l logCall) search(cmd *cobra.Command, q url.Values) (logapi.Page, error) {
	source, err := openLog(l.api.Target, l.log, l.file, q)
	if err != nil {
		return logapi.Page{}, err
	}
	return source.search(cmd.Context())
}

// print prints the lines that meet the conditions.
func (l logCall) print(cmd *cobra.Command, q url.Values) error {
	table := newLogTable(cmd.OutOrStdout(), l.log, l.api.out.format == "json", !l.follow)
	if l.follow {
		return l.printFollowing(cmd, q, table)
	}
	page, err := l.search(cmd, q)
	if err != nil {
		return err
	}
	if len(page.Missing) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "no answer from %s: their lines are missing\n", strings.Join(page.Missing, ", "))
	}
	if l.file == "" && showsNames(cmd) {
		table.names = l.api.tenantNames(cmd.Context(), tenantsIn(page.Items)...)
	}
	table.hideEmptyColumns(page.Items)
	for _, line := range slices.Backward(page.Items) {
		if !table.line(line) {
			break
		}
	}
	if err := table.end(); err != nil {
		return err
	}
	if page.Next != "" {
		l.api.noteEarlier(cmd, plural(len(page.Items), "line"))
	}
	if len(page.Items) == 0 && q.Has("operation") {
		fmt.Fprintln(cmd.ErrOrStderr(), noteOnOperations)
	}
	return nil
}

const noteOnOperations = "note: An operation looks like 'GET /items/{id}', and needs openapi on its service. " +
	"Requests that fail authentication have none; find them with --grep."

func (l logCall) printFollowing(cmd *cobra.Command, q url.Values, table *logTable) error {
	source, err := openLog(l.api.Target, l.log, l.file, q)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err = source.follow(ctx, table.line)
	if ctx.Err() != nil {
		return nil // the user has ended it
	}
	return cmp.Or(err, table.err)
}

func tenantsIn(lines []json.RawMessage) (ids []string) {
	for _, line := range lines {
		var fields struct{ Tenant string }
		if json.Unmarshal(line, &fields) == nil && fields.Tenant != "" {
			ids = append(ids, fields.Tenant)
		}
	}
	return ids
}
