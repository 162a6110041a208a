package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/timetext"
	adminapi "sluice/node/admin/api"
	"sluice/node/admin/auditapi"
	"sluice/tenant/store"
)

func newAudit() *cobra.Command {
	cmd := newCommand("audit", "Show who changed what, newest first")
	cmd.Example = `  sluice config audit --kind tenant --id acme -o yaml
  sluice config audit --since 24h --operator 'auth0|ann'`
	a := newAPI(cmd)
	f := cmd.Flags()
	f.String("kind", "", "only changes of this kind: tenant, account, tier, key, ban, bypass")
	f.String("id", "", "only changes of the object with this id")
	f.String("operator", "", "only changes by this operator")
	f.String("since", "", "start: 24h or 7d ago, today, yesterday, or a time such as 2026-12-31T18:00:00Z")
	f.String("until", "", "end, in the same format")
	f.Int("limit", 50, "how many, at most 1000")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		path := withFlags("/api/v1/audit", cmd, "kind", "id", "operator", "limit")
		for _, flag := range []string{"since", "until"} {
			at, err := timeParameter(textOf(cmd, flag))
			if err != nil {
				return Usagef("--%s: %w", flag, err)
			}
			path = withQuery(path, flag, at)
		}
		var page adminapi.List[store.Entry]
		if err := a.get(cmd.Context(), path, &page); err != nil {
			return err
		}
		if page.Next != "" {
			defer a.noteEarlier(cmd, plural(len(page.Items), "change"))
		}
		return a.out.print(cmd.OutOrStdout(), page.Items, func(w io.Writer) {
			names := displayNames(cmd.Context(), a.Target)
			fmt.Fprintln(w, "TIME\tOPERATOR\tFROM\tACTION\tWHAT\tSTATUS\tREASON")
			for _, e := range page.Items {
				what := "-"
				if e.Kind != "" {
					what = e.Kind + " " + e.ID
				}
				row(w, e.Time.Format(time.RFC3339), e.Operator+names[e.Operator], e.Address, e.Action, what, e.Status,
					orDash(e.Reason))
			}
		})
	}
	return cmd
}

// displayNames returns what to write after an operator's name: the name that the admin UI shows, if it is another.
func displayNames(ctx context.Context, t *Target) map[string]string {
	var seen struct{ Items []auditapi.SeenOperator }
	_ = t.get(ctx, "/api/v1/operators", &seen) // the entries can be shown without these names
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
	if at, err := timetext.ParsePast(text, time.Now()); err == nil {
		return at.Format(time.RFC3339Nano), nil
	}
	ago, err := conf.ParseDuration(text)
	if err != nil {
		return "", fmt.Errorf("%q is neither a time such as yesterday or 2026-12-31T18:00:00Z nor a duration such as 24h",
			text)
	}
	return time.Now().Add(-ago.Std()).UTC().Format(time.RFC3339), nil
}
