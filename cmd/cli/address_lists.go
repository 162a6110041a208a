package cli

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/internal/netset"
	"sluice/internal/textfile"
	"sluice/tenant/store"
)

func newAddressList() *cobra.Command {
	cmd := newCommand("address-list", "Lists of networks that are rejected, or never rejected, on every node")
	cmd.Long = `An address list is in force until it is deleted, in addition to waf.ip in the configuration.
For entries that expire, see sluice ban and sluice ban exception.`
	cmd.Example = `  sluice ban address-list set scanners --deny 203.0.113.0/24,2001:db8::/32 --reason "ticket 7"
  sluice ban address-list set partners --route export --allow 198.51.100.0/28 --reason "contract"
  sluice ban address-list set feed --deny @networks.txt --reason "daily feed"
  sluice ban address-list set scanners --add 192.0.2.7`
	a := view[store.AddressList]{newAPI(Group(cmd)), printAddressLists}
	a.addListGetDelete(cmd, "address-lists", "address list")
	cmd.AddCommand(addressListSet(a))
	return cmd
}

func addressListSet(a view[store.AddressList]) *cobra.Command {
	cmd := newCommand("set NAME", "Create a list, or replace, add or remove its networks")
	f := cmd.Flags()
	deny := f.StringSlice("deny", nil, "networks to reject, or @FILE with a list of them (@-: standard input)")
	allow := f.StringSlice("allow", nil, "networks that are never rejected, or @FILE")
	added := f.StringSlice("add", nil, "networks to add to an existing list, or @FILE")
	removed := f.StringSlice("remove", nil, "networks to remove from an existing list, or @FILE")
	f.String("route", "", "only for the route with this name; '' for all")
	f.String("reason", "", "reason, for other operators (required with --deny and --allow)")
	addDryRun(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		edits := len(*added)+len(*removed) > 0
		replaces := len(*deny)+len(*allow) > 0
		switch {
		case edits && (replaces || f.Changed("route")):
			return Usagef("--add and --remove do not go with --deny, --allow or --route")
		case edits:
			return editAddressList(cmd, a, args[0], *added, *removed)
		case (len(*deny) == 0) == (len(*allow) == 0):
			return Usagef("either --deny or --allow is required, or --add or --remove for an existing list")
		case !f.Changed("reason"):
			return Usagef("--reason is required")
		}
		action := "deny"
		if len(*allow) > 0 {
			action = "allow"
		}
		networks, err := readNetworks(cmd.InOrStdin(), append(*deny, *allow...), action)
		if err != nil {
			return err
		}
		named := changed(cmd, "route", "reason").with("action", action).with("networks", networks)
		var was members
		err = a.update(cmd, resource("address-lists", args[0]), func(list members) {
			was = maps.Clone(list)
			maps.Copy(list, named)
		})
		if old, existed := was["networks"].([]any); err == nil && existed {
			cmd.PrintErrln(noControls(fmt.Sprintf("This %s the %s list %s (networks: %d), with the reason %q.",
				replacesWord(cmd), was["action"], args[0], len(old), was["reason"])))
		}
		return err
	}
	return cmd
}

// editAddressList adds networks to a list and removes others. The list keeps its own reason.
func editAddressList(cmd *cobra.Command, a view[store.AddressList], name string, added, removed []string) error {
	var list store.AddressList
	path := resource("address-lists", name)
	if err := a.get(cmd.Context(), path, &list); err != nil {
		return err
	}
	more, err := readNetworks(cmd.InOrStdin(), added, list.Action)
	if err != nil {
		return err
	}
	fewer, err := readNetworks(cmd.InOrStdin(), removed, list.Action)
	if err != nil {
		return err
	}
	for _, p := range more {
		if !slices.Contains(list.Networks, p) {
			list.Networks = append(list.Networks, p)
		}
	}
	list.Networks = slices.DeleteFunc(list.Networks, func(p netip.Prefix) bool { return slices.Contains(fewer, p) })
	return a.show(cmd, http.MethodPut, path, list, unlessChanged(list.Revision)...)
}

// parseNetworks parses networks, ranges and single addresses.
func parseNetworks(words []string) (all []netip.Prefix, _ error) {
	for _, word := range words {
		networks, wrong := netset.Parse(strings.TrimSpace(word))
		if wrong != nil {
			return nil, wrong
		}
		all = append(all, networks...)
	}
	return all, nil
}

// readNetworks is parseNetworks for arguments. @FILE is a list in one of the forms of [netset.ParseList], and
// @- is one on standard input. action is that of the list that the networks are for.
func readNetworks(stdin io.Reader, words []string, action string) ([]netip.Prefix, error) {
	var all []netip.Prefix
	for _, word := range words {
		path, inFile := strings.CutPrefix(word, "@")
		if !inFile {
			networks, err := parseNetworks([]string{word})
			if err != nil {
				return nil, usageError{err}
			}
			all = append(all, networks...)
			continue
		}
		text, err := readText(stdin, path, textfile.MaxBytes)
		if err != nil {
			return nil, err
		}
		networks, wrong := netset.ParseList(string(text), action)
		if wrong != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, wrong.Line, wrong)
		}
		all = append(all, networks...)
	}
	if len(all) == 0 && len(words) > 0 { // a download that failed must not remove a restriction
		return nil, fmt.Errorf("%s is empty: it has no network", strings.TrimPrefix(words[0], "@"))
	}
	seen := map[netip.Prefix]bool{}
	return slices.DeleteFunc(all, func(p netip.Prefix) bool {
		was := seen[p]
		seen[p] = true
		return was
	}), nil
}

var printAddressLists = tableOf("NAME\tACTION\tROUTE\tNETWORKS\tREASON\tCHANGED\tBY", func(l store.AddressList) []any {
	var nets []string
	for _, p := range l.Networks[:min(3, len(l.Networks))] {
		nets = append(nets, p.String())
	}
	if n := len(l.Networks) - len(nets); n > 0 {
		nets = append(nets, fmt.Sprintf("and %d more (-o yaml)", n))
	}
	return []any{l.Name, l.Action, orDash(l.Route), strings.Join(nets, " "), l.Reason, relativeTime(l.UpdatedAt),
		orDash(l.UpdatedBy)}
})
