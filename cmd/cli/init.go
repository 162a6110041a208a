package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"sluice/cmd/importer/openapi"
	"sluice/conf"
)

func newInit(compile func(*conf.Document) conf.Problems) *cobra.Command {
	f := newFile{end: moreSettings}
	var issuer issuerFlags
	var prefix string
	cmd := &cobra.Command{
		Use:   "init [SERVICE]",
		Short: "Write a configuration to start from",
		Long: `init writes the configuration for a service. SERVICE is the URL of the running service, or the URL
or the file of its OpenAPI document.

With --token -, init reads an access token from standard input, and writes two files. api.yaml has
the token's issuer, three tiers, the service, its routes and tests, and also goes to production.
sluice.yaml includes it, and is for this machine. Only health checks are open without a token. init
neither verifies nor saves the token, so an expired one will do. Without a token at hand, give
--issuer and --audience. If sluice.yaml already includes api.yaml, even --force keeps it.

With --prefix, init adds a further service to these files. For /billing, it writes api-billing.yaml,
and changes no other file.

Without these flags, init writes only sluice.yaml, with a quota for each address and without
authentication. It has a route for each path of the document, and one for all other paths. The
document names the endpoints in usage and logs. Invalid requests are reported but not rejected.`,
		Example: `  sluice init http://127.0.0.1:8000 --token -
  sluice init http://127.0.0.1:8000 --issuer https://acme.eu.auth0.com/ --audience https://api.acme.example
  sluice init http://127.0.0.1:8001 --prefix /billing
  sluice init http://127.0.0.1:8000`,
		Args: argsFrom(0, 1, "at most one SERVICE"),
	}
	f.add(cmd)
	issuer.add(cmd)
	cmd.Flags().StringVar(&prefix, "prefix", "", "add the service to the files of an earlier init, below this `PATH`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		service := ""
		if len(args) == 1 {
			service = args[0]
		}
		if err := issuer.check(cmd, service, f.path, prefix); err != nil {
			return err
		}
		if cmd.Flags().Changed("prefix") {
			if issuer.given() {
				return Usagef("--prefix takes the issuer of api.yaml; leave out --token, --issuer and --audience")
			}
			return f.withPrefix(cmd, prefix, service, compile)
		}
		if issuer.given() {
			return f.withIssuer(cmd, &issuer, service, compile)
		}
		if err := f.checkOverwrite(); err != nil {
			return err
		}
		if len(args) == 1 {
			return f.fromDocument(cmd, service, compile)
		}
		return f.fromNothing(cmd)
	}
	return cmd
}

// fromNothing writes the file for a service of which nothing is known.
func (f *newFile) fromNothing(cmd *cobra.Command) error {
	if err := f.write(cmd, startingFile); err != nil || f.path == "-" {
		return err
	}
	out := cmd.ErrOrStderr()
	if f.forService() {
		fmt.Fprintf(out, "%s: written\n", f.path)
	} else {
		fmt.Fprintf(out, "%s: change it, and start the gateway with: sluice serve\n", f.path)
		fmt.Fprintln(out, openapi.NoAuthentication)
	}
	fmt.Fprintln(out, openapi.SmallQuota)
	fmt.Fprintln(out, f.tokenAdvice())
	return f.report(cmd, nil)
}

// tokenAdvice is the last line of an init without an issuer.
func (f *newFile) tokenAdvice() string {
	flags := "--token - --force"
	if f.path == "-" {
		flags = "--token - and a file in --config"
	}
	return "For quotas by tenant, run init again with " + flags + ", and paste an access token."
}
