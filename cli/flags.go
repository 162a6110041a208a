package cli

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/store"
)

// limitFlags are the flags that describe a limit.
type limitFlags struct {
	requests  int64
	per       string
	timeZone  string
	window    string
	burst     string
	burstSize int64

	concurrent int64
}

// notGiven is the default of --requests. It differs from 0, which the API refuses.
const notGiven = -1 << 63

func (l *limitFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Int64Var(&l.requests, "requests", notGiven, "number of requests in a window")
	f.Lookup("requests").DefValue = "" // show no default in --help
	f.StringVar(&l.per, "per", "", "the window: 1m, 1h, 1d, or a calendar day, week or month (default 1h)")
	f.StringVar(&l.timeZone, "time-zone", "", "time zone of a calendar window, such as Europe/Berlin (default UTC)")
	f.StringVar(&l.window, "window", "", "sliding (default) or fixed")
	f.StringVar(&l.burst, "burst", "", "highest rate, such as 50/s")
	f.Int64Var(&l.burstSize, "burst-size", 0, "number of requests at once")
	f.Int64Var(&l.concurrent, "concurrent", 0, "most requests under way at once, at each node")
}

// body returns the limit for the API, or nil when no flag was given.
func (l *limitFlags) body() (map[string]any, error) {
	if *l == (limitFlags{requests: notGiven}) {
		return nil, nil
	}
	if l.requests == notGiven {
		return nil, usageError{fmt.Errorf("a limit needs --requests")}
	}
	if l.burst == "" && l.burstSize != 0 {
		return nil, usageError{fmt.Errorf("--burst-size needs --burst")}
	}
	body := map[string]any{"requests": l.requests}
	setIfGiven(body, "per", l.per)
	setIfGiven(body, "time_zone", l.timeZone)
	setIfGiven(body, "window", l.window)
	if l.burst != "" {
		burst := map[string]any{"rate": l.burst}
		if l.burstSize != 0 {
			burst["size"] = l.burstSize
		}
		body["burst"] = burst
	}
	if l.concurrent != 0 {
		body["concurrent"] = l.concurrent
	}
	return body, nil
}

// setIfGiven sets a member of body unless the value is empty.
func setIfGiven(body map[string]any, name, value string) {
	if value != "" {
		body[name] = value
	}
}

// limitText returns a limit's text for a table.
func limitText(l *store.Limit) string {
	if l == nil {
		return "-"
	}
	per := l.Per.String()
	if l.Per == 0 {
		per = "1h"
	}
	text := fmt.Sprintf("%d/%s", l.Requests, per)
	switch {
	case l.TimeZone != "":
		text += " " + l.TimeZone
	case l.Window == "fixed" && !l.Per.Calendar():
		text += " fixed"
	}
	if l.Burst != nil {
		text += ", burst " + l.Burst.Rate.String()
	}
	if l.Concurrent > 0 {
		text += fmt.Sprintf(", %d at once", l.Concurrent)
	}
	return text
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// relativeTime returns a time relative to now, such as 3m ago or in 2h. JSON and YAML have the exact time.
func relativeTime(t time.Time) string {
	left := time.Until(t)
	switch {
	case t.IsZero():
		return "-"
	case left > 0:
		return "in " + roundedDuration(left)
	}
	return roundedDuration(-left) + " ago"
}

// roundedDuration returns a duration in a single unit.
func roundedDuration(d time.Duration) string {
	switch {
	case d < 90*time.Second:
		return fmt.Sprintf("%.0fs", d.Seconds())
	case d < 90*time.Minute:
		return fmt.Sprintf("%.0fm", d.Minutes())
	case d < 36*time.Hour:
		return fmt.Sprintf("%.0fh", d.Hours())
	}
	return fmt.Sprintf("%.0fd", d.Hours()/24)
}

// relativeTimeBy returns when a change was made, and by whom.
func relativeTimeBy(t time.Time, by string) string {
	if by == "" {
		return relativeTime(t)
	}
	return relativeTime(t) + " by " + by
}

// exactlyOne requires exactly one argument, which the error calls what.
func exactlyOne(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 {
			return usageError{fmt.Errorf("%s takes one %s", cmd.CommandPath(), what)}
		}
		if args[0] == "" { // such as "$URL" without a value
			return usageError{fmt.Errorf("%s takes one %s; the given one is empty", cmd.CommandPath(), what)}
		}
		return nil
	}
}

// resource returns the API path of an object. Dots are escaped, because a tenant may be called "." or "..",
// which servers interpret as path segments.
func resource(collection, id string, verb ...string) string {
	return "/api/v1/" + collection + "/" + strings.ReplaceAll(url.PathEscape(id), ".", "%2E") + strings.Join(verb, "")
}

// apiCall calls the admin API for a command and prints the result.
type apiCall[T any] struct {
	target *Target
	out    *outputFlag
	table  func(io.Writer, []T)
}

// printField writes a name and its value, unless the value is empty.
func printField(w io.Writer, name, value string) {
	if value != "" {
		fmt.Fprintf(w, "%s\t%s\n", name, strings.ReplaceAll(value, "\n", "\n\t"))
	}
}

// send calls the API and prints the object in the response.
func (a apiCall[T]) send(cmd *cobra.Command, method, path string, body any, options ...callOption) error {
	client, err := a.target.Client()
	if err != nil {
		return err
	}
	var answer T
	if _, err := client.Call(cmd.Context(), method, path, body, &answer, options...); err != nil {
		return err
	}
	return a.out.print(cmd.OutOrStdout(), answer, func(w io.Writer) { a.table(w, []T{answer}) })
}

// listWhole prints the objects of a list without pages.
func (a apiCall[T]) listWhole(cmd *cobra.Command, path string) error {
	client, err := a.target.Client()
	if err != nil {
		return err
	}
	var answer struct{ Items []T }
	if _, err := client.Call(cmd.Context(), http.MethodGet, path, nil, &answer); err != nil {
		return err
	}
	return a.out.print(cmd.OutOrStdout(), answer.Items, func(w io.Writer) { a.table(w, answer.Items) })
}

// list prints the objects of all pages of a list.
func (a apiCall[T]) list(cmd *cobra.Command, path string, query url.Values) error {
	client, err := a.target.Client()
	if err != nil {
		return err
	}
	items, err := listAll[T](cmd.Context(), client, path, query)
	if err != nil {
		return err
	}
	if len(items) == 0 && a.out.format == "table" {
		fmt.Fprintln(cmd.ErrOrStderr(), "There is none.")
		return nil
	}
	return a.out.print(cmd.OutOrStdout(), items, func(w io.Writer) { a.table(w, items) })
}

// deleteCommand returns a command that deletes an object. use has the command's name and its argument. path
// returns the object's API path, and done the message after the deletion.
func deleteCommand(target *Target, use, short string, path, done func(id string) string) *cobra.Command {
	_, what, _ := strings.Cut(use, " ")
	var reason string
	cmd := &cobra.Command{Use: use, Short: short, Args: exactlyOne(what)}
	cmd.Flags().StringVar(&reason, "reason", "", "reason, for the audit log")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		client, err := target.Client()
		if err != nil {
			return err
		}
		at := path(args[0])
		if reasonQuery := filters("reason", reason); len(reasonQuery) > 0 {
			at += "?" + reasonQuery.Encode()
		}
		if _, err := client.Call(cmd.Context(), http.MethodDelete, at, nil, nil); err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), done(args[0]))
		return nil
	}
	return cmd
}

// itemIn returns a function that returns the API path of an id in a collection.
func itemIn(collection string) func(id string) string {
	return func(id string) string { return resource(collection, id) }
}

// saying returns a function that returns text, with %s replaced by the id.
func saying(text string) func(id string) string {
	return func(id string) string { return strings.ReplaceAll(text, "%s", id) }
}

// filters returns a query with the pairs whose value is not empty.
func filters(pairs ...string) url.Values {
	q := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.Set(pairs[i], pairs[i+1])
		}
	}
	return q
}

// revisionNow returns an option that makes a change fail when the object has changed in the meantime, or
// has been created if there is none now. It decodes the current object into into, unless that is nil.
func revisionNow(cmd *cobra.Command, client *Client, path string, into any) (callOption, error) {
	header, err := client.Call(cmd.Context(), http.MethodGet, path, nil, into)
	if e, ok := errors.AsType[*apiError](err); ok && e.Status == http.StatusNotFound || err == nil && header.Get("ETag") == "" {
		return func(r *http.Request) { r.Header.Set("If-None-Match", "*") }, nil
	}
	if err != nil {
		return nil, err
	}
	return ifMatch(header.Get("ETag")), nil
}

// put replaces an object, unless it has changed in the meantime.
func (a apiCall[T]) put(cmd *cobra.Command, path string, dry bool, body any) error {
	client, err := a.target.Client()
	if err != nil {
		return err
	}
	precondition, err := revisionNow(cmd, client, path, nil)
	if err != nil {
		return err
	}
	if dry {
		path += "?dry_run=true"
	}
	return a.send(cmd, http.MethodPut, path, body, precondition)
}

// addListGetDelete adds the commands list, get and delete for objects that are always replaced as a whole.
func (a apiCall[T]) addListGetDelete(cmd *cobra.Command, collection, thing string) {
	var q string
	list := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List all", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		return a.list(cmd, "/api/v1/"+collection, filters("q", q))
	}}
	list.Flags().StringVarP(&q, "query", "q", "", "part of the name or content")
	get := &cobra.Command{Use: "get NAME", Short: "Show one " + thing, Args: exactlyOne("NAME"), RunE: func(cmd *cobra.Command, args []string) error {
		return a.send(cmd, http.MethodGet, resource(collection, args[0]), nil)
	}}
	gone := deleteCommand(a.target, "delete NAME", "Delete it on every node", itemIn(collection), saying("%s is deleted"))
	gone.Aliases = []string{"rm"}
	cmd.AddCommand(list, get, gone)
}
