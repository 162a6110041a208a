package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// formerCommands returns the top-level commands of released versions that are now in another place.
func formerCommands(c Commands) []*cobra.Command {
	silence, _ := newSilence()
	return []*cobra.Command{
		formerly("upgrade", "reload --upgrade", newUpgrade()),
		formerly("import", "config import", newImport(c.Compile)),
		formerly("export", "config export", newExport()),
		formerly("apply -f FILE", "config apply", newApply()),
		formerly("audit", "config audit", newAudit()),
		formerly("route", "config route", newRoute(c)),
		formerly("database", "cluster database", c.Database()),
		formerly("lost-change", "cluster lost-change", newLostChange()),
		formerly("session", "tenant session", newSession(), "sessions"),
		formerly("bypass", "tenant bypass", newBypass()),
		formerly("notice", "tenant notice", newNotice()),
		formerly("allow", "ban exception", newBanException()),
		formerly("address-list", "ban address-list", newAddressList()),
		formerly("rule", "waf rule", newRule()),
		formerly("capture", "logs capture", newCapture()),
		formerly("silence", "alert silence", silence),
		formerly("alert-rule", "alert rule", newStoredAlertRule()),
		formerly("login [URL]", "auth login", newLogin()),
		formerly("logout", "auth logout", newLogout()),
		formerly("whoami", "auth whoami", newWhoAmI()),
	}
}

const formerSummary = "The former spelling of sluice "

// formerly turns cmd into the hidden spelling use of a command that is now in another place.
func formerly(use, now string, cmd *cobra.Command, aliases ...string) *cobra.Command {
	cmd.Use = use
	cmd.Aliases = aliases
	cmd.Short = formerSummary + now
	if cmd.Long != "" {
		cmd.Long = cmd.Short + ".\n\n" + cmd.Long
	}
	cmd.Hidden = true
	return cmd
}

// addFormerFlag adds a hidden name for the flag now.
func addFormerFlag(cmd *cobra.Command, name, now string) {
	f := cmd.Flag(now)
	cmd.Flags().AddFlag(&pflag.Flag{
		Name: name, Usage: "the former spelling of --" + now, Hidden: true,
		Value: f.Value, DefValue: f.DefValue, NoOptDefVal: f.NoOptDefVal,
	})
}

// rejectedIn returns the title of rejections in the table of cmd. Former spellings keep their tables, for scripts.
func rejectedIn(cmd *cobra.Command) string {
	for ; cmd != nil; cmd = cmd.Parent() {
		if strings.HasPrefix(cmd.Short, formerSummary) {
			return "refused"
		}
	}
	return "rejected"
}
