package cli

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// newManual returns the command that packages are built with. Its pages have the same text as --help.
func newManual() *cobra.Command {
	return &cobra.Command{
		Use:    "manual FOLDER",
		Short:  "Write the manual pages of all commands, for man(1)",
		Hidden: true,
		Args:   exactlyOne("FOLDER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil { // everybody reads manual pages
				return err
			}
			root := cmd.Root()
			root.DisableAutoGenTag = true
			for c := range commandsOf(root) { // the pages are made from Markdown, where deeper lines are code
				c.Long = strings.ReplaceAll(c.Long, "\n  ", "\n      ")
			}
			return doc.GenManTree(root, &doc.GenManHeader{Source: "sluice", Manual: "sluice"}, args[0])
		},
	}
}
