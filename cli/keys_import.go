package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"sluice/admin"
)

// maxKeyFile bounds a file with keys, in bytes.
const maxKeyFile = 64 << 20

// shortKey is the length below which a key can be guessed.
const shortKey = 16

func keyImport(target *Target) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Take over the keys of another gateway",
		Args:  exactlyOne("FILE"),
		Long: `import makes existing keys valid here, so that their owners need no new ones. FILE, or - for standard
input, is Kong's declarative configuration or its response to GET /key-auths; APISIX's apisix.yaml or its
response to GET /apisix/admin/consumers; Tyk's response to GET /tyk/keys; or CSV with the columns tenant,
name, and key or hash. A consumer becomes a tenant. Flags apply to all keys, unless the file says
otherwise. Keys that exist already stay as they are, so the command can be repeated.`,
		Example: `  sluice key import kong.yaml
  sluice key import tyk-keys.json --tenant acme --hash murmur128 --route '/api/*'`,
	}
	tenant := cmd.Flags().String("tenant", "", "tenant of the keys for which the file names none")
	algorithm := cmd.Flags().String("hash", "",
		"how the file's hashes were made: sha256, murmur128, murmur64 or murmur32; none for Tyk without hash_keys")
	dry := cmd.Flags().Bool("dry-run", false, "only list the keys that the file has")
	addKeyFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		common, err := keySettings(cmd)
		if err != nil {
			return err
		}
		data, err := readText(cmd.InOrStdin(), args[0], maxKeyFile)
		if err != nil {
			return err
		}
		keys, err := parseOldKeys(data, *algorithm)
		if err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		if *dry {
			target = nil
		} else if err := target.connect(); err != nil {
			return err
		}
		for i := range keys {
			keys[i].tenant = cmp.Or(keys[i].tenant, *tenant)
			keys[i].name = cmp.Or(keys[i].name, textOf(cmd, "name"), "imported")
		}
		return importKeys(cmd, target, keys, common)
	}
	return cmd
}

// importKeys sends the keys one by one, and says what became of each. A key that is refused does not stop the others.
// Without a target, it only lists them.
func importKeys(cmd *cobra.Command, target *Target, keys []oldKey, common members) error {
	out, notes := cmd.OutOrStdout(), cmd.ErrOrStderr()
	owners := map[string]string{}
	var done, existing, refused, weak int
	for _, k := range keys {
		made := admin.Key{}
		err := k.check(owners)
		if err == nil && target != nil {
			err = target.Call(cmd.Context(), http.MethodPost, "/api/v1/keys", k.body(common), &made)
			if isExistingKey(err) {
				existing++
				continue
			}
			if err != nil && statusOf(err) != http.StatusUnprocessableEntity {
				return fmt.Errorf("after %d of %d keys: %w", done+existing+refused, len(keys), err)
			}
		}
		if err != nil {
			refused++
			fmt.Fprintln(notes, noControls(fmt.Sprintf("%s: not imported: %v", k.place, err)))
			continue
		}
		done++
		if k.guessable() {
			weak++
		}
		fmt.Fprintln(out, noControls(fmt.Sprintf("%-12s  %s  %s", orDash(made.ID), k.tenant, k.name)))
	}
	if target == nil {
		fmt.Fprintf(notes, "%d found; nothing was imported\n", done)
	} else {
		fmt.Fprintf(notes, "%d imported, %d existed already\n", done, existing)
	}
	if weak > 0 {
		fmt.Fprintf(notes, "%d can be guessed, with fewer than %d characters or a hash of 32 bits: rotate them soon\n",
			weak, shortKey)
	}
	if refused > 0 {
		return fmt.Errorf("%d of %d keys were not imported", refused, len(keys))
	}
	return nil
}

// isExistingKey reports whether an error says that the gateway has the key already.
func isExistingKey(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.Status == http.StatusConflict && strings.HasPrefix(e.Detail, admin.KeyExists)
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
			return errors.New("the key refers to a variable or a vault: write the text that it stands for")
		}
	}
	secret := k.text + "\x00" + k.hash
	first, seen := owners[secret]
	switch {
	case k.text == "" && k.hash == "":
		return errors.New("it has neither a key nor a hash")
	case k.tenant == "":
		return errors.New("it has no tenant: name one with --tenant")
	case seen && first != k.tenant:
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
