package conf

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// providerName matches the short form of an entry in [withProviders].
var providerName = regexp.MustCompile(`\{([a-z]+)`)

// withProviders loads a section auth in which {own, …} stands for an entry of the provider https://own.example/.
func withProviders(t *testing.T, auth string) *Document {
	t.Helper()
	const entra = `{issuer: "https://login.microsoftonline.com/{tenantid}/v2.0", audience: api`
	issuers, logins, _ := strings.Cut(auth, " login ")
	issuers = providerName.ReplaceAllString(issuers, `{issuer: "https://$1.example/", audience: api`)
	issuers = strings.NewReplacer(
		`{issuer: "https://entra.example/", audience: api`, entra, "audience: api, again", "audience: other",
	).Replace(issuers)
	text := "auth:\n  issuers: [" + issuers + "]\n"
	if logins != "" {
		login := providerName.ReplaceAllString(logins, `{issuer: "https://$1.example/", client_id: c`)
		text += "  logins: {web: " + login + "}"
	}
	env := func(name string) (string, bool) { return "all", name == "ALL" }
	doc, problems := LoadText("sluice.yaml", []byte(text), env)
	if doc == nil {
		t.Fatalf("%s: %v", text, problems.Err())
	}
	return doc
}

func pathsInAuth(problems Problems) string {
	var paths []string
	for _, p := range problems {
		paths = append(paths, strings.TrimPrefix(p.Path, "auth."))
	}
	return strings.Join(paths, " ")
}

func TestOnlyTheFirstProviderMayLeaveOutItsTenants(t *testing.T) {
	for auth, want := range map[string]string{
		"":                                    "",
		"{own}":                               "",
		"{own}, {own, again}":                 "",
		"{own}, {globex, tenants: [globex]}":  "",
		"{own}, {staff, tenants: all}":        "",
		"{own} login {own}":                   "",
		"{own} login {staff, tenants: all}":   "",
		"{entra, tenant_claim: tid}, {own}":   "",
		"{own}, {entra}":                      "issuers[1]",
		"{own}, {globex}, {initech}":          "issuers[1] issuers[2]",
		"{own, tenants: all}, {globex}":       "issuers[1]",
		`{own}, {globex, tenants: "${NO:-}"}`: "issuers[1]",
		"{own} login {globex}":                "logins.web",

		"{own}, {globex, tenants: [globex]}, {globex, again}": "issuers[2]",
	} {
		problems := withProviders(t, auth).UnboundedIssuers()
		if got := pathsInAuth(problems); got != want || problems.Err() != nil {
			t.Errorf("%s: got %v, want warnings at %q", auth, problems, want)
		}
	}
}

func TestAnEditMustNotTrustAnotherProviderForAllTenantsUnsaid(t *testing.T) {
	const globex = "{globex, tenants: [globex]}"
	for _, c := range []struct{ before, after, want string }{
		{"", "{own}", ""},
		{"", "{own}, " + globex, ""},
		{"{own}", "{moved}", ""},
		{"{own}, " + globex, "{moved}, " + globex, ""},
		{"{own}", "{own}, {own, again}", ""},
		{"{own}", "{staff, tenants: all}, {own}", ""},
		{"{own}, {staff}", "{staff}, {own}, " + globex, ""},
		{"{own}, {staff}", "{own}, {staff} login {staff}", ""},
		{"", "{own}, {globex}", "issuers[1]"},
		{"{own}", "{own}, {globex}", "issuers[1]"},
		{"{own}", "{globex}, {own}", "issuers[0]"},
		{"{own}", "{own} login {globex}", "logins.web"},
		{"{own, tenants: all}", "{globex}, {own, tenants: all}", "issuers[0]"},
		{"{own}, {staff}", "{own}, {globex}", "issuers[1]"},
		{"{own}, " + globex, "{own}, {globex}", "issuers[1]"},
		{"{own}, " + globex, "{globex}, {initech, tenants: [initech]}", "issuers[0]"},
		{globex + ", {own}", "{initech}, {own}", "issuers[0]"},
	} {
		problems := withProviders(t, c.after).AddedIssuers(withProviders(t, c.before))
		if _, warnings := problems.Count(); pathsInAuth(problems) != c.want || warnings > 0 {
			t.Errorf("from %s to %s: got %v, want errors at %q", c.before, c.after, problems, c.want)
		}
	}
}

func TestOnlyTheWordAllItselfMeansAllTenants(t *testing.T) {
	for tenants, want := range map[string][]string{"all": nil, "[all]": {"all"}, `"${ALL}"`: {"all"}} {
		doc := withProviders(t, "{own, tenants: "+tenants+"}")
		if got := doc.Auth.Issuers[0].Tenants; !slices.Equal(got, want) {
			t.Errorf("tenants: %s gives %q, want %q", tenants, got, want)
		}
	}
	said := withProviders(t, "{own, tenants: all}")
	if said.Hash() != withProviders(t, "{own}").Hash() {
		t.Error("tenants: all changes the hash")
	}
	if text, err := Effective(said); err != nil || !strings.Contains(string(text), "tenants: all\n") {
		t.Errorf("the printed configuration lacks tenants: all: %v\n%s", err, text)
	}
}

func TestALoginCannotWidenTheTenantsOfItsIssuer(t *testing.T) {
	_, problems := LoadText("sluice.yaml", []byte(`
auth:
  issuers: [{issuer: "https://id.example/", audience: api, tenants: [globex]}]
  logins: {web: {issuer: "https://id.example/", client_id: web, tenants: all}}`), nil)
	if err := problems.Err(); err == nil || !strings.Contains(err.Error(), "auth.logins.web.tenants") {
		t.Errorf("got %v, want an error at the login's tenants", err)
	}
}
