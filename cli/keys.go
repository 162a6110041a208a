package cli

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/admin"
	"sluice/auth"
)

func newKey() *cobra.Command {
	cmd := &cobra.Command{
		Use: "key", Short: "Create, import, list, change, rotate and revoke API keys",
		Long: `An API key is for an integration that cannot log in. It belongs to a tenant. Its text is printed
only once, because sluice stores only a hash.`,
		Example: `  sluice key create --tenant acme --name "nightly export" --route export --for 90d
  sluice key rotate 7Hk2mPq9XbLs --overlap 24h
  sluice key revoke 7Hk2mPq9XbLs --reason "found in a repository"`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[admin.Key]{target, out, printKey}
	cmd.AddCommand(keyCreate(a), keyImport(target), keySet(a), keyList(apiCall[admin.Key]{target, out, printKeys}), keyRotate(a), keyRevoke(target),
		&cobra.Command{Use: "get KEY", Short: "Show a key, and when it was last used", Args: exactlyOne("KEY"), RunE: func(cmd *cobra.Command, args []string) error {
			return a.send(cmd, http.MethodGet, resource("keys", keyID(args[0])), nil)
		}})
	return cmd
}

// keyID returns the id in a text that may be a whole key.
func keyID(text string) string {
	const idLen = 12
	prefix, rest, own := strings.Cut(text, "_live_")
	switch {
	case own && (len(rest) == idLen || len(rest) > idLen && prefix == "slc" || auth.ParseKey(prefix, text) != ""):
		return rest[:idLen]
	case len(text) > idLen:
		return auth.ImportedID(auth.HashKey(text))
	}
	return text
}

// keyFlags are the flags for a key's settings.
type keyFlags struct {
	limit                         limitFlags
	name, lasts, expires, notes   string
	permissions, routes, networks []string
}

func (k *keyFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&k.name, "name", "", "purpose of the key")
	f.StringSliceVar(&k.permissions, "permission", nil, "permissions, as in a token")
	f.StringSliceVar(&k.routes, "route", nil, "routes for which it is valid, by name or path; default: all")
	f.StringSliceVar(&k.networks, "address", nil, "networks from which it is valid, such as 192.0.2.0/24; default: all")
	f.StringVar(&k.lasts, "for", "", "how long it is valid, such as 90d; default: forever")
	f.StringVar(&k.expires, "expires", "", "end time instead of --for, such as 2027-01-01T00:00:00Z")
	f.StringVar(&k.notes, "notes", "", "notes")
	k.limit.add(cmd)
}

// body returns the settings that were given. An empty value removes the setting.
func (k *keyFlags) body(cmd *cobra.Command) (map[string]any, error) {
	body := map[string]any{}
	for flag, value := range map[string]string{"name": k.name, "for": k.lasts, "expires": k.expires, "notes": k.notes} {
		switch given := cmd.Flags().Changed; {
		case !given(flag):
		case value != "":
			body[flag] = value
		case flag == "for" && !given("expires"):
			body["expires"] = nil // --for sets expires
		default:
			body[flag] = nil
		}
	}
	networks, err := readNetworks(os.Stdin, k.networks, "allow")
	if err != nil {
		return nil, err
	}
	if cmd.Flags().Changed("permission") {
		body["permissions"] = k.permissions
	}
	if cmd.Flags().Changed("route") {
		body["routes"] = k.routes
	}
	if cmd.Flags().Changed("address") {
		body["addresses"] = networks
	}
	limit, err := k.limit.body()
	if limit != nil {
		body["limit"] = limit
	}
	return body, err
}

func keyCreate(a apiCall[admin.Key]) *cobra.Command {
	var k keyFlags
	var tenant, once string
	cmd := &cobra.Command{Use: "create", Aliases: []string{"add"}, Short: "Create a key, and print its text once", Args: NoArgs}
	cmd.Flags().StringVar(&tenant, "tenant", "", "the key's tenant (required)")
	cmd.Flags().StringVar(&once, "idempotency-key", "", "with the same text, a repeated command creates no new key")
	k.add(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if tenant == "" || k.name == "" {
			return usageError{fmt.Errorf("--tenant and --name are required")}
		}
		body, err := k.body(cmd)
		if err != nil {
			return err
		}
		body["tenant"] = tenant
		return a.send(cmd, http.MethodPost, "/api/v1/keys", body, func(r *http.Request) {
			if once != "" {
				r.Header.Set("Idempotency-Key", once)
			}
		})
	}
	return cmd
}

func keySet(a apiCall[admin.Key]) *cobra.Command {
	var k keyFlags
	var noLimit bool
	cmd := &cobra.Command{
		Use: "set KEY", Short: "Change a key's settings; its text stays", Args: exactlyOne("KEY"),
		Example: "  sluice key set 7Hk2mPq9XbLs --route export --address 192.0.2.0/24\n  sluice key set 7Hk2mPq9XbLs --expires '' --no-limit",
	}
	k.add(cmd)
	cmd.Flags().BoolVar(&noLimit, "no-limit", false, "remove the key's own limit")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := k.body(cmd)
		if err != nil {
			return err
		}
		if noLimit {
			if body["limit"] != nil {
				return usageError{fmt.Errorf("use either --no-limit or --requests")}
			}
			body["limit"] = nil
		}
		if len(body) == 0 {
			return usageError{fmt.Errorf("say what to change: --route, --address, --permission, --for, --requests …")}
		}
		return a.send(cmd, http.MethodPatch, resource("keys", keyID(args[0])), body)
	}
	return cmd
}

func keyList(a apiCall[admin.Key]) *cobra.Command {
	var tenant, q string
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the keys", Args: NoArgs}
	cmd.Flags().StringVar(&tenant, "tenant", "", "only keys of this tenant")
	cmd.Flags().StringVarP(&q, "query", "q", "", "part of the id or name")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.list(cmd, "/api/v1/keys", filters("tenant", tenant, "q", q))
	}
	return cmd
}

func keyRotate(a apiCall[admin.Key]) *cobra.Command {
	var overlap, reason string
	cmd := &cobra.Command{Use: "rotate KEY", Short: "Give a key a new text, and print it once", Args: exactlyOne("KEY")}
	cmd.Flags().StringVar(&overlap, "overlap", "24h", "how long the old text is still accepted; 0s: not at all")
	cmd.Flags().StringVar(&reason, "reason", "", "reason, for the audit log")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := map[string]any{"overlap": overlap}
		setIfGiven(body, "reason", reason)
		return a.send(cmd, http.MethodPost, resource("keys", keyID(args[0]), "/rotate"), body)
	}
	return cmd
}

func keyRevoke(target *Target) *cobra.Command {
	cmd := deleteCommand(target, "revoke KEY", "Revoke a key on every node",
		func(text string) string { return resource("keys", keyID(text)) }, func(text string) string { return "revoked " + keyID(text) })
	cmd.Aliases = []string{"delete"}
	return cmd
}

func printKeys(w io.Writer, list []admin.Key) {
	fmt.Fprintln(w, "KEY\tTENANT\tNAME\tROUTES\tLIMIT\tEXPIRES\tLAST USED")
	for _, k := range list {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", k.ID, k.Tenant, k.Name, orAll(k.Routes), limitText(k.Limit), expiryText(k.Expires), relativeTime(k.LastUsed))
	}
}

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
func printKey(w io.Writer, list []admin.Key) {
	k := list[0]
	printField(w, "key", k.ID)
	printField(w, "name", k.Name)
	printField(w, "tenant", k.Tenant)
	printField(w, "routes", orAll(k.Routes))
	printField(w, "permissions", strings.Join(k.Permissions, " "))
	printField(w, "addresses", orAll(k.Addresses))
	if k.Limit != nil {
		printField(w, "limit", limitText(k.Limit))
	}
	printField(w, "expires", expiryText(k.Expires))
	if r := k.Rotated; r != nil {
		printField(w, "rotated", "the old text is still accepted for "+roundedDuration(time.Until(r.Until)))
	}
	printField(w, "last used", relativeTime(k.LastUsed))
	printField(w, "notes", k.Notes)
	printField(w, "created", relativeTimeBy(k.CreatedAt, k.CreatedBy))
	if k.Text != "" {
		fmt.Fprintf(w, "\n%s\n\nKeep it now: it is not shown again.\n", k.Text)
	}
}
