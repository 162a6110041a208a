package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"sluice/node/admin/sessionapi"
)

func newSession() *cobra.Command {
	cmd := newCommand("session", "See and end the sessions of browsers")
	cmd.Long = `Users who log in at the gateway have sessions, and so do operators in the admin UI. A session that
is ended is gone on every node at once, with its WebSockets. A user must then authenticate at the
identity provider again.`
	cmd.Example = `  sluice tenant session list --tenant acme
  sluice tenant session delete --subject ada@acme.example --reason "laptop stolen"
  sluice tenant session delete --operators --subject otto@example.com --reason "has left"`
	a := oneOf(newAPI(Group(cmd)), printEndedSessions)
	renew := newCommand("renew-secret", "Replace the secret that seals cookies, which ends every session")
	addOptionalReason(renew)
	cmd.AddCommand(
		sessionList(view[sessionapi.BrowserSession]{a.api, printSessions}),
		sessionDelete(a),
		a.posting(renew, func([]string) string { return "/api/v1/sessions:renew-secret" }, "reason"),
	)
	return cmd
}

// addSessionFlags adds the flags that select sessions. It returns a function that returns their collection.
func addSessionFlags(cmd *cobra.Command) (collection func() string) {
	f := cmd.Flags()
	f.String("tenant", "", "sessions of this tenant")
	f.String("subject", "", "sessions of the person with this subject or name")
	f.String("application", "", "sessions of this application of auth.logins")
	operators := f.Bool("operators", false, "sessions and unused login links of operators, in place of users' sessions")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *operators && (f.Changed("tenant") || f.Changed("application")) {
			return Usagef("--operators does not go with --tenant or --application")
		}
		return nil
	}
	return func() string {
		if *operators {
			return "operator-sessions"
		}
		return "sessions"
	}
}

func sessionList(a view[sessionapi.BrowserSession]) *cobra.Command {
	cmd := newCommand("list", "List sessions")
	collection := addSessionFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.list(cmd, withFlags("/api/v1/"+collection(), cmd, "tenant", "subject", "application"))
	}
	return cmd
}

func sessionDelete(a view[sessionapi.EndedSessions]) *cobra.Command {
	cmd := newCommand("delete [SESSION]", "End one session, or those of a tenant, a person or everybody")
	collection := addSessionFlags(cmd)
	all := cmd.Flags().Bool("all", false, "those of everybody")
	one := func(args []string) string { return resource(collection(), args[0]) }
	endOne := a.deleting(cmd, one, saying("session %s has ended")).RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		selects := *all || len(given(cmd, "tenant", "subject", "application")) > 0
		names := len(args) == 1
		if len(args) > 1 || selects == names {
			return Usagef("name one session, or select with --tenant, --subject, --application or --all")
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			return endOne(cmd, args)
		}
		body := given(cmd, "all", "tenant", "subject", "application", "reason")
		result := a
		if cmd.Flags().Changed("subject") {
			result = oneOf(a.api, printEndedSessionsOfPerson)
		}
		return result.show(cmd, http.MethodPost, "/api/v1/"+collection()+":end", body)
	}
	return cmd
}

func printSessions(w io.Writer, list []sessionapi.BrowserSession) {
	where := "APPLICATION\tTENANT"
	if len(list) > 0 && list[0].Role != "" {
		where = "KIND\tROLE"
	}
	fmt.Fprintf(w, "SESSION\t%s\tPERSON\tFROM\tBEGAN\tLAST SEEN\n", where)
	for _, s := range list {
		kind := cmp.Or(s.Application, "session")
		if s.Link {
			kind = "link"
		}
		person := strings.Join(strings.Fields(cmp.Or(s.Name, s.Subject)), " ")
		row(w, s.ID, kind, cmp.Or(s.Tenant, s.Role, "-"), person, s.Address, relativeTime(s.Began),
			relativeTime(s.LastSeen))
	}
}

func printEndedSessions(w io.Writer, e *sessionapi.EndedSessions) {
	fmt.Fprintf(w, "sessions ended: %d\n", e.Ended)
	if missing := e.Missing; len(missing) > 0 {
		fmt.Fprintf(w, "not confirmed by %s, which will end them once reachable\n", strings.Join(missing, ", "))
	}
}

func printEndedSessionsOfPerson(w io.Writer, e *sessionapi.EndedSessions) {
	printEndedSessions(w, e)
	fmt.Fprintln(w, "if a device is lost, end the person's sessions at the identity provider, too")
}
