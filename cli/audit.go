package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"sluice/admin"
	"sluice/conf"
	"sluice/store"
)

func newAudit() *cobra.Command {
	var kind, id, operator, since, until string
	var limit int
	cmd := &cobra.Command{
		Use: "audit", Short: "Show who changed what, newest first", Args: NoArgs,
		Example: "  sluice audit --kind tenant --id acme -o yaml\n  sluice audit --since 24h --operator 'auth0|ann'",
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&kind, "kind", "", "only changes of this kind: tenant, tier, key, ban, bypass")
	f.StringVar(&id, "id", "", "only changes of the object with this id")
	f.StringVar(&operator, "operator", "", "only changes by this operator")
	f.StringVar(&since, "since", "", "start: 24h or 7d ago, or a time such as 2026-12-31T18:00:00Z")
	f.StringVar(&until, "until", "", "end, in the same format")
	f.IntVar(&limit, "limit", 50, "how many, at most 1000")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		client, err := target.Client()
		if err != nil {
			return err
		}
		var page struct {
			Items []store.Entry `json:"items"`
		}
		for flag, text := range map[string]*string{"since": &since, "until": &until} {
			if *text, err = timeParameter(*text); err != nil {
				return usageError{fmt.Errorf("--%s: %w", flag, err)}
			}
		}
		query := filters("kind", kind, "id", id, "operator", operator, "since", since, "until", until, "limit", fmt.Sprint(limit))
		if _, err := client.Call(cmd.Context(), http.MethodGet, "/api/v1/audit?"+query.Encode(), nil, &page); err != nil {
			return err
		}
		return out.print(cmd.OutOrStdout(), page.Items, func(w io.Writer) {
			names := displayNames(cmd.Context(), client)
			fmt.Fprintln(w, "TIME\tOPERATOR\tFROM\tACTION\tWHAT\tSTATUS\tREASON")
			for _, e := range page.Items {
				what := "-"
				if e.Kind != "" {
					what = e.Kind + " " + e.ID
				}
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n",
					e.Time.Format(time.RFC3339), e.Operator+names[e.Operator], e.Address, e.Action, what, e.Status, orDash(e.Reason))
			}
		})
	}
	return cmd
}

// displayNames returns what to write after an operator's name: the name that the web page shows, if it is another.
func displayNames(ctx context.Context, client *Client) map[string]string {
	var seen struct{ Items []admin.SeenOperator }
	_, _ = client.Call(ctx, http.MethodGet, "/api/v1/operators", nil, &seen) // an earlier version knows none
	names := map[string]string{}
	for _, o := range seen.Items {
		if o.Display != o.Name {
			names[o.Name] = " (" + o.Display + ")"
		}
	}
	return names
}

// timeParameter returns a time in the API's format. text is a time, or how long ago it was.
func timeParameter(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	if _, err := time.Parse(time.RFC3339, text); err == nil {
		return text, nil
	}
	ago, err := conf.ParseDuration(text)
	if err != nil {
		return "", fmt.Errorf("%q is neither a time such as 2026-12-31T18:00:00Z nor a duration such as 24h", text)
	}
	return time.Now().Add(-ago.Std()).UTC().Format(time.RFC3339), nil
}
