package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"sluice/conf"
)

func newConfig(c Commands) *cobra.Command {
	var onDisk bool
	cmd := newCommand("config", "Show the configuration in force; import one; export, apply and audit policies")
	cmd.SuggestFor = []string{"dump", "show", "effective", "adapt", "migrate", "convert"}
	cmd.Long = `config prints the configuration that the running gateway uses, as one document: with all included
files, with the values of variables, and with every default, which a comment marks. Secrets are
[redacted]. With --on-disk it prints in the same form what the files say now, like nginx -T, and
needs no gateway.`
	cmd.Example = `  sluice config
  sluice config -o json | jq .routes
  diff <(sluice config) <(sluice config --on-disk)`
	target := AddTarget(cmd)
	out := AddOutput(cmd)
	cmd.Flags().BoolVar(&onDisk, "on-disk", false, "read the files, and do not ask the gateway")
	keepFlagsLocal(cmd)
	cmd.AddCommand(newRoute(c), newImport(c.Compile), newExport(), newApply(), newAudit())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		read := configInForce
		if onDisk {
			read = configOnDisk
		}
		text, err := read(cmd, target)
		if err != nil {
			return err
		}
		if out.format != "json" {
			_, err := printable{cmd.OutOrStdout()}.Write(text)
			return err
		}
		var tree map[string]any
		if err := yaml.Unmarshal(text, &tree); err != nil {
			return fmt.Errorf("decode the configuration: %w", err)
		}
		return out.print(cmd.OutOrStdout(), tree, nil)
	}
	return cmd
}

// configInForce also says on standard error when the gateway has refused the files on disk.
func configInForce(cmd *cobra.Command, target *Target) ([]byte, error) {
	var text []byte
	if err := target.get(cmd.Context(), "/api/v1/config", &text); err != nil {
		return nil, err
	}
	var status struct {
		Config struct {
			File     string `json:"file"`
			ReloadOK bool   `json:"last_reload_ok"`
		} `json:"config"`
	}
	if err := target.get(cmd.Context(), "/api/v1/status", &status); err != nil {
		return nil, err
	}
	if !status.Config.ReloadOK {
		fmt.Fprintf(printable{cmd.ErrOrStderr()},
			"The gateway has rejected the last change of %s; sluice reload says why.\n", status.Config.File)
	}
	return text, nil
}

func configOnDisk(_ *cobra.Command, target *Target) ([]byte, error) {
	path := FindConfig(target.Config)
	doc, problems := conf.Load(path)
	if err := PrintProblems(os.Stderr, path, problems); err != nil {
		return nil, err
	}
	if doc == nil {
		return nil, ErrReported
	}
	return conf.Effective(doc)
}
