package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"sluice/cmd/importer/apifile"
	"sluice/internal/textfile"
)

// issuerFlags are the flags by which init learns whose tokens the API accepts.
type issuerFlags struct{ token, issuer, audience string }

func (i *issuerFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&i.token, "token", "", "read an access token from standard input; the only value is `-`")
	cmd.Flags().StringVar(&i.issuer, "issuer", "", "in place of --token: the `URL` in the tokens' iss claim")
	cmd.Flags().StringVar(&i.audience, "audience", "", "with --issuer: the API's identifier in the tokens' aud claim")
}

func (i *issuerFlags) given() bool { return *i != issuerFlags{} }

// looksLikeToken matches the beginning of a JWT.
var looksLikeToken = regexp.MustCompile(`\beyJ[\w-]{10,}\.`)

// check returns a usage error for flags that do not fit together. It also finds a token in any of the arguments, before
// another message or a file could repeat it.
func (i *issuerFlags) check(cmd *cobra.Command, others ...string) error {
	flags := cmd.Flags()
	misplaced := slices.ContainsFunc(append(others, i.issuer, i.audience), looksLikeToken.MatchString)
	named := flags.Changed("issuer") || flags.Changed("audience")
	switch {
	case misplaced, flags.Changed("token") && i.token != "-":
		return Usagef("write --token -, and then paste the token or pipe it in; " +
			"an argument stays in the shell's history, and other users can see it")
	case named && i.token != "":
		return Usagef("use either --token -, or --issuer and --audience")
	case named && (i.issuer == "" || i.audience == ""):
		return Usagef("--issuer and --audience both need a value")
	}
	return nil
}

// read returns the issuer that the flags name, or that of the token on standard input.
func (i *issuerFlags) read(cmd *cobra.Command) (*apifile.Issuer, error) {
	if i.token == "" {
		issuer, err := apifile.NamedIssuer(i.issuer, i.audience)
		if err != nil {
			return nil, usageError{err}
		}
		return issuer, nil
	}
	text, err := readToken(cmd)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return nil, fmt.Errorf("read the token: %w", err)
	}
	return apifile.IssuerOf(string(text))
}

// maxTokenInput limits a token with its line breaks, in bytes. It is far above the longest that the gateway accepts,
// so what is cut off there is still rejected as too long.
const maxTokenInput = 256 << 10

func readToken(cmd *cobra.Command) ([]byte, error) {
	in := cmd.InOrStdin()
	if terminal, ok := in.(*os.File); ok && isInteractive(in) {
		const prompt = "Paste an access token, and end it with an empty line: press Enter twice. It is not shown."
		return readPasted(cmd.Context(), terminal, cmd.ErrOrStderr(), prompt, maxTokenInput)
	}
	return io.ReadAll(io.LimitReader(in, maxTokenInput))
}
