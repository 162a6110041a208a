package cli

import (
	"iter"

	"github.com/spf13/cobra"
)

// synonyms has the verbs that all kinds of objects share, each with the words that people try in its place. These words
// only lead to a suggestion.
var synonyms = map[string][]string{
	"list":   {"status"},
	"get":    {"show", "view", "describe"},
	"create": {"add", "new", "on", "start", "enable"},
	"set":    {"update", "edit", "change", "create", "add", "new"},
	"delete": {"remove", "revoke", "off", "stop", "end", "disable"},
}

// aliases has the words that work in place of a verb, because people type them by habit.
var aliases = map[string][]string{"list": {"ls"}, "delete": {"rm"}}

// addVerbs gives all commands their aliases, and lets the error for a synonym name the verb.
func addVerbs(root *cobra.Command) {
	for cmd := range commandsOf(root) {
		cmd.Aliases = aliases[cmd.Name()]
		cmd.SuggestFor = append(cmd.SuggestFor, synonyms[cmd.Name()]...)
	}
}

// commandsOf yields root and all commands below it, the nearest first.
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
