package oidc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"sluice/internal/weburl"
	"sluice/tenant/auth"
)

// Profile is how people know a person. It decides nothing about access.
type Profile struct {
	Name     string `json:"name,omitempty"`
	Username string `json:"username,omitempty"`
	Email    string `json:"email,omitempty"`
	Picture  string `json:"picture,omitempty"`
}

const (
	userInfoTimeout  = 3 * time.Second // a log-in waits for it
	maxUserInfoBytes = 256 << 10
	maxProfileText   = 2048 // bytes; a longer claim, such as a picture in a data URL, is left out
)

// ProfileOf returns the profile in the claims of an ID token or of UserInfo.
func ProfileOf(claims map[string]any) Profile {
	text := func(name string) string {
		value, _ := claims[name].(string)
		if len(value) > maxProfileText {
			return ""
		}
		return value
	}
	return Profile{
		Name: text("name"), Username: text("preferred_username"), Email: text("email"), Picture: text("picture"),
	}
}

// Or returns p with what it lacks taken from other.
func (p Profile) Or(other Profile) Profile {
	return Profile{
		Name: cmp.Or(p.Name, other.Name), Username: cmp.Or(p.Username, other.Username),
		Email: cmp.Or(p.Email, other.Email), Picture: cmp.Or(p.Picture, other.Picture),
	}
}

// DisplayName returns the name by which operators know the person, or "".
func (p Profile) DisplayName() string { return cmp.Or(p.Email, p.Username, p.Name) }

// Profile returns the profile of the person who has logged in. With the code flow, a provider may leave name and e-mail
// address out of the ID token, and give them at its UserInfo endpoint (OpenID Connect Core 1.0 §5.4). With an error,
// the profile is that of the ID token.
func (p *Provider) Profile(ctx context.Context, t *Tokens) (Profile, error) {
	claims := auth.UnverifiedClaims(t.ID)
	profile := ProfileOf(claims)
	if profile.Name != "" && profile.Email != "" {
		return profile, nil
	}
	m, err := p.discover(ctx)
	if err != nil || m.UserInfo == "" {
		return profile, err
	}
	info, err := p.readUserInfo(ctx, m.UserInfo, t.Access)
	if err != nil || info == nil {
		return profile, err
	}
	subject, _ := info["sub"].(string)
	if claims["sub"] != subject { // Core §5.3.2
		return profile, errors.New("the UserInfo is of another person than the ID token")
	}
	return profile.Or(ProfileOf(info)), nil
}

// readUserInfo returns the claims at the UserInfo endpoint, or nil if the access token is for an API and not for it.
func (p *Provider) readUserInfo(ctx context.Context, endpoint, accessToken string) (map[string]any, error) {
	ctx, cancel := context.WithTimeout(ctx, userInfoTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint, nil)
	if err != nil {
		return nil, weburl.Error(err)
	}
	r.Header.Set("Authorization", "Bearer "+accessToken)
	resp, err := p.client.Do(r)
	if err != nil {
		return nil, fmt.Errorf("the UserInfo endpoint does not respond: %w", weburl.Error(err))
	}
	defer resp.Body.Close()
	rejectsToken := resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden
	if rejectsToken && p.o.Audience != "" {
		return nil, nil
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the UserInfo endpoint returns %d", resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxUserInfoBytes))
	if err != nil {
		return nil, fmt.Errorf("read the UserInfo: %w", weburl.Error(err))
	}
	// A signed response comes over the same connection as a plain one, and so needs no other proof.
	claims := auth.UnverifiedClaims(string(body))
	if claims == nil && json.Unmarshal(body, &claims) != nil {
		return nil, errors.New("the UserInfo is neither JSON nor a signed token")
	}
	return claims, nil
}
