package cli

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// maxSuggestions is the most commands that a hint names. A word that fits more of them, such as list, tells nothing.
const maxSuggestions = 3

// didYouMean returns the end of the error for a word that is no subcommand of cmd, or "" if no command fits the word.
func didYouMean(cmd *cobra.Command, word string) string {
	if !cmd.HasSubCommands() {
		return ""
	}
	// The best evidence comes first.
	candidates := [][]string{
		subcommandsFor(cmd, word),
		commandsNamed(cmd, word),
		misspelledSubcommand(cmd, word),
		commandsNamed(cmd.Root(), word),
	}
	for _, calls := range candidates {
		if len(calls) == 0 || len(calls) > maxSuggestions {
			continue
		}
		for i, call := range calls {
			calls[i] = strconv.Quote(call)
		}
		return "; did you mean " + strings.Join(calls, " or ") + "?"
	}
	return ""
}

// commandsNamed returns the commands below top that end in word. It also accepts a plural, and a dash between a group
// and its subcommand.
func commandsNamed(top *cobra.Command, word string) (calls []string) {
	for cmd := range commandsOf(top) {
		if cmd == top || cmd.Hidden {
			continue
		}
		names := []string{cmd.Name(), cmd.Name() + "s", cmd.Parent().Name() + "-" + cmd.Name()}
		if slices.Contains(names, word) {
			calls = append(calls, cmd.CommandPath())
		}
	}
	return calls
}

// subcommandsFor returns the calls in which word is a flag or the synonym of a verb. It may be both: remove means
// --remove for one network of a list, and delete for the whole list.
func subcommandsFor(cmd *cobra.Command, word string) []string {
	calls := subcommandWithFlag(cmd, word)
	for _, call := range subcommandWithSynonym(cmd, word) {
		if !slices.Contains(calls, call+" --"+word) {
			calls = append(calls, call)
		}
	}
	return calls
}

// subcommandWithFlag returns the call of the subcommand that has word as a flag, if only one has it. Words that name a
// command are left out, because flags such as --route only select objects of that kind.
func subcommandWithFlag(cmd *cobra.Command, word string) (calls []string) {
	for _, child := range cmd.Commands() {
		flag := child.Flags().Lookup(word)
		if flag != nil && !flag.Hidden && !child.Hidden {
			calls = append(calls, child.CommandPath()+" --"+word)
		}
	}
	if len(calls) > 1 || len(commandsNamed(cmd.Root(), word)) > 0 {
		return nil
	}
	return calls
}

// subcommandWithSynonym returns the first subcommand in whose place people try word.
func subcommandWithSynonym(cmd *cobra.Command, word string) []string {
	for _, child := range cmd.Commands() {
		if slices.Contains(child.SuggestFor, word) {
			return []string{child.CommandPath()}
		}
	}
	return nil
}

// misspelledSubcommand returns the first subcommand that begins with word, or differs from it in at most two letters.
func misspelledSubcommand(cmd *cobra.Command, word string) []string {
	cmd.SuggestionsMinimumDistance = 2
	if names := cmd.SuggestionsFor(word); len(names) > 0 {
		return []string{cmd.CommandPath() + " " + names[0]}
	}
	return nil
}
