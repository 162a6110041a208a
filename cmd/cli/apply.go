package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/resources"
)

func newExport() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "export",
		Short:   "Print the tiers, tenants, address lists, security and alert rules, for version control",
		Example: "  sluice config export > policies.yaml",
		Args:    NoArgs,
	}
	a := newAPI(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		now, err := readPolicies(cmd.Context(), a.Target)
		if err != nil {
			return err
		}
		if a.out.format == "json" {
			return a.out.Result(cmd, now.file)
		}
		return printYAML(cmd.OutOrStdout(), now.file)
	}
	return cmd
}

// currentPolicies are the policies that a gateway has, with their revisions.
type currentPolicies struct {
	file  policyFile
	etags map[string]string // by resource
}

func readPolicies(ctx context.Context, t *Target) (*currentPolicies, error) {
	d := &currentPolicies{etags: map[string]string{}}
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
				d.etags[resource(g.collection, id)] = fmt.Sprintf(`"%.0f"`, n)
			}
			g.strip(it)
			g.bodies[id] = it
		}
	}
	return d, nil
}

func newApply() *cobra.Command {
	cmd := newCommand("apply -f FILE", "Set the tiers, tenants, address lists, security and alert rules from a file")
	cmd.Long = `apply shows how FILE (- for standard input) differs from the current policies, and writes
the difference. Policies that the file does not name stay, unless --prune deletes them. When
one of the changes is not valid, none is made. When somebody else changes a policy at the same
time, apply does not overwrite that change, and fails.

A tenant that the file names is replaced as a whole, with its limits and clients. But it keeps
its suspension, raises, billing id and billing day when the file omits them; null removes one.
--prune also destroys the API keys, domains and credits of a tenant. One that has settings and
has sent a JWT within a day needs a suspension if it leaves, or --force if it stays.

With --dry-run it lists all that, and exits with 1 when there is a difference. An error exits with 1,
too. With -o json, a difference prints the changes, and an error nothing on standard output.`
	cmd.Example = `  sluice config apply -f policies.yaml --dry-run
  sluice config apply -f policies.yaml --reason "pull request 12"`
	a := newAPI(cmd)
	files := cmd.Flags().StringArrayP("file", "f", nil, "file as sluice config export prints it; - for standard input")
	must.Do(cmd.MarkFlagFilename("file", "yaml", "yml", "json"))
	cmd.Flags().Bool("dry-run", false, "show and check the difference, and write nothing")
	cmd.Flags().Bool("prune", false, "delete what the file does not name")
	addForceDeletion(cmd)
	cmd.Flags().Bool("create", false, "accept unknown tenant ids without a question or a warning")
	addOptionalReason(cmd)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return Usagef("%s takes its FILE after -f, as in -f policies.yaml", cmd.CommandPath())
		}
		return exactlyOne("FILE, as in -f policies.yaml")(cmd, *files)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		want, err := readPolicyFile(cmd, (*files)[0])
		if err != nil {
			return err
		}
		p, err := planChanges(cmd, a.Target, want)
		if err != nil {
			return err
		}
		return apply(cmd, a, p, want)
	}
	return cmd
}

func readPolicyFile(cmd *cobra.Command, path string) (*policyFile, error) {
	text, err := readText(cmd.InOrStdin(), path, resources.Share(16, maxPolicyFile))
	if err != nil {
		return nil, err
	}
	want, err := parsePolicies(path, text)
	if err != nil {
		return nil, err
	}
	for _, w := range want.warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", w)
	}
	if isSet(cmd, "prune") && want.empty {
		return nil, fmt.Errorf("%s is empty: --prune would delete everything; nothing was changed. "+
			"Write tenants: {} to delete all policies", path)
	}
	return want, nil
}

// applyPlan is what apply does, and what it leaves although the file does not have it.
type applyPlan struct {
	changes       []change
	kept          keptSettings
	staySuspended []string // tenants that the file does not name
}

// planChanges returns the changes after which the gateway has the wanted policies.
func planChanges(cmd *cobra.Command, t *Target, want *policyFile) (*applyPlan, error) {
	ctx, prune := cmd.Context(), isSet(cmd, "prune")
	now, err := readPolicies(ctx, t)
	if err != nil {
		return nil, err
	}
	warnings, err := resolveTenants(ctx, t, now, want, prune)
	if err != nil {
		return nil, err
	}
	if isSet(cmd, "create") {
		t.operator.silence(warnings...)
	}
	if err := t.operator.confirmNewTenants(warnings...); err != nil {
		return nil, err
	}
	if prune {
		if err := checkPrunedTiers(ctx, t, now, want); err != nil {
			return nil, err
		}
	}
	p := &applyPlan{kept: keepRunTimeSettings(now, want)}
	for name, rule := range want.AlertRules {
		if rule["condition"] != conf.AlertOff {
			delete(rule, "when_enabled")
		}
		if rule["when_enabled"] == nil { // the gateway keeps the text of a rule that stays off
			delete(now.file.AlertRules[name], "when_enabled")
		}
	}
	p.changes = difference(now, want, prune)
	for i := range p.changes {
		p.changes[i].force = isSet(cmd, "force") && p.changes[i].isTenant()
	}
	return p, completePrunes(ctx, t, p, isSet(cmd, "dry-run"))
}

// apply shows the changes and makes them, unless the run is dry.
func apply(cmd *cobra.Command, a api, p *applyPlan, want *policyFile) error {
	w, changes := a.out.Text(cmd), p.changes
	shown := []members{}
	for _, c := range changes {
		fmt.Fprint(w, c.diff(w == os.Stdout && IsTerminal(os.Stdout)))
		one := members{"name": c.name, "before": c.before, "after": c.after}
		if c.destroys != nil {
			one["destroys"] = c.destroys
		}
		shown = append(shown, one)
	}
	p.kept.print(cmd.ErrOrStderr())
	for _, id := range p.staySuspended {
		fmt.Fprintf(cmd.ErrOrStderr(), "kept: the suspension of %s; sluice tenant resume ends it\n", id)
	}
	result := members{"changes": shown}
	if len(p.kept) > 0 {
		result["kept"] = p.kept
	}
	if len(changes) == 0 {
		fmt.Fprintln(w, "no difference")
		return a.out.Result(cmd, result)
	}
	// Check all changes first, so that if possible either all or none are made.
	if failed := writeChanges(cmd, a.Target, changes, true, want); failed > 0 {
		return fmt.Errorf("%d of %d changes are not possible; nothing was changed", failed, len(changes))
	}
	if isSet(cmd, "dry-run") {
		fmt.Fprintf(cmd.ErrOrStderr(), "%d to change; run without --dry-run to change them\n", len(changes))
		return cmp.Or(a.out.Result(cmd, result), ErrReported)
	}
	if failed := writeChanges(cmd, a.Target, changes, false, want); failed > 0 {
		return fmt.Errorf("%d of %d changes failed; apply again to see what is left", failed, len(changes))
	}
	fmt.Fprintf(w, "%d changed\n", len(changes))
	return a.out.Result(cmd, result)
}

// writeChanges makes the changes, or with dry only checks them. It prints those that fail, and returns their number.
func writeChanges(cmd *cobra.Command, target *Target, changes []change, dry bool, want *policyFile) (failed int) {
	for batch := range batches(changes) {
		if writeTenants(cmd.Context(), target, batch, dry, want) {
			continue
		}
		for _, c := range batch {
			if err := c.write(cmd.Context(), target, dry, want); err != nil {
				failed++
				fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", c.name, inPlainWords(err))
			}
		}
	}
	return failed
}

// change is one object that differs. before is nil for a new object, and after is nil for a deleted one.
type change struct {
	name, path, etag string
	before, after    map[string]any
	destroys         *holdings // of a tenant that is deleted; nil: not known
	force            bool      // a tenant is deleted even if its JWTs would still be accepted
}

// hasOnlyRaises reports whether a tenant has no more settings than a raise or a lifted suspension leaves behind. A file
// has no reason to name such a tenant, so its customer stays when it is pruned.
func (c change) hasOnlyRaises() bool {
	for name := range c.before {
		if name != "raise" && name != "route_raises" && name != "limit_raises" {
			return false
		}
	}
	return true
}

// difference returns the changes in their order: first new and changed objects, then deletions in the
// opposite order of kinds. So every tenant has its tier at any time.
func difference(now *currentPolicies, want *policyFile, prune bool) []change {
	var made, gone []change
	there := now.file.groups()
	for i, g := range want.groups() {
		was := there[i].bodies
		changeOf := func(id string) change {
			path := resource(g.collection, id)
			return change{name: g.called(id), path: path, etag: now.etags[path], before: was[id], after: g.bodies[id]}
		}
		for _, id := range slices.Sorted(maps.Keys(g.bodies)) {
			c := changeOf(id)
			oneQuota := g.collection == "tiers" && c.after["limits"] == nil
			if per, ok := c.after["per"]; oneQuota && (!ok || per == "") {
				c.after["per"] = "1h"
			}
			if !reflect.DeepEqual(c.before, c.after) {
				made = append(made, c)
			}
		}
		var pruned []change
		for _, id := range slices.Sorted(maps.Keys(was)) {
			if c := changeOf(id); prune && c.after == nil {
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
	was, is := lines(c.before), lines(c.after)
	if c.after == nil && c.isTenant() { // a deletion leaves the suspension
		is = lines(map[string]any{"suspended": c.before["suspended"]})
		is = slices.DeleteFunc(is, func(l string) bool { return !slices.Contains(was, l) })
		was = append(was, c.destroys.lines()...)
	}
	var red, green, reset string
	if color {
		red = "\x1b[31m"
		green = "\x1b[32m"
		reset = "\x1b[0m"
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
	if c.before == nil {
		header = unlessChanged(0)
	}
	switch {
	case c.after == nil && dry && c.isTenant(): // only the call for several tenants has a dry run
		err := changeTenants(ctx, t, []change{c}, dry, want)
		if statusOf(err) == http.StatusConflict && !c.hasOnlyRaises() {
			return err
		}
		return nil
	case c.after == nil && dry:
		return nil
	case c.after == nil:
		err := t.Call(ctx, http.MethodDelete, withSwitch(c.path, "force", c.force), nil, nil, header...)
		if statusOf(err) == http.StatusConflict && c.isTenant() && c.hasOnlyRaises() {
			return t.Call(ctx, http.MethodDelete, withSwitch(c.path, "force", true), nil, nil, header...)
		}
		return err
	}
	body := c.body(dry, want)
	if strings.HasPrefix(c.name, "tiers.") && c.before["side_limits"] != nil {
		body = members{"side_limits": []any{}} // it tells the node that the file omits mode or by on purpose
		maps.Copy(body, c.after)
	}
	return t.Call(ctx, http.MethodPut, withSwitch(c.path, "dry_run", dry), body, nil, header...)
}

// maxPolicyFile bounds a file of policies, in bytes.
const maxPolicyFile = 256 << 20
