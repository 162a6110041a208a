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
			indentExamples(root)
			return doc.GenManTree(root, &doc.GenManHeader{Source: "sluice", Manual: "sluice"}, args[0])
		},
	}
}

// indentExamples marks the indented lines of all descriptions as code in Markdown, from which the pages are made.
func indentExamples(cmd *cobra.Command) {
	cmd.Long = strings.ReplaceAll(cmd.Long, "\n  ", "\n      ")
	for _, c := range cmd.Commands() {
		indentExamples(c)
	}
}
