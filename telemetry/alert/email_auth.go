package alert

import (
	"context"
	"errors"
	"fmt"
	"net/smtp"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"sluice/conf"
	"sluice/internal/humanize"
)

// mechanism is a log-in method that net/smtp lacks.
type mechanism struct {
	plain  smtp.Auth // checks whether credentials may be sent to this server
	name   string
	first  []byte                 // sent with the name
	answer func() ([]byte, error) // to each challenge
}

func (m *mechanism) Start(server *smtp.ServerInfo) (string, []byte, error) {
	if _, _, err := m.plain.Start(server); err != nil {
		return "", nil, err
	}
	return m.name, m.first, nil
}

func (m *mechanism) Next(_ []byte, more bool) ([]byte, error) {
	if !more {
		return nil, nil
	}
	return m.answer()
}

// newLoginAuth returns LOGIN, the only method for passwords that Microsoft's servers offer. The server asks for the
// user and then for the password; the texts of its prompts vary.
func newLoginAuth(user, password string, plain smtp.Auth) smtp.Auth {
	responses := []string{user, password}
	return &mechanism{plain: plain, name: "LOGIN", answer: func() (next []byte, err error) {
		if len(responses) == 0 {
			return nil, errors.New("the server asks for more than user and password")
		}
		next, responses = []byte(responses[0]), responses[1:]
		return next, nil
	}}
}

// newTokenAuth returns XOAUTH2, the log-in with an access token that Microsoft and Google specify. Mail is rare, so no
// token is cached for the next one.
func newTokenAuth(ctx context.Context, o *conf.MailOAuth, user string, plain smtp.Auth) (smtp.Auth, error) {
	grant := clientcredentials.Config{
		TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: o.ClientSecret.Reveal(),
		Scopes: strings.Fields(o.Scope),
	}
	token, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, newClient(nil)))
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may have the whole response
		why, _, _ := strings.Cut(refusal.ErrorCode+" "+refusal.ErrorDescription, "\n")
		err = fmt.Errorf("returned %d %s", refusal.Response.StatusCode, humanize.Shorten(strings.TrimSpace(why), 300))
	}
	if err != nil {
		return nil, fmt.Errorf("get an access token: %w", err)
	}
	first := fmt.Appendf(nil, "user=%s\x01auth=Bearer %s\x01\x01", user, token.AccessToken)
	// A server refuses the token with a challenge, and sends its error when the client has responded to that.
	return &mechanism{plain, "XOAUTH2", first, func() ([]byte, error) { return []byte{}, nil }}, nil
}
