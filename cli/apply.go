package cli

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/internal/textfile"
)

func newExport() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export", Short: "Print the tiers, tenants, address lists, security and alert rules, for version control",
		Example: "  sluice export > policies.yaml", Args: NoArgs,
	}
	target := AddTarget(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		now, err := readDecisions(cmd.Context(), target)
		if err != nil {
			return err
		}
		return printYAML(cmd.OutOrStdout(), now.file)
	}
	return cmd
}

// decisions are the current policies, with their revisions.
type decisions struct {
	file  policyFile
	etags map[string]string // by resource
}

func readDecisions(ctx context.Context, t *Target) (*decisions, error) {
	d := &decisions{etags: map[string]string{}}
	for _, g := range d.file.groups() {
		items, err := listAll[map[string]any](ctx, t, "/api/v1/"+g.collection)
		if err != nil {
			return nil, err
		}
		for _, it := range items {
			if it["source"] == "file" {
				continue
			}
			id, _ := it[g.id].(string)
			if n, ok := it["revision"].(float64); ok {
				d.etags[resource(g.collection, id)] = fmt.Sprintf("%q", fmt.Sprintf("%.0f", n))
			}
			g.strip(it)
			g.bodies[id] = it
		}
	}
	return d, nil
}

func newApply() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Set the tiers, tenants, address lists, security and alert rules from a file",
		Long: `apply shows how FILE (- for standard input) differs from the current policies, and writes
the difference. Policies that the file does not name stay, unless --prune deletes them. When
one of the changes is not valid, none is made. When somebody else changes a policy at the same
time, apply does not overwrite that change, and fails.

With --dry-run it exits with 1 when there is a difference.`,
		Example: "  sluice apply --dry-run policies.yaml\n  sluice apply policies.yaml", Args: exactlyOne("FILE"),
	}
	target := AddTarget(cmd)
	dry := cmd.Flags().Bool("dry-run", false, "show and check the difference, and write nothing")
	prune := cmd.Flags().Bool("prune", false, "delete what the file does not name")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		text, err := readText(cmd.InOrStdin(), args[0], textfile.MaxBytes)
		if err != nil {
			return err
		}
		want, err := parsePolicies(args[0], text)
		if err != nil {
			return err
		}
		for _, w := range want.warnings {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", w)
		}
		if *prune && want.empty {
			return fmt.Errorf("%s is empty: --prune would delete everything; nothing was changed. "+
				"Write tenants: {} to delete all policies", args[0])
		}
		now, err := readDecisions(cmd.Context(), target)
		if err != nil {
			return err
		}
		changes := difference(now, want, *prune)
		if len(changes) == 0 {
			fmt.Fprintln(cmd.OutOrStdout(), "no difference")
			return nil
		}
		color := cmd.OutOrStdout() == os.Stdout && IsTerminal(os.Stdout)
		for _, c := range changes {
			fmt.Fprint(cmd.OutOrStdout(), c.diff(color))
		}
		write := func(dry bool) (failed int) {
			for batch := range batches(changes) {
				if writeTenants(cmd.Context(), target, batch, dry, want) {
					continue
				}
				for _, c := range batch {
					if err := c.write(cmd.Context(), target, dry, want); err != nil {
						failed++
						fmt.Fprintf(cmd.ErrOrStderr(), "%s: %v\n", c.name, err)
					}
				}
			}
			return failed
		}
		// Check all changes first, so that if possible either all or none are made.
		if failed := write(true); failed > 0 {
			return fmt.Errorf("%d of %d changes are not possible; nothing was changed", failed, len(changes))
		}
		if *dry {
			fmt.Fprintf(cmd.ErrOrStderr(), "%d to change; run without --dry-run to change them\n", len(changes))
			return ErrReported
		}
		if failed := write(false); failed > 0 {
			return fmt.Errorf("%d of %d changes failed; apply again to see what is left", failed, len(changes))
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%d changed\n", len(changes))
		return nil
	}
	return cmd
}

// change is one object that differs. was is nil for a new object, and is is nil for a deleted one.
type change struct {
	name, path, etag string
	was, is          map[string]any
}

// difference returns the changes in their order: first new and changed objects, then deletions in the
// opposite order of kinds. So every tenant has its tier at any time.
func difference(now *decisions, want *policyFile, prune bool) []change {
	var made, gone []change
	there := now.file.groups()
	for i, g := range want.groups() {
		was := there[i].bodies
		changeOf := func(id string) change {
			path := resource(g.collection, id)
			return change{g.called(id), path, now.etags[path], was[id], g.bodies[id]}
		}
		for _, id := range slices.Sorted(maps.Keys(g.bodies)) {
			c := changeOf(id)
			if per, ok := c.is["per"]; g.collection == "tiers" && (!ok || per == "") {
				c.is["per"] = "1h"
			}
			if !reflect.DeepEqual(c.was, c.is) {
				made = append(made, c)
			}
		}
		var pruned []change
		for _, id := range slices.Sorted(maps.Keys(was)) {
			if c := changeOf(id); prune && c.is == nil {
				pruned = append(pruned, c)
			}
		}
		gone = append(pruned, gone...)
	}
	return append(made, gone...)
}

// diff returns the change as lines with - and +, in red and green if color is set.
func (c change) diff(color bool) string {
	lines := func(body map[string]any) []string {
		var text strings.Builder
		if body == nil || printYAML(&text, body) != nil {
			return nil
		}
		return strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	}
	was, is := lines(c.was), lines(c.is)
	red, green, reset := "", "", ""
	if color {
		red, green, reset = "\x1b[31m", "\x1b[32m", "\x1b[0m"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s:\n", c.name)
	for _, l := range was {
		if !slices.Contains(is, l) {
			fmt.Fprintf(&b, "%s-   %s%s\n", red, l, reset)
		}
	}
	for _, l := range is {
		if !slices.Contains(was, l) {
			fmt.Fprintf(&b, "%s+   %s%s\n", green, l, reset)
		}
	}
	return b.String()
}

// write makes the change. With dry set, the API only checks it.
func (c change) write(ctx context.Context, t *Target, dry bool, want *policyFile) error {
	header := []string{"If-Match", c.etag}
	if c.was == nil {
		header = unlessChanged(0)
	}
	switch {
	case c.is == nil && dry:
		return nil
	case c.is == nil:
		return t.Call(ctx, http.MethodDelete, c.path, nil, nil, header...)
	}
	return t.Call(ctx, http.MethodPut, dryRun(c.path, dry), c.body(dry, want), nil, header...)
}
