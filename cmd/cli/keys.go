package cli

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/node/admin/keyapi"
	"sluice/tenant/auth"
)

func newKey() *cobra.Command {
	cmd := newCommand("key", "Create, import, list, change, rotate and delete API keys")
	cmd.Long = `An API key is for an integration that cannot log in. It belongs to a tenant. Its secret is printed
only once, because sluice stores only a hash.`
	cmd.Example = `  sluice key create --tenant acme --name "nightly export" --route export --for 90d
  sluice key rotate 7Hk2mPq9XbLs --overlap 24h
  sluice key delete 7Hk2mPq9XbLs --reason "found in a repository"`
	a := oneOf(newAPI(Group(cmd)), printKey)
	cmd.AddCommand(
		keyCreate(a),
		keyImport(a.api),
		keySet(a),
		keyList(view[keyapi.Key]{a.api, printKeys}),
		keyRotate(a),
		keyDelete(a.api),
		a.getting(newCommand("get KEY", "Show a key, and when it was last used"), keyPath("")),
	)
	return cmd
}

// keyID returns the id in a text that may be a whole key.
func keyID(text string) string {
	const idLen = 12
	if prefix, rest, found := strings.Cut(text, "_live_"); found {
		publicPart := len(rest) == idLen
		usualPrefix := len(rest) > idLen && prefix == "slc"
		if publicPart || usualPrefix || auth.ParseKey(prefix, text) != "" {
			return rest[:idLen]
		}
	}
	if len(text) > idLen {
		return auth.ImportedID(auth.HashKey(text))
	}
	return text
}

// keyPath is the path of the key that the argument names, or of one of its actions.
func keyPath(verb string) pathOf {
	return func(args []string) string { return resource("keys", keyID(args[0]), verb) }
}

// addKeyFlags adds the flags for a key's settings.
func addKeyFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.String("name", "", "purpose of the key")
	f.StringSlice("permission", nil, "permissions, as in a token")
	f.StringSlice("route", nil, "routes for which it is valid, by name or path; default: all")
	f.StringSlice("address", nil, "networks from which it is valid, such as 192.0.2.0/24; default: all")
	f.String("for", "", "how long it is valid, such as 90d; default: forever")
	f.String("expires", "", "end time instead of --for, such as 2027-01-01 or '2027-01-01 18:00' (UTC)")
	f.String("notes", "", "notes")
	addLimitFlags(cmd)
}

// keySettings returns the settings that were given. An empty value removes the setting.
func keySettings(cmd *cobra.Command) (members, error) {
	body := changed(cmd, "name", "for", "expires", "notes")
	if lasts, isGiven := body["for"]; isGiven && lasts == nil && !cmd.Flags().Changed("expires") {
		// --for sets expires, so that is what an empty one removes.
		delete(body, "for")
		body["expires"] = nil
	}
	lists := given(cmd, "permission", "route", "address")
	if permissions := lists["permission"]; permissions != nil {
		body["permissions"] = permissions
	}
	if routes := lists["route"]; routes != nil {
		body["routes"] = routes
	}
	if words, ok := lists["address"].([]string); ok {
		networks, err := readNetworks(os.Stdin, words, "allow")
		if err != nil {
			return nil, err
		}
		body["addresses"] = networks
	}
	limit, err := givenLimit(cmd)
	if err != nil {
		return nil, err
	}
	remove := isSet(cmd, "reset-limit")
	if remove && limit != nil {
		return nil, Usagef("use either --reset-limit or --requests")
	}
	if remove || limit != nil {
		body["limit"] = limit // null in a merge patch removes it
	}
	return body, nil
}

func keyCreate(a view[keyapi.Key]) *cobra.Command {
	cmd := newCommand("create", "Create a key, and print its secret once")
	tenant := cmd.Flags().String("tenant", "", "the id of the key's tenant (required)")
	once := cmd.Flags().String("idempotency-key", "", "with the same text, a repeated command creates no new key")
	addKeyFlags(addCreate(cmd))
	addDryRun(cmd)
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *tenant == "" || textOf(cmd, "name") == "" {
			return Usagef("--tenant and --name are required")
		}
		body, err := keySettings(cmd)
		if err != nil {
			return err
		}
		return a.show(cmd, http.MethodPost, "/api/v1/keys", body.with("tenant", *tenant), "Idempotency-Key", *once)
	}
	return cmd
}

func keySet(a view[keyapi.Key]) *cobra.Command {
	cmd := newCommand("set KEY", "Change a key's settings; its secret stays")
	cmd.Example = `  sluice key set 7Hk2mPq9XbLs --route export --address 192.0.2.0/24
  sluice key set 7Hk2mPq9XbLs --expires '' --reset-limit`
	addKeyFlags(cmd)
	addResetLimit(cmd, "remove the key's own limit")
	addDryRun(cmd)
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := keySettings(cmd)
		if err != nil {
			return err
		}
		if len(body) == 0 {
			return Usagef("say what to change: --route, --address, --permission, --for, --requests …")
		}
		return a.show(cmd, http.MethodPatch, resource("keys", keyID(args[0])), body)
	}
	return cmd
}

func keyDelete(a api) *cobra.Command {
	cmd := newCommand("delete KEY", "Revoke a key on every node, and the keys that it has made")
	deleteByID := a.deleting(cmd, itemIn("keys"), saying("revoked %s")).RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return deleteByID(cmd, []string{keyID(args[0])}) // a whole key must not be printed
	}
	return cmd
}

func keyList(a view[keyapi.Key]) *cobra.Command {
	cmd := newCommand("list", "List the keys")
	cmd.Flags().String("tenant", "", "only keys of this tenant")
	cmd.Flags().StringP("query", "q", "", "part of the id or name")
	return a.listing(cmd, "keys", "tenant", "query")
}

func keyRotate(a view[keyapi.Key]) *cobra.Command {
	cmd := newCommand("rotate KEY", "Give a key a new secret, and print it once")
	cmd.Long = `rotate also lists the keys that were made with this key through self-service. They stay valid,
and if this key has leaked, an attacker may own them. --revoke-made revokes them. In a terminal,
rotate asks whether to do so.`
	cmd.Flags().String("overlap", "24h", "how long the old secret is still accepted; 0s: not at all")
	cmd.Flags().Bool("revoke-made", false, "also revoke the keys that it has made; the default overlap is then 0s")
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		revoke, err := wantsMadeKeysRevoked(cmd, a.api, keyPath("")(args))
		if err != nil {
			return err
		}
		body := given(cmd, "overlap", "reason")
		if revoke {
			body["revoke_made"] = true
		}
		if revoke && !cmd.Flags().Changed("overlap") { // or the old text could make new keys
			body["overlap"] = "0s"
		}
		return a.show(cmd, http.MethodPost, keyPath("/rotate")(args), body)
	}
	return cmd
}

// wantsMadeKeysRevoked returns what --revoke-made says. Without the flag, it asks a person if the key has made any.
func wantsMadeKeysRevoked(cmd *cobra.Command, a api, path string) (bool, error) {
	if err := a.connect(); err != nil {
		return false, err
	}
	if cmd.Flags().Changed("revoke-made") || !a.operator.canBeAsked() {
		return isSet(cmd, "revoke-made"), nil
	}
	var k keyapi.Key
	if err := a.get(cmd.Context(), path, &k); err != nil || len(k.MadeKeys) == 0 {
		return false, err
	}
	question := fmt.Sprintf("This key has made %s: %s.\nIf it has leaked, an attacker may own them. Revoke them?",
		plural(len(k.MadeKeys), "key"), strings.Join(k.MadeKeys, ", "))
	return a.operator.agrees(question), nil
}

var printKeys = tableOf("KEY\tTENANT\tNAME\tROUTES\tLIMIT\tEXPIRES\tLAST USED\tSTATE", func(k keyapi.Key) []any {
	return []any{k.ID, k.Tenant, k.Name, orAll(k.Routes), limitText(k.Limit), expiryText(k.Expires),
		relativeTime(k.LastUsed), orDash(k.State)}
})

func expiryText(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return relativeTime(t)
}

// orAll returns the entries of a restriction, or "all" when there is none.
func orAll[T any](list []T) string {
	if len(list) == 0 {
		return "all"
	}
	return strings.Trim(fmt.Sprint(list), "[]")
}

// printKey prints everything about a key. A new key has its text.
func printKey(w io.Writer, k *keyapi.Key) {
	printField(w, "key", k.ID)
	printField(w, "name", k.Name)
	printField(w, "tenant", k.Tenant)
	printField(w, "state", strings.TrimSuffix(k.State+". "+k.StateReason, ". "))
	printField(w, "tier", tierText(k.Tier, k.TierSource, ""))
	printField(w, "routes", orAll(k.Routes))
	printField(w, "permissions", strings.Join(k.Permissions, " "))
	printField(w, "addresses", orAll(k.Addresses))
	if k.Limit != nil {
		printField(w, "limit", limitText(k.Limit))
	}
	printField(w, "expires", expiryText(k.Expires))
	if r := k.Rotated; r != nil {
		printField(w, "rotated", "the old secret is still accepted for "+roundedDuration(time.Until(r.Until)))
	}
	printField(w, "last used", relativeTime(k.LastUsed))
	printField(w, "notes", k.Notes)
	printField(w, "created", relativeTimeBy(k.CreatedAt, k.CreatedBy))
	if len(k.RotatedBy) > 0 {
		printField(w, "rotated by", k.Holder().Subject)
	}
	printField(w, "has made", strings.Join(k.MadeKeys, " "))
	printField(w, "revoked", strings.Join(k.RevokedKeys, " "))
	if k.Text != "" {
		fmt.Fprintf(w, "\n%s\n\nKeep it now: it is not shown again.\n", k.Text)
	}
}
