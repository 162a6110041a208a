package auth

import (
	"testing"

	"sluice/conf"
)

func TestAMakerIsQualifiedIfTheirProviderListsTenants(t *testing.T) {
	const entra = "https://login.microsoftonline.com/"
	p := ProvidersOf(&conf.Auth{
		Issuers: []conf.Issuer{
			{Issuer: "https://open/"},
			{Issuer: "https://bound/", Tenants: []string{"acme", "globex"}},
			{Issuer: "https://both/", Audience: "api"},
			{Issuer: "https://both/", Audience: "partners", Tenants: []string{"globex"}},
			{Issuer: entra + "{tenantid}/v2.0"},
			{Issuer: entra + "bound/v2.0", Tenants: []string{"acme"}},
		},
		Logins: map[string]conf.Login{
			"open":      {Issuer: "https://open-login/"},
			"bound":     {Issuer: "https://bound-login/", Tenants: []string{"acme"}},
			"inherited": {Issuer: "https://bound/"},
		},
	})
	for _, c := range []struct{ iss, tenant, subject, want string }{
		{"https://open/", "acme", "ada", "ada"},
		{"https://bound/", "acme", "ada", "acme/ada"},
		{"https://bound/", "acme", "", ""},
		{"https://bound/", "delisted", "ada", "delisted/ada"},
		{"https://removed/", "acme", "ada", "acme/ada"},
		{"https://both/", "acme", "ada", "ada"},
		{"https://both/", "globex", "ada", "globex/ada"},
		{entra + "any/v2.0", "acme", "ada", "ada"},
		{entra + "bound/v2.0", "acme", "ada", "acme/ada"},
		{"https://open-login/", "acme", "ada", "ada"},
		{"https://bound-login/", "acme", "ada", "acme/ada"},
		{"", "acme", "key:maker", "key:maker"},
	} {
		if got := p.GlobalSubject(c.iss, c.tenant, c.subject); got != c.want {
			t.Errorf("%q of %s at %q: %q, want %q", c.subject, c.tenant, c.iss, got, c.want)
		}
	}
}
