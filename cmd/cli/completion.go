package cli

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"sluice/internal/must"
)

// nameList says where the API lists the names of a kind.
type nameList struct {
	path            string
	id, description string // members of an item
	searches        bool   // the list may be long, and takes the parameter q
}

// nameLists are by the word for an argument in a command's usage.
var nameLists = map[string]nameList{
	"TENANT":  {path: "/api/v1/usage", id: "tenant", description: "name", searches: true},
	"TIER":    {path: "/api/v1/tiers", id: "name"},
	"ROUTE":   {path: "/api/v1/routes", id: "name", description: "service"},
	"SERVICE": {path: "/api/v1/services", id: "name"},
	"KEY":     {path: "/api/v1/keys", id: "id", description: "name", searches: true},
	"BYPASS":  {path: "/api/v1/bypasses", id: "id", description: "reason"},
	"CAPTURE": {path: "/api/v1/captures", id: "name", description: "reason"},
	"SILENCE": {path: "/api/v1/silences", id: "id", description: "reason"},
}

// flagsWithNames has the flags whose values are in one of nameLists.
var flagsWithNames = map[string]string{"tenant": "TENANT", "tier": "TIER", "route": "ROUTE", "routes": "ROUTE"}

// completionTimeout is how long a shell waits for the gateway.
const completionTimeout = 3 * time.Second

// completeNames lets shells complete the first argument and the flags of all commands with names from the gateway.
func completeNames(root *cobra.Command) {
	for cmd := range commandsOf(root) {
		_, arguments, _ := strings.Cut(cmd.Use, " ")
		first, _, _ := strings.Cut(arguments, " ")
		if list, ok := nameLists[strings.Trim(first, "[]")]; ok {
			cmd.ValidArgsFunction = list.completeArgument
		}
		for flag, kind := range flagsWithNames {
			if cmd.Flags().Lookup(flag) != nil && cmd.Flag("admin") != nil {
				must.Do(cmd.RegisterFlagCompletionFunc(flag, nameLists[kind].complete))
			}
		}
	}
}

func (l nameList) completeArgument(cmd *cobra.Command, args []string, typed string) (
	[]string, cobra.ShellCompDirective,
) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return l.complete(cmd, args, typed)
}

// complete returns the names that begin with what is typed after the last comma. Without a gateway there are none.
func (l nameList) complete(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	start := strings.LastIndexByte(typed, ',') + 1
	before, begun := typed[:start], typed[start:]
	path := l.path
	if l.searches {
		path = withQuery(path, "q", begun, "limit", "1000")
	}
	target := &Target{
		Config: textOf(cmd, "config"), admin: textOf(cmd, "admin"), ca: textOf(cmd, "admin-ca"),
		token: textOf(cmd, "token"),
	}
	var page struct{ Items []map[string]any }
	if err := target.get(ctx, path, &page); err != nil {
		cobra.CompErrorln(inPlainWords(err))
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var choices []string
	for _, item := range page.Items {
		id, _ := item[l.id].(string)
		description, _ := item[l.description].(string)
		choice, about := id, description
		takesName := cmd.Flag("by-name") == nil || isSet(cmd, "by-name") || cmd.Name() == "suspend"
		if l.id == "tenant" && takesName && !strings.HasPrefix(id, begun) {
			choice, about = description, id
		}
		if strings.HasPrefix(choice, begun) && isInert(choice) {
			if !isInert(about) {
				about = ""
			}
			choices = append(choices, cobra.CompletionWithDesc(before+choice, about))
		}
	}
	slices.Sort(choices)
	return slices.Compact(choices), cobra.ShellCompDirectiveNoFileComp
}

// isInert reports whether a name is safe to offer. Names of tenants come from tokens, and some shells' scripts expand
// what they are offered.
func isInert(name string) bool {
	special := func(r rune) bool { return unicode.IsControl(r) || strings.ContainsRune("$`\\\"'<>;&()", r) }
	return name != "" && !strings.ContainsFunc(name, special)
}
