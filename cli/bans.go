package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/admin"
)

// banCommand has the differences between the commands ban and allow.
type banCommand struct {
	word, collection, verb string // collection is the name in the API
	bans                   bool
}

func newBan() *cobra.Command {
	cmd := newEntryList(banCommand{"ban", "bans", "ban", true})
	cmd.Short = "Ban addresses, countries, tenants, keys, routes and more, on every node, for a time"
	cmd.Long = `A ban is in force on every node within a second, survives restarts and expires.
TARGET is an address or a network, or one of

  country=KP  asn=64496  tenant=acme  subject=auth0|7  key=PUBLIC_PART
  route=NAME  path=/api/export/*      agent=sqlmap

or several that must all match: "path=/api/login and agent=curl".
An allowance has priority over every ban; see sluice allow.`
	cmd.Example = `  sluice ban add 203.0.113.0/24 --for 1h --reason "credential stuffing, ticket 7"
  sluice ban add 192.0.2.0/24 198.51.100.0/24 --except tenant=acme --for 6h --reason "ticket 7"
  sluice ban list
  sluice ban remove 203.0.113.0/24
  sluice ban lift --last 15m --reason "bad deploy, ticket 8"`
	return cmd
}

func newAllow() *cobra.Command {
	cmd := newEntryList(banCommand{"allow", "allowances", "allow", false})
	cmd.Short = "Allow an address, a network, a tenant, a subject or a key in spite of all bans"
	cmd.Long = `An allowance has priority over every ban and denylist. An allowance for an identity, such as
tenant=acme, subject=auth0|7 or key=PUBLIC_PART, applies once the credential has been verified,
even to requests from a banned address.`
	cmd.Example = `  sluice allow add 198.51.100.0/28 --for 30d --reason "office"
  sluice allow list`
	return cmd
}

func newEntryList(l banCommand) *cobra.Command {
	cmd := &cobra.Command{Use: l.word, Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[admin.Ban]{target, out, l.table}
	remove := deleteCommand(target, "remove TARGET", "Remove an entry before it expires", itemIn(l.collection), saying("%s: it has ended"))
	remove.Aliases = []string{"rm"}
	cmd.AddCommand(l.add(a), l.list(a), remove)
	if l.bans {
		cmd.AddCommand(banLift(apiCall[liftedBans]{target, out, func(w io.Writer, all []liftedBans) { l.table(w, all[0].Lifted) }}))
	}
	return cmd
}

// liftedBans is the response of POST /api/v1/bans:lift.
type liftedBans struct {
	Lifted []admin.Ban `json:"lifted"`
}

func banLift(a apiCall[liftedBans]) *cobra.Command {
	var last, reason string
	var dry bool
	cmd := &cobra.Command{Use: "lift --last TIME", Short: "End the detector's recent bans", Args: NoArgs,
		Long: `lift ends the bans that the detector made within the given time, on every node, and resets
the strikes. Use it when a deployment or a configuration made customers look like attackers.
Bans made by operators stay.`}
	cmd.Flags().StringVar(&last, "last", "", "how far back, such as 15m or 2h")
	cmd.Flags().StringVar(&reason, "reason", "", "reason, for the audit log")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show which bans would end, and end none")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if last == "" {
			return usageError{fmt.Errorf("--last is required, such as --last 15m")}
		}
		body := map[string]any{"last": last}
		setIfGiven(body, "reason", reason)
		path := "/api/v1/bans:lift"
		if dry {
			path += "?dry_run=true"
		}
		return a.send(cmd, http.MethodPost, path, body)
	}
	return cmd
}

func (c banCommand) add(a apiCall[admin.Ban]) *cobra.Command {
	var action, lasts, until, reason, ban string
	var except []string
	var dry bool
	cmd := &cobra.Command{Use: "add TARGET...", Short: "Start to " + c.verb + " one or more targets"}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if slices.Contains(args, "and") { // each condition would be a ban of its own
			return usageError{fmt.Errorf("put conditions into quotes: %q", strings.Join(args, " "))}
		}
		return exactlyOne("TARGET, such as 203.0.113.0/24 or tenant=acme")(cmd, args[:min(len(args), 1)])
	}
	flags := cmd.Flags()
	flags.StringVar(&lasts, "for", "", "how long, such as 30m, 12h or 7d")
	flags.StringVar(&until, "until", "", "end time instead of --for, such as 2026-12-31T18:00:00Z")
	flags.BoolVar(&dry, "dry-run", false, "show what would be written, and write nothing")
	reasonFlag(cmd, &reason)
	if c.bans {
		flags.StringVar(&action, "action", "block", "block (403), challenge (429) or tarpit (delayed)")
		flags.StringArrayVar(&except, "except", nil, "allow this target for as long as the ban lasts; may be repeated")
	} else {
		flags.StringVar(&ban, "ban", "", "instead of --for: for as long as the ban of this target lasts")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if ban == "" && (lasts == "") == (until == "") {
			return usageError{fmt.Errorf("either --for or --until is required, such as --for 1h or --until 2026-12-31T18:00:00Z")}
		}
		body := map[string]any{"reason": reason}
		setIfGiven(body, "for", lasts)
		setIfGiven(body, "until", until)
		setIfGiven(body, "action", action)
		setIfGiven(body, "ban", ban)
		if len(except) > 0 {
			body["except"] = except
		}
		return c.addAll(cmd, a, args, body, dry)
	}
	return cmd
}

// addAll adds an entry for each target. When one of them is not valid, it adds none.
func (c banCommand) addAll(
	cmd *cobra.Command, a apiCall[admin.Ban], targets []string, body map[string]any, dry bool,
) error {
	const check = "?dry_run=true"
	path := "/api/v1/" + c.collection
	paths := []string{path + check, path}
	if dry {
		paths = paths[:1]
	}
	if len(targets) == 1 {
		body["target"] = targets[0]
		return a.send(cmd, http.MethodPost, paths[len(paths)-1], body)
	}
	client, err := a.target.Client()
	if err != nil {
		return err
	}
	entries := make([]admin.Ban, len(targets))
	for _, path := range paths {
		for i, target := range targets {
			body["target"] = target
			if _, err := client.Call(cmd.Context(), http.MethodPost, path, body, &entries[i]); err != nil {
				if strings.HasSuffix(path, check) {
					i = 0
				}
				return fmt.Errorf("%s: %w (%d of %d were added)", target, err, i, len(targets))
			}
		}
	}
	return a.out.print(cmd.OutOrStdout(), entries, func(w io.Writer) { a.table(w, entries) })
}

func (c banCommand) list(a apiCall[admin.Ban]) *cobra.Command {
	var kind, source string
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the entries in force", Args: NoArgs}
	cmd.Flags().StringVar(&kind, "kind", "", "only this kind: address, country, asn, tenant, subject, key, route, path, agent, all")
	if c.bans {
		cmd.Flags().StringVar(&source, "source", "", "only bans from this source: operator, detector, file")
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.list(cmd, "/api/v1/"+c.collection, filters("kind", kind, "source", source))
	}
	return cmd
}

func (c banCommand) table(w io.Writer, all []admin.Ban) {
	if c.bans {
		fmt.Fprintln(w, "TARGET\tACTION\tLEFT\tHITS\tBY\tREASON")
	} else {
		fmt.Fprintln(w, "TARGET\tLEFT\tBY\tREASON")
	}
	for _, b := range all {
		left := time.Until(b.Until).Round(time.Second)
		if c.bans {
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s\n", b.Target, b.Action, left, b.Hits, cmp.Or(b.By, b.Source), b.Reason)
		} else {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", b.Target, left, cmp.Or(b.By, b.Source), b.Reason)
		}
	}
}
