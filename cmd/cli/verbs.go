package cli

import (
	"iter"

	"github.com/spf13/cobra"
)

// synonyms has the verbs that all kinds of objects share, each with the words that people try in its place. Aliases of
// commands are the spellings of released versions, which keep working; these words only lead to a suggestion.
var synonyms = map[string][]string{
	"list":   {"ls"},
	"get":    {"show", "view", "describe"},
	"create": {"add", "new", "on", "start", "enable"},
	"set":    {"update", "edit", "change", "create", "add", "new"},
	"delete": {"remove", "rm", "revoke", "off", "stop", "end", "disable"},
}

// suggestVerbs lets the error for a synonym name the verb.
func suggestVerbs(root *cobra.Command) {
	for cmd := range commandsOf(root) {
		cmd.SuggestFor = append(cmd.SuggestFor, synonyms[cmd.Name()]...)
	}
}

// commandsOf yields root and all commands below it.
func commandsOf(root *cobra.Command) iter.Seq[*cobra.Command] {
	return func(yield func(*cobra.Command) bool) {
		for todo := []*cobra.Command{root}; len(todo) > 0; todo = todo[1:] {
			if !yield(todo[0]) {
				return
			}
			todo = append(todo, todo[0].Commands()...)
		}
	}
}
