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
)

// tokenAuth implements XOAUTH2, the log-in with an access token that Microsoft and Google specify.
type tokenAuth struct {
	plain       smtp.Auth // checks whether the token may be sent to this server
	user, token string
}

// newTokenAuth gets a token. Mail is rare, so no token is kept for the next one.
func newTokenAuth(ctx context.Context, o *conf.MailOAuth, user, host string) (smtp.Auth, error) {
	grant := clientcredentials.Config{
		TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: o.ClientSecret.Reveal(),
		Scopes: strings.Fields(o.Scope),
	}
	token, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may have the whole answer
		why, _, _ := strings.Cut(refusal.ErrorCode+" "+refusal.ErrorDescription, "\n")
		err = fmt.Errorf("answered %d %s", refusal.Response.StatusCode, shortened(strings.TrimSpace(why), 300))
	}
	if err != nil {
		return nil, fmt.Errorf("get an access token: %w", err)
	}
	return &tokenAuth{smtp.PlainAuth("", user, "", host), user, token.AccessToken}, nil
}

func (a *tokenAuth) Start(server *smtp.ServerInfo) (string, []byte, error) {
	if _, _, err := a.plain.Start(server); err != nil {
		return "", nil, err
	}
	return "XOAUTH2", fmt.Appendf(nil, "user=%s\x01auth=Bearer %s\x01\x01", a.user, a.token), nil
}

// Next answers the challenge with which a server refuses the token, so that it sends its error.
func (a *tokenAuth) Next(_ []byte, more bool) ([]byte, error) {
	if more {
		return []byte{}, nil
	}
	return nil, nil
}
