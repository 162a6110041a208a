package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"sluice/admin"
)

func newSession() *cobra.Command {
	cmd := &cobra.Command{
		Use: "session", Aliases: []string{"sessions"}, Short: "See and end the sessions of browsers",
		Long: `Users who log in at the gateway have sessions, and so do operators on the web page. A session that
is ended is gone on every node at once, with its WebSockets. The person can log in again.`,
		Example: `  sluice session list --tenant acme
  sluice session end --subject ada@acme.example --reason "laptop stolen"
  sluice session end --operators --subject otto@example.com --reason "has left"`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	ended := apiCall[admin.EndedSessions]{target, out, printEndedSessions}
	cmd.AddCommand(
		sessionList(apiCall[admin.BrowserSession]{target, out, printSessions}), sessionEnd(ended), renewSecret(ended))
	return cmd
}

// sessionFlags select sessions.
type sessionFlags struct {
	tenant, subject, application string
	operators                    bool
}

func (s *sessionFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.tenant, "tenant", "", "those of this tenant")
	f.StringVar(&s.subject, "subject", "", "those of the person with this subject or name")
	f.StringVar(&s.application, "application", "", "those of this application of auth.logins")
	f.BoolVar(&s.operators, "operators", false, "those of operators, with their unused links, and not of users")
	cmd.MarkFlagsMutuallyExclusive("operators", "tenant")
	cmd.MarkFlagsMutuallyExclusive("operators", "application")
}

func (s *sessionFlags) collection() string {
	if s.operators {
		return "operator-sessions"
	}
	return "sessions"
}

func sessionList(a apiCall[admin.BrowserSession]) *cobra.Command {
	var s sessionFlags
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List sessions", Args: NoArgs}
	s.add(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		query := filters("tenant", s.tenant, "subject", s.subject, "application", s.application)
		return a.list(cmd, "/api/v1/"+s.collection(), query)
	}
	return cmd
}

func sessionEnd(a apiCall[admin.EndedSessions]) *cobra.Command {
	var s sessionFlags
	var all bool
	cmd := deleteCommand(a.target, "end [SESSION]", "End one session, or those of a tenant, a person or everybody",
		func(id string) string { return resource(s.collection(), id) }, saying("session %s has ended"))
	s.add(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "those of everybody")
	endOne := cmd.RunE
	cmd.Args = func(_ *cobra.Command, args []string) error {
		if some := all || s.tenant+s.subject+s.application != ""; len(args) > 1 || some == (len(args) == 1) {
			return usageError{errors.New("name one session, or select with --tenant, --subject, --application or --all")}
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			return endOne(cmd, args)
		}
		body := map[string]any{"all": all}
		setIfGiven(body, "tenant", s.tenant)
		setIfGiven(body, "subject", s.subject)
		setIfGiven(body, "application", s.application)
		setIfGiven(body, "reason", cmd.Flag("reason").Value.String())
		return a.send(cmd, http.MethodPost, "/api/v1/"+s.collection()+":end", body)
	}
	return cmd
}

func renewSecret(a apiCall[admin.EndedSessions]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "renew-secret", Short: "Replace the secret that seals cookies, which ends every session", Args: NoArgs,
	}
	reason := cmd.Flags().String("reason", "", "reason, for the audit log")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.send(cmd, http.MethodPost, "/api/v1/sessions:renew-secret", map[string]string{"reason": *reason})
	}
	return cmd
}

func printSessions(w io.Writer, list []admin.BrowserSession) {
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
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", s.ID, kind, cmp.Or(s.Tenant, s.Role, "-"),
			strings.Join(strings.Fields(cmp.Or(s.Name, s.Subject)), " "), s.Address,
			relativeTime(s.Began), relativeTime(s.LastSeen))
	}
}

func printEndedSessions(w io.Writer, list []admin.EndedSessions) {
	fmt.Fprintf(w, "sessions ended: %d\n", list[0].Ended)
	if missing := list[0].Missing; len(missing) > 0 {
		fmt.Fprintf(w, "not confirmed by %s, which will follow when they are back\n", strings.Join(missing, ", "))
	}
}
