package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"sluice/admin"
	"sluice/conf"
	"sluice/store"
)

// policyFile is the file that export writes and apply reads: the policies by name, in the format of the
// API. It has no keys, because their texts are secrets.
type policyFile struct {
	Tiers         bodies `json:"tiers,omitempty" yaml:"tiers"`
	Tenants       bodies `json:"tenants,omitempty" yaml:"tenants"`
	AddressLists  bodies `json:"address_lists,omitempty" yaml:"address_lists"`
	SecurityRules bodies `json:"security_rules,omitempty" yaml:"security_rules"`
	AlertRules    bodies `json:"alert_rules,omitempty" yaml:"alert_rules"`

	empty    bool // the file has no kind at all, not even an empty one
	warnings conf.Problems
}

// bodies are the objects of one kind, by name.
type bodies = map[string]map[string]any

// policyKind is one kind of a policyFile.
type policyKind struct {
	collection, id string // the API's collection, and the member that has the name
	bodies         bodies
	normalize      func(body map[string]any, text []byte)
}

// groups returns the kinds in the order in which they are created: tiers before tenants.
func (f *policyFile) groups() []policyKind {
	for _, b := range []*bodies{&f.Tiers, &f.Tenants, &f.AddressLists, &f.SecurityRules, &f.AlertRules} {
		if *b == nil {
			*b = bodies{}
		}
	}
	return []policyKind{
		{"tiers", "name", f.Tiers, normalize[admin.Tier]}, {"tenants", "id", f.Tenants, normalize[store.Tenant]},
		{"address-lists", "name", f.AddressLists, normalize[store.AddressList]}, {"security-rules", "name", f.SecurityRules, normalize[store.SecurityRule]},
		{"alert-rules", "name", f.AlertRules, normalize[store.AlertRule]},
	}
}

// normalize writes the members of body, whose JSON is text, as the API returns them, such as 24h as 1d. A
// body that cannot be decoded does not change, so that the API reports what is wrong.
func normalize[T any](body map[string]any, text []byte) {
	var v T
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	if dec.Decode(&v) != nil {
		return
	}
	text, err := json.Marshal(v)
	spelt := map[string]any{}
	if err != nil || json.Unmarshal(text, &spelt) != nil {
		return
	}
	for name := range body {
		if value, found := spelt[name]; found {
			body[name] = value
		} else { // the value is empty
			delete(body, name)
		}
	}
}

// called returns an object's name for messages.
func (k policyKind) called(id string) string {
	return strings.ReplaceAll(k.collection, "-", "_") + "." + id
}

// strip removes the members that the API adds.
func (k policyKind) strip(body map[string]any) {
	for _, name := range []string{k.id, "revision", "source", "updated_at", "updated_by"} {
		delete(body, name)
	}
}

func newExport() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export", Short: "Print the tiers, tenants, address lists, security and alert rules, for version control",
		Example: "  sluice export > policies.yaml", Args: NoArgs,
	}
	target := AddTarget(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		client, err := target.Client()
		if err != nil {
			return err
		}
		now, err := readDecisions(cmd.Context(), client)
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

func readDecisions(ctx context.Context, c *Client) (*decisions, error) {
	d := &decisions{etags: map[string]string{}}
	for _, g := range d.file.groups() {
		items, err := listAll[map[string]any](ctx, c, "/api/v1/"+g.collection, nil)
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
	var dry, prune bool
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
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show and check the difference, and write nothing")
	cmd.Flags().BoolVar(&prune, "prune", false, "delete what the file does not name")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		want, err := readPolicies(cmd.InOrStdin(), args[0])
		if err != nil {
			return err
		}
		for _, w := range want.warnings {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", w)
		}
		if prune && want.empty {
			return fmt.Errorf("%s is empty: --prune would delete everything; nothing was changed. "+
				"Write tenants: {} to delete all policies", args[0])
		}
		client, err := target.Client()
		if err != nil {
			return err
		}
		now, err := readDecisions(cmd.Context(), client)
		if err != nil {
			return err
		}
		changes := difference(now, want, prune)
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
				if writeTenants(cmd.Context(), client, batch, dry, want) {
					continue
				}
				for _, c := range batch {
					if err := c.write(cmd.Context(), client, dry, want); err != nil {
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
		if dry {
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

func readPolicies(stdin io.Reader, path string) (*policyFile, error) {
	text, err := readText(stdin, path)
	if err != nil {
		return nil, err
	}
	return parsePolicies(path, text)
}

// policyFileTypes has the types of the values in a policy file.
type policyFileTypes struct {
	Tiers         map[string]admin.Tier         `json:"tiers"`
	Tenants       map[string]store.Tenant       `json:"tenants"`
	AddressLists  map[string]store.AddressList  `json:"address_lists"`
	SecurityRules map[string]store.SecurityRule `json:"security_rules"`
	AlertRules    map[string]store.AlertRule    `json:"alert_rules"`
}

// checkStructure returns an error unless the file has kinds of policies, with names, with members.
func checkStructure(path string, root *yaml.Node) error {
	kinds := []string{"tiers", "tenants", "address_lists", "security_rules", "alert_rules"}
	var check func(n *yaml.Node, depth int) error
	check = func(n *yaml.Node, depth int) error {
		if n.Kind == yaml.AliasNode {
			n = n.Alias
		}
		if n.Kind != yaml.MappingNode {
			if n.ShortTag() == "!!null" {
				return nil
			}
			right := []string{"tenants: {acme: {tier: gold}}", "{acme: {tier: gold}}", "{tier: gold}"}[depth]
			return fmt.Errorf("%s:%d: these are not names with what belongs to them; write it as %s", path, n.Line, right)
		}
		for i := 0; i < len(n.Content); i += 2 {
			key, value := n.Content[i], n.Content[i+1]
			if depth == 0 && !slices.Contains(kinds, key.Value) {
				return fmt.Errorf("%s:%d: %q is not a kind of policy; %s", path, key.Line, key.Value, conf.DidYouMean(key.Value, "kinds", kinds))
			}
			if depth < 2 && key.ShortTag() != "!!merge" {
				if err := check(value, depth+1); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return check(root, 0)
}

func parsePolicies(path string, text []byte) (*policyFile, error) {
	root, problems := conf.ParseTree(path, text)
	if err := problems.Err(); err != nil {
		return nil, err
	}
	if err := checkStructure(path, root); err != nil {
		return nil, err
	}
	values, problems := conf.Plain(path, root, reflect.TypeFor[policyFileTypes]())
	if err := problems.Err(); err != nil {
		return nil, err
	}
	// Convert the values to JSON and back, so that they compare with the API's responses.
	text, err := json.Marshal(values)
	f := new(policyFile)
	if err == nil {
		err = json.Unmarshal(text, f)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f.empty = reflect.DeepEqual(f, new(policyFile))
	f.warnings = problems
	for _, g := range f.groups() {
		for name, body := range g.bodies {
			if body == nil {
				body = map[string]any{}
				g.bodies[name] = body
			}
			text, err := json.Marshal(body)
			if err != nil {
				return nil, fmt.Errorf("%s: %s: %w", path, name, err)
			}
			g.normalize(body, text)
			g.strip(body)
		}
	}
	return f, nil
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
		for _, id := range slices.Sorted(maps.Keys(g.bodies)) {
			c := change{g.called(id), resource(g.collection, id), now.etags[resource(g.collection, id)], was[id], g.bodies[id]}
			if per, ok := c.is["per"]; g.collection == "tiers" && (!ok || per == "") {
				c.is["per"] = "1h"
			}
			if !reflect.DeepEqual(c.was, c.is) {
				made = append(made, c)
			}
		}
		if !prune {
			continue
		}
		var pruned []change
		for _, id := range slices.Sorted(maps.Keys(was)) {
			if _, stays := g.bodies[id]; !stays {
				pruned = append(pruned, change{g.called(id), resource(g.collection, id), now.etags[resource(g.collection, id)], was[id], nil})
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
func (c change) write(ctx context.Context, client *Client, dry bool, want *policyFile) error {
	if c.is == nil {
		if dry {
			return nil
		}
		_, err := client.Call(ctx, http.MethodDelete, c.path, nil, nil, ifMatch(c.etag))
		return err
	}
	path, body := c.path, c.is
	if dry {
		path += "?dry_run=true"
		body = c.checked(want)
	}
	_, err := client.Call(ctx, http.MethodPut, path, body, nil, ifMatch(c.etag), func(r *http.Request) {
		if c.was == nil {
			r.Header.Set("If-None-Match", "*")
		}
	})
	return err
}
