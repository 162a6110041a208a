package cli

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sluice/internal/must"
)

// members are those of a JSON object for the API.
type members map[string]any

// given returns the named flags as members, with underscores for dashes. It leaves out a text that is empty, unless it
// is required, and any other flag that has its zero value by default.
func given(cmd *cobra.Command, names ...string) members {
	m := members{}
	for _, name := range names {
		f := cmd.Flag(name)
		member := memberFor(name)
		text := f.Value.String()
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case f.Value.Type() == "string":
			if text != "" || f.Annotations[cobra.BashCompOneRequiredFlag] != nil {
				m[member] = text
			}
		case !f.Changed && (isList || text == "0" || text == "false"):
		case isList:
			m[member] = list.GetSlice()
		default:
			m[member] = json.RawMessage(text)
		}
	}
	return m
}

// memberFor returns the API's name for a flag.
func memberFor(flag string) string { return strings.ReplaceAll(flag, "-", "_") }

// changed returns the named flags that were given, as members of a merge patch: an empty text removes a setting.
func changed(cmd *cobra.Command, names ...string) members {
	m := members{}
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			member := memberFor(name)
			m[member] = given(cmd, name)[member]
		}
	}
	return m
}

// with adds a member, and returns m.
func (m members) with(name string, value any) members {
	m[name] = value
	return m
}

// removeIfZero makes a patch remove the members whose flags were given as 0.
func (m members) removeIfZero(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		if cmd.Flags().Changed(name) && textOf(cmd, name) == "0" {
			m[memberFor(name)] = nil
		}
	}
}

// withFlags returns a path with the named flags as further parameters. --query is the parameter q.
func withFlags(path string, cmd *cobra.Command, names ...string) string {
	for _, name := range names {
		for member, value := range given(cmd, name) {
			path = withQuery(path, strings.Replace(member, "query", "q", 1), fmt.Sprintf("%s", value))
		}
	}
	return path
}

// textOf returns the value of a flag.
func textOf(cmd *cobra.Command, name string) string { return cmd.Flag(name).Value.String() }

// isSet reports whether the command has such a flag, and it is true.
func isSet(cmd *cobra.Command, name string) bool {
	return cmd.Flag(name) != nil && textOf(cmd, name) == "true"
}

// addReason adds the required flag --reason.
func addReason(cmd *cobra.Command) {
	cmd.Flags().String("reason", "", "reason, for other operators (required)")
	must.Do(cmd.MarkFlagRequired("reason"))
}

// addOptionalReason adds the flag --reason, which [Target.Call] passes on with every change.
func addOptionalReason(cmd *cobra.Command) {
	cmd.Flags().String("reason", "", "reason, for the audit log")
}

// addDryRun adds the flag --dry-run, which [api.send] passes on.
func addDryRun(cmd *cobra.Command) {
	cmd.Flags().Bool("dry-run", false, "show what would be written, and write nothing")
	cmd.PreRun = announceDryRun
}

// announceDryRun precedes the table of a dry run, which would otherwise look like that of a real change.
func announceDryRun(cmd *cobra.Command, _ []string) {
	if isSet(cmd, "dry-run") && cmd.Flag("output").Value.String() == "table" {
		fmt.Fprintln(cmd.ErrOrStderr(), "Dry run: nothing is changed.")
	}
}

// addCreate adds the flags --create and --by-name, which [api.send] passes on, and returns cmd.
func addCreate(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().Bool("create", false, "accept an unknown tenant id without a question or a warning")
	return addByName(cmd)
}

// addByName adds the flag --by-name, which [api.send] passes on, and returns cmd.
func addByName(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().Bool("by-name", false, "the tenant is a name, and not an id")
	return cmd
}

// addEndFlags adds the two ways to say when something ends.
func addEndFlags(cmd *cobra.Command) {
	cmd.Flags().String("for", "", "how long, such as 30m, 12h or 7d")
	cmd.Flags().String("until", "", "end time instead of --for, such as 2026-12-31 or '2026-12-31 18:00' (UTC)")
}

// keepFlagsLocal keeps the flags that cmd has so far from its subcommands, of which some call no gateway.
func keepFlagsLocal(cmd *cobra.Command) {
	own, shared := cmd.Flags(), cmd.PersistentFlags()
	cmd.ResetFlags()
	cmd.Flags().AddFlagSet(own)
	cmd.Flags().AddFlagSet(shared)
}

// argsFrom requires from least to most arguments, which the error calls what.
func argsFrom(least, most int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			return Usagef("%s takes %s", cmd.CommandPath(), what)
		}
		return nil
	}
}

// addLimitFlags adds the flags that describe a limit.
func addLimitFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Int64("requests", 0, "number of requests in a window")
	f.String("per", "", "the window: 1m, 1h, 1d, or a calendar day, week or month (default 1h)")
	f.String("time-zone", "", "time zone of a calendar window, such as Europe/Berlin (default UTC)")
	f.String("window", "", "sliding (default) or fixed")
	f.String("burst", "", "highest rate, such as 50/s")
	f.Int64("burst-size", 0, "number of requests at once")
	f.Int64("concurrent", 0, "most requests in flight at once, at each node")
}

// givenLimit returns the limit of these flags for the API, or nil when none was given.
func givenLimit(cmd *cobra.Command) (members, error) {
	limit := given(cmd, "requests", "per", "time-zone", "window", "burst")
	if n := must.Get(cmd.Flags().GetInt64("concurrent")); n != 0 {
		limit["concurrent"] = n
	}
	size := must.Get(cmd.Flags().GetInt64("burst-size"))
	switch {
	case len(limit) == 0 && size == 0:
		return nil, nil
	case limit["requests"] == nil:
		return nil, Usagef("a limit needs --requests")
	case size != 0 && limit["burst"] == nil:
		return nil, Usagef("--burst-size needs --burst")
	case size != 0:
		limit["burst"] = members{"rate": limit["burst"], "size": size}
	case limit["burst"] != nil:
		limit["burst"] = members{"rate": limit["burst"]}
	}
	return limit, nil
}

// addResetLimit adds the flag that removes an object's own limit.
func addResetLimit(cmd *cobra.Command, usage string) {
	cmd.Flags().Bool("reset-limit", false, usage)
}

// exactlyOne requires exactly one argument, which the error calls what.
func exactlyOne(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 && args[0] == "" { // such as "$URL" without a value
			return Usagef("%s takes one %s; the given one is empty", cmd.CommandPath(), what)
		}
		return argsFrom(1, 1, "one "+what)(cmd, args)
	}
}
