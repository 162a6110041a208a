package tenantref

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"sluice/conf/conftest"
)

// idleTenants is a directory of tenants that have sent no request.
type idleTenants struct {
	Directory
	tenants   []KnownTenant
	elsewhere string // the tenant that another node knows
}

func (l idleTenants) KnownInCluster(_ context.Context, id string) bool { return id == l.elsewhere }

func (idleTenants) KnownHere(string) bool { return false }

func (l idleTenants) Known(s Search) (found []KnownTenant) {
	for _, t := range l.tenants {
		if s.Matcher()(WordOf(t.ID), WordOf(t.TokenName)) {
			found = append(found, t)
		}
	}
	return found
}

func TestANameInAFileIsNamedUnlessItIsAnID(t *testing.T) {
	directory := idleTenants{tenants: []KnownTenant{
		{ID: "org_1", TokenName: "Initech"}, {ID: "org_2", TokenName: "acme"}, {ID: "acme"},
	}}
	for _, unknown := range []int{1, maxSearches} {
		text := "waf:\n  tenants:\n    initech: {mode: detect}\n    acme: {mode: detect}\n"
		for i := range unknown {
			text += fmt.Sprintf("    new%d: {mode: detect}\n", i)
		}
		doc := conftest.Document(t, text)
		got := NamesIn(doc, IDsIn(doc), directory)
		if len(got) != 1 || got[0].Path != "waf.tenants.initech" || !strings.Contains(got[0].Message, "of org_1 and") {
			t.Errorf("with %d unknown ids, got %v, want one warning that names org_1", unknown, got)
		}
	}
}

func TestOnlyANameThatAnEditAddsIsAnError(t *testing.T) {
	directory := idleTenants{elsewhere: "acme", tenants: []KnownTenant{
		{ID: "org_1", TokenName: "Initech"}, {ID: "org_2", TokenName: "acme"},
	}}
	bans := func(tenants ...string) string {
		text := "waf:\n  bans:\n"
		for _, tenant := range tenants {
			text += "    - {target: tenant=" + tenant + ", reason: unpaid, until: 2999-01-01T00:00:00Z}\n"
		}
		return text
	}
	const alert = `alerts: {rules: {theirs: "error_rate of tenant initech > 5%"}}`
	for _, c := range []struct{ before, after, want string }{
		{bans("org_1"), bans("org_1", "new"), ""},
		{bans("org_1"), bans("org_1", "acme"), ""},
		{bans("initech"), bans("org_2", "initech"), ""},
		{bans("org_2"), bans("org_2", "initech"), "waf.bans[1].target"},
		{bans("initech"), bans("initech") + alert, "alerts.rules.theirs"},
		{alert, bans("initech"), "waf.bans[0].target"},
	} {
		doc := conftest.Document(t, c.after)
		problems := AddedNames(t.Context(), doc, IDsIn(conftest.Document(t, c.before)), IDsIn(doc), directory)
		var paths []string
		for _, p := range problems {
			paths = append(paths, p.Path)
		}
		if _, warnings := problems.Count(); strings.Join(paths, " ") != c.want || warnings > 0 {
			t.Errorf("from\n%s\nto\n%s\ngot %v, want an error at %q", c.before, c.after, problems, c.want)
		}
	}
}
