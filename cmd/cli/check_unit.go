package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"sluice/conf"
)

// newCheckUnit returns the command with which a package's scripts learn whether the service would start after the
// upgrade. Unlike check, it passes what a start only warns of: failing tests and unsafe settings.
func newCheckUnit(compile func(*conf.Document) conf.Problems) *cobra.Command {
	return &cobra.Command{
		Use:    "check-unit",
		Short:  "Exit with 1 if a start of " + unitName + " would reject its configuration",
		Hidden: true,
		Args:   NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			u := readUnit(cmd.Context())
			if u.masked {
				return nil
			}
			path, err := u.enter()
			if err != nil { // this says nothing about the file, so it must not hold the package back
				fmt.Fprintln(cmd.ErrOrStderr(), "The configuration is not checked:", err)
				return nil
			}
			if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
				return nil // this machine uses only the commands
			}
			result := load(path, u.mayHaveMore, func(doc *conf.Document) conf.Problems {
				doc.Tests = nil
				return compile(doc)
			})
			result.OK = result.Problems.Err() == nil
			if result.OK && len(result.NotChecked) == 0 {
				return nil // the gateway prints the warnings
			}
			if err := result.printProblems(cmd.ErrOrStderr()); err != nil || result.OK {
				return err
			}
			return ErrReported
		},
	}
}
