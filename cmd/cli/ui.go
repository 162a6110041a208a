package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"sluice/conf"
)

func newUI() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ui",
		Short: "Print a link that opens the admin UI, signed in",
		Long: `ui prints the address of the gateway's admin UI. The first visitor who opens it is
signed in with the role of your token. The link works once, and not after the time in --for.`,
		Example: "  sluice ui\n  sluice ui --admin https://sluice.example.com --token @token",
		Args:    NoArgs,
	}
	a := newAPI(cmd)
	lasts := cmd.Flags().Duration("for", 5*time.Minute, "how long the link is valid, at most 24h")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		address, err := a.signInLink(cmd.Context(), *lasts)
		if err != nil {
			return err
		}
		fmt.Fprintln(a.out.Text(cmd), address)
		return a.out.Result(cmd, members{"url": address})
	}
	return cmd
}

// SignInLink returns an address that signs its first visitor in to the gateway whose admin listener has the URL base.
func SignInLink(ctx context.Context, base string, token conf.Secret, lasts time.Duration) (string, error) {
	return (&Target{base: base, secret: token, http: http.DefaultClient}).signInLink(ctx, lasts)
}

func (t *Target) signInLink(ctx context.Context, lasts time.Duration) (string, error) {
	var made struct{ Path string }
	err := t.Call(ctx, http.MethodPost, "/api/v1/session:link", members{"for": lasts.String()}, &made)
	return cmp.Or(t.page, t.base) + made.Path, err
}
