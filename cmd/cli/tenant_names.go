package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"sluice/node/admin/tenantapi"
)

const (
	idsPerCall   = 64 // so many of the longest ids, escaped, fit into the header of a call
	maxNameWidth = 60
)

// tenantNames returns the names of those tenants that have one, by id. A command works without them, so a failure is
// no error.
func (t *Target) tenantNames(ctx context.Context, ids ...string) map[string]string {
	names := map[string]string{}
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	for some := range slices.Chunk(ids, idsPerCall) {
		var found tenantapi.Names
		if t.get(ctx, withQuery("/api/v1/tenants:names", "ids", strings.Join(some, " ")), &found) != nil {
			break
		}
		maps.Copy(names, found.Names)
	}
	return names
}

// plainName returns a tenant's name for a terminal. Customers choose their names, so a name must not be able to begin a
// line or a column, or to reverse the text beside it.
func plainName(name string) string {
	name = strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			return unicode.ReplacementChar
		}
		return r
	}, singleLine(name))
	return cut(name, maxNameWidth)
}

// nameWithID returns a tenant as sentences write it. The id is first, since a name may look like another id.
func nameWithID(name, id string) string {
	if name == "" || name == id {
		return id
	}
	return id + " (" + plainName(name) + ")"
}

// showsNames reports whether a command adds names to its tables. In a pipe it does not, because a script may read the
// last column.
func showsNames(cmd *cobra.Command) bool { return isInteractive(cmd.OutOrStdout()) }

// withNames adds the names to a table that has a column TENANT, if any of its tenants has a name. They become the last
// column, so that the others keep their places. Sentences below the table stay as they are.
func (t *Target) withNames(cmd *cobra.Command, table func(io.Writer)) func(io.Writer) {
	if !showsNames(cmd) {
		return table
	}
	return func(w io.Writer) {
		var text strings.Builder
		table(&text)
		var rows [][]string
		for line := range strings.Lines(text.String()) {
			rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
		}
		addNames(rows, func(ids []string) map[string]string { return t.tenantNames(cmd.Context(), ids...) })
		for _, cells := range rows {
			fmt.Fprintln(w, strings.Join(cells, "\t"))
		}
	}
}

// addNames is [Target.withNames] for the cells of a table, whose first row has the titles.
func addNames(rows [][]string, namesOf func(ids []string) map[string]string) {
	if len(rows) == 0 || !slices.Contains(rows[0], "TENANT") {
		return
	}
	titles, body := rows[0], rows[1:]
	column := slices.Index(titles, "TENANT")
	idOfRow := map[int]string{}
	for i, cells := range body {
		if len(cells) == len(titles) {
			idOfRow[i] = cells[column]
		}
	}
	names := namesOf(slices.Collect(maps.Values(idOfRow)))
	delete(names, "-") // it stands for no tenant
	if len(names) == 0 {
		return
	}
	listsTenants := column == 0 && slices.Index(titles, "NAME") == 1 // it has the column, but may lack names of tokens
	if !listsTenants {
		rows[0] = append(titles, "TENANT NAME")
	}
	for i, id := range idOfRow {
		name := orDash(plainName(names[id]))
		if !listsTenants {
			body[i] = append(body[i], name)
		} else if body[i][1] == "-" {
			body[i][1] = name
		}
	}
}
