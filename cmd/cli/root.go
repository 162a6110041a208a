// Package cli is the command line of sluice, with the commands that ask a running gateway by its admin API.
//
// It imports no package of the data path: what a command needs from there is a call of the API, or is passed in
// with [Commands]. internal/archtest checks that.
package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/telemetry"
)

// Exit codes of every command.
const (
	exitRefused = 1 // the command ran, and its result is negative
	exitUsage   = 2 // the command line is wrong
)

// ErrReported is returned by a command that has already reported the error to the user.
var ErrReported = errors.New("reported")

// usageError marks errors in the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// Usagef returns an error in the command line.
func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// Commands are the parts of the command line that need more than the admin API.
type Commands struct {
	Build   telemetry.Build
	Compile func(*conf.Document) conf.Problems // finds what is wrong with a valid document
	Offline func(*conf.Document) (Offline, error)

	Demo, Serve, Drain, Database *cobra.Command
}

// Run runs the command that args name, and returns the exit code of the process.
func Run(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetArgs(args)
	called, err := root.ExecuteContextC(ctx)
	if err == nil {
		err = unknownSubcommand(called) // with --help, Cobra checks no arguments
	}
	_, isUsage := errors.AsType[usageError](err)
	switch {
	case err == nil:
		return 0
	case errors.Is(err, ErrReported):
		return exitRefused
	case isUsage:
		root.PrintErrf("sluice: %s\nSee '%s --help'.\n", inPlainWords(err), called.CommandPath())
		return exitUsage
	}
	root.PrintErrf("sluice: %s\n", inPlainWords(err))
	return exitRefused
}

// New returns the command sluice with all its subcommands.
func New(c Commands) *cobra.Command {
	cobra.EnableTraverseRunHooks = true
	cobra.EnableCommandSorting = false // help lists the commands in the order in which they are usually needed
	root := &cobra.Command{
		Use:           "sluice",
		Short:         "An API gateway for multi-tenant platforms",
		Long:          "sluice routes, authenticates and limits the requests of many tenants. To try it: sluice demo",
		SilenceErrors: true,
		SilenceUsage:  true,
		Version:       c.Build.String(),
	}
	Group(root).SetVersionTemplate("{{.Version}}\n")
	root.SetFlagErrorFunc(flagError)
	root.PersistentPreRunE = checkRequiredFlags
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, cmd := range commands {
			cmd.GroupID = title
			root.AddCommand(cmd)
		}
	}
	group("Run a gateway", c.Demo, newInit(c.Compile), newCheck(c), c.Serve, newReload(), c.Drain,
		newConfig(c), newService(), newCluster(c.Database))
	group("Tenants and their limits", newTenant(), newTier(), newKey(), newUsage())
	group("Security", newBan(), newFirewall(), newAuth())
	group("See what happens", newStatus(), newUI(), newTop(), newLogs(), newExplain(), newAlertCommands())
	root.AddCommand(newVersion(c.Build), newManual(), newCheckUnit(c.Compile))
	shortenHelp(root)
	addVerbs(root)
	completeNames(root)
	return root
}

// Group makes cmd a command that only has subcommands, and returns it.
func Group(cmd *cobra.Command) *cobra.Command {
	cmd.Args = NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	return cmd
}

// NoArgs rejects positional arguments. The error names the first one, and the commands that it may mean.
func NoArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return Usagef("%s does not know what %q means%s", cmd.CommandPath(), args[0], didYouMean(cmd, args[0]))
}

// unknownSubcommand returns the error for a word that stands in the place of a subcommand of cmd, or nil.
func unknownSubcommand(cmd *cobra.Command) error {
	words := cmd.Flags().Args()
	if !cmd.HasSubCommands() || len(words) == 0 {
		return nil
	}
	if found, _, _ := cmd.Find(words[:1]); found != cmd {
		return nil // in "sluice --help tenant", Cobra does not look for a subcommand
	}
	if err := cmd.ValidateArgs(words); err != nil {
		return usageError{err} // Cobra's own command completion returns an error without a type
	}
	return nil
}
