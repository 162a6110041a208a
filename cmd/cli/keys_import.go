package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"sluice/internal/textfile"
	"sluice/node/admin/keyapi"
	"sluice/tenant/auth"
)

// maxKeyFile bounds a file with keys, in bytes.
const maxKeyFile = 64 << 20

// shortKey is the length below which a key can be guessed.
const shortKey = 16

func keyImport(a api) *cobra.Command {
	cmd := newCommand("import FILE", "Take over the keys of another gateway")
	cmd.Long = `import makes existing keys valid here, so that their owners need no new ones. FILE, or - for standard
input, is Kong's declarative configuration or its response to GET /key-auths; APISIX's apisix.yaml or its
response to GET /apisix/admin/consumers; Tyk's response to GET /tyk/keys; or CSV with the columns tenant,
name, and key or hash. A consumer becomes a tenant. Flags apply to all keys, unless the file says
otherwise. Keys that exist already or were revoked here stay as they are, so the command can be repeated.
First delete the rows of keys that the other gateway has revoked, disabled or let expire, or they become
valid again.`
	cmd.Example = `  sluice key import kong.yaml
  sluice key import tyk-keys.json --tenant acme --hash murmur128 --route '/api/*'`
	tenant := cmd.Flags().String("tenant", "", "tenant of the keys for which the file names none")
	algorithm := cmd.Flags().String("hash", "",
		"how the file's hashes were made: sha256, murmur128, murmur64 or murmur32; none for Tyk without hash_keys")
	dry := cmd.Flags().Bool("dry-run", false, "say what would become of each key, and import none")
	ignored := cmd.Flags().StringArray("ignore-column", nil, "title or number of a column that is safe to ignore")
	restore := cmd.Flags().Bool("restore-revoked", false, "make keys of the file valid again that were revoked here")
	addKeyFlags(addCreate(cmd))
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		common, err := keySettings(cmd)
		if err != nil {
			return err
		}
		data, err := readText(cmd.InOrStdin(), args[0], maxKeyFile)
		if errors.As(err, new(*textfile.EncodingError)) {
			return fmt.Errorf("%w; from a spreadsheet, export CSV in UTF-8", err)
		}
		if err != nil {
			return err
		}
		keys, leftOut, err := parseOldKeys(data, *algorithm, *ignored)
		if err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		if len(leftOut) > 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "columns that are left out:", strings.Join(leftOut, ", "))
		}
		for i := range keys {
			keys[i].tenant = cmp.Or(keys[i].tenant, *tenant)
			keys[i].name = cmp.Or(keys[i].name, textOf(cmd, "name"), "imported")
		}
		run := &keyRun{cmd: cmd, api: a, common: common, dry: *dry, restore: *restore}
		if err := run.check(keys); err != nil {
			return err
		}
		return run.finish(keys)
	}
	return cmd
}

// keyRun imports keys in two passes. The first has the gateway check each key, and is the same for a dry run. So a dry
// run says what the import does.
type keyRun struct {
	cmd     *cobra.Command
	api     api
	common  members // settings of all keys
	dry     bool
	restore bool // revoked keys become valid again
}

// check sets the problem, the id and the tenant's id of each key, and whether it exists or was revoked.
func (r *keyRun) check(keys []oldKey) error {
	owners := map[string]string{}
	for i := range keys {
		keys[i].problem = keys[i].check(owners)
	}
	tenants := map[string]string{} // ids by what the file says
	ids := map[string]bool{}
	isFirst := true
	for i := range keys {
		k := &keys[i]
		if k.problem != nil {
			continue
		}
		written := k.tenant
		k.tenant = cmp.Or(tenants[written], written)
		err := r.send(k, true, tenants[written] != "" || isSet(r.cmd, "create"))
		hasNoGateway := isFirst && err != nil && statusOf(err) == 0
		if hasNoGateway && r.dry {
			fmt.Fprintf(r.cmd.ErrOrStderr(), "only the file was checked, and the gateway may reject more keys: %s\n",
				inPlainWords(err))
			return nil
		}
		if err != nil {
			return err
		}
		isFirst = false
		if k.id != "" && !k.revoked {
			tenants[written] = k.tenant
			k.exists = ids[k.id]
			ids[k.id] = true
		}
	}
	return nil
}

// send imports a key, or with dry only has it checked, and notes the result in k. The error is not the key's fault.
func (r *keyRun) send(k *oldKey, dry, create bool) error {
	var made keyapi.Key
	path := withSwitch("/api/v1/keys", "dry_run", dry)
	path = withSwitch(path, "create", create)
	path = withSwitch(path, "by_name", !create && isSet(r.cmd, "by-name")) // with create, the id has replaced the name
	// Also false is sent, because a gateway that does not know the parameter must fail: it would restore revoked keys.
	path = withQuery(path, "restore_revoked", strconv.FormatBool(r.restore))
	err := r.api.Call(r.cmd.Context(), http.MethodPost, path, k.body(r.common), &made)
	known, isKnown := knownKey(err)
	switch {
	case err == nil:
		k.id, k.tenant = made.ID, made.Tenant
	case isKnown && strings.Contains(known, keyapi.KeyStaysRevoked):
		k.id, _, _ = strings.Cut(known, ".")
		k.revoked = true
	case isKnown:
		k.exists = true
	case statusOf(err) == http.StatusUnprocessableEntity:
		k.problem = err
	default:
		return err
	}
	return nil
}

// importedKey says what became of a key of the file, or in a dry run what would.
type importedKey struct {
	Place   string `json:"place"`
	ID      string `json:"id,omitempty"`
	Tenant  string `json:"tenant"`
	Name    string `json:"name"`
	Result  string `json:"result"` // imported, exists, revoked or refused
	Problem string `json:"problem,omitempty"`
}

// finish imports the keys one by one, unless the run is dry, and says what became of each. A key that is refused does
// not stop the others.
func (r *keyRun) finish(keys []oldKey) error {
	out, notes := r.api.out.Text(r.cmd), r.cmd.ErrOrStderr()
	results := make([]importedKey, len(keys))
	var done, existing, revoked, refused, weak int
	for i := range keys {
		k := &keys[i]
		if !r.dry && k.problem == nil && !k.exists && !k.revoked {
			if err := r.send(k, false, true); err != nil {
				return fmt.Errorf("after %d of %d keys: %w", i, len(keys), err)
			}
		}
		results[i] = importedKey{Place: k.place, ID: k.id, Tenant: k.tenant, Name: k.name, Result: "imported"}
		switch {
		case k.problem != nil:
			refused++
			results[i].Result = "refused"
			results[i].Problem = k.problem.Error()
			fmt.Fprintln(notes, noControls(fmt.Sprintf("%s: not imported: %v", k.place, k.problem)))
		case k.revoked:
			revoked++
			results[i].Result = "revoked"
			fmt.Fprintln(notes, noControls(fmt.Sprintf("%s: skipped: the key %s (%s, %s) was revoked here",
				k.place, k.id, k.tenant, k.name)))
		case k.exists:
			existing++
			results[i].Result = "exists"
		default:
			done++
			if k.guessable() {
				weak++
			}
			fmt.Fprintln(out, noControls(fmt.Sprintf("%-12s  %s  %s", orDash(k.id), k.tenant, k.name)))
		}
	}
	if r.dry {
		fmt.Fprintf(notes, "%d to import, %d exist already; nothing was imported\n", done, existing)
	} else {
		fmt.Fprintf(notes, "%d imported, %d existed already\n", done, existing)
	}
	if revoked > 0 {
		fmt.Fprintf(notes, "%d skipped as revoked; --restore-revoked makes such keys valid again\n", revoked)
	}
	if weak > 0 {
		fmt.Fprintf(notes, "%d can be guessed, with fewer than %d characters or a hash of 32 bits: rotate them soon\n",
			weak, shortKey)
	}
	if err := r.api.out.Result(r.cmd, results); err != nil {
		return err
	}
	if refused > 0 {
		return fmt.Errorf("%d of %d keys were not imported", refused, len(keys))
	}
	return nil
}

// knownKey reports whether an error says that the gateway knows the key already, and returns its text from the id on.
func knownKey(err error) (string, bool) {
	e, ok := errors.AsType[*apiError](err)
	if !ok || e.Status != http.StatusConflict {
		return "", false
	}
	return strings.CutPrefix(e.Detail, keyapi.KeyExists)
}

// guessable reports whether the key, or its hash, is too short.
func (k *oldKey) guessable() bool {
	short := k.text != "" && len(k.text) < shortKey
	return short || strings.HasPrefix(k.hash, "murmur32:")
}

// check returns why the key must not be imported. owners has the tenants of the keys before it.
func (k *oldKey) check(owners map[string]string) error {
	if k.problem != nil {
		return k.problem
	}
	for _, reference := range []string{"{vault://", "$env://", "$secret://", "${"} {
		if strings.HasPrefix(strings.ToLower(k.text), reference) {
			return errors.New("the key refers to a variable or a vault: replace the reference with the secret itself")
		}
	}
	secret := k.text + "\x00" + k.hash
	first, seen := owners[secret]
	switch {
	case k.text == "" && k.hash == "":
		return errors.New("it has neither a key nor a hash")
	case k.tenant == "":
		return errors.New("it has no tenant: name one with --tenant")
	case seen && first != k.tenant && auth.Placeholder(k.text) == "": // the gateway says what is wrong with those
		return fmt.Errorf("the tenant %s has the same key", first)
	}
	owners[secret] = k.tenant
	return nil
}

// body returns the body of the call that imports the key.
func (k *oldKey) body(common members) members {
	body := maps.Clone(common)
	if k.settings["expires"] != nil || k.settings["for"] != nil {
		delete(body, "expires")
		delete(body, "for")
	}
	maps.Copy(body, k.settings)
	body["tenant"] = k.tenant
	body["name"] = k.name
	if k.text != "" {
		body["key"] = k.text
	}
	if k.hash != "" {
		body["hash"] = k.hash
	}
	return body
}
