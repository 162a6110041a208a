package cli

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/internal/must"
)

// api is what a command needs to call the admin API and print the response.
type api struct {
	*Target
	out *Output
}

// newAPI adds the flags for the gateway and for the output to cmd and its subcommands.
func newAPI(cmd *cobra.Command) api { return api{AddTarget(cmd), AddOutput(cmd)} }

// send calls the API for a command, and passes its --dry-run, --force, --create and --by-name on.
func (a api) send(cmd *cobra.Command, method, path string, body, result any, header ...string) error {
	path = withSwitch(path, "force", isSet(cmd, "force"))
	path = selecting(cmd, withSwitch(path, "dry_run", isSet(cmd, "dry-run")))
	if err := a.Call(cmd.Context(), method, path, body, result, header...); err != nil {
		return err
	}
	if a.notice != "" && a.out.format == "table" {
		fmt.Fprintln(cmd.ErrOrStderr(), noControls(a.notice))
	}
	return nil
}

// noteEarlier says that --limit may have cut a list to its newest entries. A script that has set the limit knows that.
func (a api) noteEarlier(cmd *cobra.Command, shown string) {
	if a.out.format == "table" || !cmd.Flags().Changed("limit") {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: There may be more than the last %s; raise --limit or set --until.\n", shown)
	}
}

// selecting returns the path of a call with the flags of cmd that say how it selects its tenant.
func selecting(cmd *cobra.Command, path string) string {
	path = withSwitch(path, "create", isSet(cmd, "create"))
	return withSwitch(path, "by_name", isSet(cmd, "by-name"))
}

// withSwitch returns a path with a boolean parameter, if that is on: dry_run for a call that only checks, by_name if
// its tenant is a name, create if its tenant is an id that may be new.
func withSwitch(path, name string, on bool) string {
	if on {
		return withQuery(path, name, "true")
	}
	return path
}

// withQuery returns a path with further parameters: pairs of a name and a value. It leaves out those with an empty
// value.
func withQuery(path string, pairs ...string) string {
	path, query, _ := strings.Cut(path, "?")
	q := must.Get(url.ParseQuery(query))
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			q.Add(pair[0], pair[1])
		}
	}
	return strings.TrimSuffix(path+"?"+q.Encode(), "?")
}

// resource returns the API path of an object. Dots are escaped, because a tenant may be called "." or "..",
// which servers interpret as path segments.
func resource(collection, id string, verb ...string) string {
	id = strings.ReplaceAll(url.PathEscape(id), ".", "%2E")
	return "/api/v1/" + collection + "/" + id + strings.Join(verb, "")
}

// newCommand returns a command with the one argument that use names, or with none.
func newCommand(use, short string) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: NoArgs}
	if _, what, has := strings.Cut(use, " "); has {
		cmd.Args = exactlyOne(what)
	}
	return cmd
}

// view calls the API and prints objects of one type.
type view[T any] struct {
	api
	table func(io.Writer, []T)
}

// oneOf returns a view for calls that return one object.
func oneOf[T any](a api, print func(io.Writer, *T)) view[T] {
	return view[T]{a, func(w io.Writer, list []T) { print(w, &list[0]) }}
}

// show calls the API and prints the object in the response.
func (v view[T]) show(cmd *cobra.Command, method, path string, body any, header ...string) error {
	var result T
	if err := v.send(cmd, method, path, body, &result, header...); err != nil {
		return err
	}
	return v.print(cmd, result)
}

func (v view[T]) print(cmd *cobra.Command, one T) error {
	return v.out.print(cmd.OutOrStdout(), one, v.withNames(cmd, func(w io.Writer) { v.table(w, []T{one}) }))
}

func (v view[T]) printAll(cmd *cobra.Command, list []T) error {
	return v.out.print(cmd.OutOrStdout(), list, v.withNames(cmd, func(w io.Writer) { v.table(w, list) }))
}

// list prints the objects of all pages of a list.
func (v view[T]) list(cmd *cobra.Command, path string) error {
	items, err := listAll[T](cmd.Context(), v.Target, path)
	if err != nil {
		return err
	}
	if len(items) == 0 && v.out.format == "table" {
		fmt.Fprintln(cmd.ErrOrStderr(), "The list is empty.")
		return nil
	}
	return v.printAll(cmd, items)
}

// listing makes cmd list a collection, with the named flags as filters.
func (v view[T]) listing(cmd *cobra.Command, collection string, filters ...string) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return v.list(cmd, withFlags("/api/v1/"+collection, cmd, filters...))
	}
	return cmd
}

// listingWhole makes cmd list a collection that has no pages.
func (v view[T]) listingWhole(cmd *cobra.Command, collection string) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var result struct{ Items []T }
		if err := v.get(cmd.Context(), "/api/v1/"+collection, &result); err != nil {
			return err
		}
		return v.printAll(cmd, result.Items)
	}
	return cmd
}

// pathOf returns the API path for the arguments of a command.
type pathOf func(args []string) string

// itemIn is the path of the object that the argument names, or of one of its actions.
func itemIn(collection string, verb ...string) pathOf {
	return func(args []string) string { return resource(collection, args[0], verb...) }
}

// getting makes cmd show an object, with the named flags as parameters.
func (v view[T]) getting(cmd *cobra.Command, path pathOf, flags ...string) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return v.show(cmd, http.MethodGet, withFlags(path(args), cmd, flags...), nil)
	}
	return cmd
}

// posting makes cmd call an action, with the named flags as its body.
func (v view[T]) posting(cmd *cobra.Command, path pathOf, flags ...string) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return v.show(cmd, http.MethodPost, path(args), given(cmd, flags...))
	}
	return cmd
}

// deleting makes cmd delete an object, and then print what done returns for its last argument.
func (a api) deleting(cmd *cobra.Command, path pathOf, done func(id string) string) *cobra.Command {
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := a.send(cmd, http.MethodDelete, path(args), nil, nil); err != nil {
			return err
		}
		id := args[len(args)-1]
		fmt.Fprintln(a.out.Text(cmd), done(id))
		return a.out.Result(cmd, members{"deleted": id})
	}
	return cmd
}

// saying returns a function that returns text, with %s replaced by the id.
func saying(text string) func(id string) string {
	return func(id string) string { return strings.ReplaceAll(text, "%s", id) }
}

// unlessChanged returns the header by which a change fails when the object no longer has this revision. 0 means that
// there was no object.
func unlessChanged(revision int64) []string {
	if revision == 0 {
		return []string{"If-None-Match", "*"}
	}
	return []string{"If-Match", fmt.Sprintf(`"%d"`, revision)}
}

// put replaces an object, unless it changes in the meantime.
func (v view[T]) put(cmd *cobra.Command, path string, body members) error {
	var now struct{ Revision int64 }
	if err := v.get(cmd.Context(), path, &now); err != nil && statusOf(err) != http.StatusNotFound {
		return err
	}
	return v.show(cmd, http.MethodPut, path, body, unlessChanged(now.Revision)...)
}

// update reads an object, which is empty if there is none, lets change set its members, and replaces it, unless it
// changes in the meantime.
func (v view[T]) update(cmd *cobra.Command, path string, change func(members)) error {
	body := members{}
	if err := v.get(cmd.Context(), path, &body); err != nil && statusOf(err) != http.StatusNotFound {
		return err
	}
	revision, _ := body["revision"].(float64)
	policyKind{id: "name"}.strip(body)
	change(body)
	maps.DeleteFunc(body, func(_ string, value any) bool { return value == nil })
	return v.show(cmd, http.MethodPut, path, body, unlessChanged(int64(revision))...)
}

// addListGetDelete adds the commands list, get and delete for objects that are always replaced as a whole.
func (v view[T]) addListGetDelete(cmd *cobra.Command, collection, thing string) {
	list := v.listing(newCommand("list", "List the "+thing+"s"), collection, "query")
	list.Flags().StringP("query", "q", "", "part of the name or content")
	get := v.getting(newCommand("get NAME", "Show one "+thing), itemIn(collection))
	remove := newCommand("delete NAME", "Delete one "+thing+" on every node")
	cmd.AddCommand(list, get, v.deleting(remove, itemIn(collection), saying("%s is deleted")))
}
