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

	"sluice/node/admin/banapi"
	"sluice/waf/bans"
)

// banCommand has the differences between bans and their exceptions.
type banCommand struct {
	word, collection string // collection is the name in the API
	bans             bool
}

func newBan() *cobra.Command {
	cmd := newEntryList(banCommand{word: "ban", collection: "bans", bans: true}, printBans)
	cmd.Short = "Ban addresses, countries, tenants, keys and more; exceptions and address lists"
	cmd.Long = `A ban is in force on every node within a second, survives restarts and expires.
TARGET is an address or a network, or one of

  country=KP  asn=64496  tenant=acme  subject=auth0|7  key=PUBLIC_PART
  route=NAME  path=/api/export/*      agent=sqlmap

or several that must all match: "path=/api/login and agent=curl".
An exception has priority over every ban; see sluice ban exception.`
	cmd.Example = `  sluice ban create 203.0.113.0/24 --for 1h --reason "credential stuffing, ticket 7"
  sluice ban create 192.0.2.0/24 198.51.100.0/24 --except tenant=acme --for 6h --reason "ticket 7"
  sluice ban list
  sluice ban delete 203.0.113.0/24
  sluice ban lift --last 15m --reason "bad deploy, ticket 8"`
	cmd.AddCommand(newBanException(), newAddressList())
	return cmd
}

func newBanException() *cobra.Command {
	cmd := newEntryList(banCommand{word: "exception", collection: "allowances"}, printAllowances)
	cmd.Short = "Exempt an address, a network, a tenant, a subject or a key from all bans"
	cmd.Long = `An exception has priority over every ban and denylist. An exception for an identity, such as
tenant=acme, subject=auth0|7 or key=PUBLIC_PART, applies once the credential has been verified,
even to requests from a banned address. Rate limits still apply.`
	cmd.Example = `  sluice ban exception create 198.51.100.0/28 --for 30d --reason "office"
  sluice ban exception list`
	return cmd
}

func newEntryList(l banCommand, table func(io.Writer, []banapi.Ban)) *cobra.Command {
	cmd := Group(&cobra.Command{Use: l.word})
	a := view[banapi.Ban]{newAPI(cmd), table}
	remove := addByName(newCommand("delete TARGET", "End one "+l.word+" before it expires"))
	ended := saying("The " + l.word + " for %s has ended.")
	cmd.AddCommand(l.create(a), l.list(a), a.deleting(remove, itemIn(l.collection), ended))
	if l.bans {
		cmd.AddCommand(banLift(oneOf(a.api, func(w io.Writer, all *liftedBans) { table(w, all.Lifted) })))
	}
	return cmd
}

// liftedBans is the response of POST /api/v1/bans:lift.
type liftedBans struct {
	Lifted []banapi.Ban `json:"lifted"`
}

func banLift(a view[liftedBans]) *cobra.Command {
	cmd := newCommand("lift --last TIME", "End the detector's recent bans")
	cmd.Long = `lift ends the bans that the detector made within the given time, on every node, and resets
the strikes. Use it when a deployment or a configuration made customers look like attackers.
Bans made by operators stay.`
	cmd.Args = NoArgs
	last := cmd.Flags().String("last", "", "how far back, such as 15m or 2h")
	addOptionalReason(cmd)
	cmd.Flags().Bool("dry-run", false, "show which bans would end, and end none")
	cmd.PreRun = announceDryRun
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *last == "" {
			return Usagef("--last is required, such as --last 15m")
		}
		return a.show(cmd, http.MethodPost, "/api/v1/bans:lift", given(cmd, "last", "reason"))
	}
	return cmd
}

func (c banCommand) create(a view[banapi.Ban]) *cobra.Command {
	cmd := newCommand("create TARGET...", "Create one "+c.word+" for each target")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if slices.Contains(args, "and") { // each condition would be a ban of its own
			return Usagef("put conditions into quotes: %q", strings.Join(args, " "))
		}
		return exactlyOne("TARGET, such as 203.0.113.0/24 or tenant=acme")(cmd, args[:min(len(args), 1)])
	}
	f := cmd.Flags()
	names := []string{"for", "until", "reason"}
	addEndFlags(cmd)
	addDryRun(cmd)
	addReason(addCreate(cmd))
	var top *int
	if c.bans {
		top = addPreviewTop(cmd)
		f.String("action", "block", "block (403), challenge (429) or tarpit (delayed)")
		f.StringArray("except", nil, "exempt this target for as long as the ban lasts; may be repeated")
		names = append(names, "action", "except")
	} else {
		f.String("ban", "", "instead of --for: for as long as the ban of this target lasts")
		names = append(names, "ban")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := given(cmd, names...)
		if body["ban"] == nil && (body["for"] == nil) == (body["until"] == nil) {
			return Usagef("either --for or --until is required, such as --for 1h or --until 2026-12-31T18:00:00Z")
		}
		if isSet(cmd, "dry-run") && isInteractive(cmd.OutOrStdout()) {
			a.table = c.printPlanned
		}
		table := a.table
		a.table = func(w io.Writer, entries []banapi.Ban) {
			table(w, entries)
			c.printNotes(cmd, entries)
		}
		var err error
		if len(args) == 1 {
			err = a.show(cmd, http.MethodPost, "/api/v1/"+c.collection, body.with("target", args[0]))
		} else {
			err = c.createAll(cmd, a, args, body)
		}
		if err == nil && c.bans {
			a.preview(cmd, previewBan(*top), args...)
		}
		return err
	}
	return cmd
}

// printNotes says what new entries replace, and which have no effect. It writes to standard error, because scripts read
// the table.
func (c banCommand) printNotes(cmd *cobra.Command, entries []banapi.Ban) {
	for _, b := range entries {
		if was := b.Before; was != nil && was.Source == "operator" {
			cmd.PrintErrln(noControls(fmt.Sprintf("This %s the %s for %s by %s, until %s, with the reason %q.",
				replacesWord(cmd), c.word, b.Target, was.By, was.Until.Format(time.RFC3339), was.Reason)))
		}
		if b.ExemptBy != "" {
			cmd.PrintErrln(noControls(fmt.Sprintf("warning: the ban of %s rejects nobody, because %s covers it.",
				b.Target, exemptionWords(b.ExemptBy))))
		}
	}
}

func replacesWord(cmd *cobra.Command) string {
	if isSet(cmd, "dry-run") {
		return "would replace"
	}
	return "replaces"
}

func exemptionWords(by string) string {
	if by == bans.ByAllowlist {
		return "an allowlist"
	}
	return "the exception for " + by
}

// printPlanned prints the entries of a dry run as sentences, so that nobody takes them for entries in force.
func (c banCommand) printPlanned(w io.Writer, entries []banapi.Ban) {
	for _, b := range entries {
		end := b.Until.Format(time.RFC3339)
		if c.bans {
			fmt.Fprintf(w, "Would ban %s until %s, with the action %s.\n", b.Target, end, b.Action)
		} else {
			fmt.Fprintf(w, "Would exempt %s from bans until %s.\n", b.Target, end)
		}
	}
}

// createAll creates an entry for each target. When one of them is not valid, it creates none.
func (c banCommand) createAll(cmd *cobra.Command, a view[banapi.Ban], targets []string, body members) error {
	if err := a.connect(); err != nil {
		return err
	}
	path := selecting(cmd, "/api/v1/"+c.collection)
	entries := make([]banapi.Ban, len(targets))
	post := func(i int, dry bool) error {
		body["target"] = targets[i]
		return a.Call(cmd.Context(), http.MethodPost, withSwitch(path, "dry_run", dry), body, &entries[i])
	}
	for i, target := range targets {
		if err := post(i, true); err != nil {
			return fmt.Errorf("%s: %w (0 of %d were added)", target, err, len(targets))
		}
	}
	if isSet(cmd, "dry-run") {
		return a.printAll(cmd, entries)
	}
	for i, target := range targets {
		if err := post(i, false); err != nil {
			return fmt.Errorf("%s: %w (%d of %d were added)", target, err, i, len(targets))
		}
	}
	return a.printAll(cmd, entries)
}

func (c banCommand) list(a view[banapi.Ban]) *cobra.Command {
	cmd := newCommand("list", "List the "+c.word+"s in force")
	cmd.Flags().String("kind", "",
		"only this kind: address, country, asn, tenant, subject, key, route, path, agent, all")
	if !c.bans {
		return a.listing(cmd, c.collection, "kind")
	}
	cmd.Flags().String("source", "", "only bans from this source: operator, detector, file")
	return a.listing(cmd, c.collection, "kind", "source")
}

var printBans = tableOf("TARGET\tACTION\tLEFT\tHITS\tBY\tREASON", func(b banapi.Ban) []any {
	return []any{b.Target, b.Action, time.Until(b.Until).Round(time.Second), b.Hits, cmp.Or(b.By, b.Source), b.Reason}
})

var printAllowances = tableOf("TARGET\tLEFT\tBY\tREASON", func(b banapi.Ban) []any {
	return []any{b.Target, time.Until(b.Until).Round(time.Second), cmp.Or(b.By, b.Source), b.Reason}
})
