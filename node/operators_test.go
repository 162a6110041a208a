package node

import (
	"encoding/json"
	"log/slog"
	"reflect"
	"strings"
	"testing"

	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/node/admin"
	"sluice/node/admin/api"
	"sluice/node/upgrade"
)

// The compiler notices neither a group nor a dependency that is missing here, and the tests of package admin connect
// the groups themselves.
func TestTheAdminAPIHasAllGroupsWithAllDependencies(t *testing.T) {
	doc := conftest.Document(t, `
node: {data_dir: `+t.TempDir()+`}
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /*, service: app, auth: none}]`)
	a, err := newApp(doc, slog.New(slog.DiscardHandler), new(slog.LevelVar), Options{Chain: &upgrade.Chain{}})
	if err != nil {
		t.Fatal(err)
	}
	defer a.policies.Store.Close()

	names := a.newTenantResolver()
	groups, customers := a.newAdminGroups(names)
	wantAllFields(t, names)
	wantAllFields(t, &customers)
	served := map[string]bool{}
	for _, g := range groups {
		wantAllFields(t, g)
		g.AddRoutes(func(pattern string, _ api.Role, _ api.Handler) { served[pattern] = true })
	}

	var document struct {
		Paths map[string]map[string]struct {
			Role string `json:"x-role"`
		}
	}
	must.Do(json.Unmarshal(admin.Document(), &document))
	for path, operations := range document.Paths {
		for method, o := range operations {
			ofListener := o.Role == "" || strings.HasPrefix(path, "/api/v1/session:")
			if pattern := strings.ToUpper(method) + " " + path; !ofListener && !served[pattern] {
				t.Errorf("no group serves %s", pattern)
			}
		}
	}
}

// wantAllFields fails for each exported field that is not set in the struct to which deps points.
func wantAllFields(t *testing.T, deps any) {
	t.Helper()
	for field, value := range reflect.ValueOf(deps).Elem().Fields() {
		if field.IsExported() && value.IsZero() {
			t.Errorf("%T has no %s", deps, field.Name)
		}
	}
}
