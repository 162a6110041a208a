package signin

import (
	"context"
	"errors"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/node/admin"
	"sluice/node/admin/api"
	"sluice/tenant/auth"
)

// start returns the operators of a provider, whose keys have been read. It fetches keys until the test ends.
func start(t *testing.T, o *conf.AdminOIDC, clients ...string) *Operators {
	t.Helper()
	s, err := New(o, auth.KeyStoreOptions{}, func() []string { return clients })
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	if err := s.keys.AwaitKeys(ctx); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOperatorsOfAnIdentityProvider(t *testing.T) {
	idp := issuertest.Start(t, issuer.Options{Audience: "sluice-admin"})
	ctx := t.Context()
	s := start(t, &conf.AdminOIDC{Issuer: idp.URL(), ClientID: "sluice-admin", RolesClaim: conf.OneOrMore{"https://acme.example/roles"}})
	for what, c := range map[string]struct {
		claims issuer.Claims
		want   api.Role
		err    error // the expected error; nil with want 0: any
	}{
		"an admin":                  {issuer.Claims{Subject: "auth0|ann", Extra: map[string]any{"https://acme.example/roles": []string{"viewer", "admin"}}}, api.RoleAdmin, nil},
		"a viewer by permission":    {issuer.Claims{Extra: map[string]any{"https://acme.example/roles": "sluice:viewer"}}, api.RoleViewer, nil},
		"an operator with a tenant": {issuer.Claims{Tenant: "acme", Extra: map[string]any{"https://acme.example/roles": []string{"operator"}}}, api.RoleOperator, nil},
		"somebody without a role":   {issuer.Claims{Permissions: []string{"admin"}}, api.RoleNone, nil},
		"a token that has expired":  {issuer.Claims{TTL: -time.Hour, Extra: map[string]any{"https://acme.example/roles": "admin"}}, api.RoleNone, admin.ErrStaleToken},
	} {
		token, err := idp.Token(c.claims)
		if err != nil {
			t.Fatal(err)
		}
		by, err := s.Operator(ctx, token)
		if by.Role != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %+v %v", what, by, err)
		}
		if what == "an admin" && (by.Name != "auth0|ann" || by.Method != api.MethodOIDC) {
			t.Errorf("%+v", by)
		}
	}
	other, err := idp.Token(issuer.Claims{Audience: []string{"https://api.acme.example"}, Extra: map[string]any{"https://acme.example/roles": "admin"}})
	if err != nil {
		t.Fatal(err)
	}
	if by, err := s.Operator(ctx, other); err == nil {
		t.Errorf("a token for another audience was accepted for %+v", by)
	}
	away, err := New(&conf.AdminOIDC{Issuer: "http://127.0.0.1:9/", ClientID: "sluice-admin"}, auth.KeyStoreOptions{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	token, err := idp.Token(issuer.Claims{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := away.Operator(ctx, token); err == nil {
		t.Error("a token of another issuer is accepted")
	}
}
