package admin

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

func TestAReadAwaitsTheChangesThatTheNodeHasConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, new(bool))
		var (
			follower sync.WaitGroup
			inForce  atomic.Int64
		)
		defer follower.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		follower.Go(func() {
			_ = s.deps.Store.Follow(ctx, func(objects []store.Object, all bool) {
				if !all {
					time.Sleep(300 * time.Millisecond) // a busy node
					inForce.Add(int64(len(objects)))
				}
			})
		})
		synctest.Wait()

		expect(t, send(t, s, "PUT", "/api/v1/alert-rules/disk", asAdmin, `{"condition":"off","reason":"r"}`), 201)
		expect(t, ask(t, s, "GET", "/api/v1/alerts/rules", asViewer), 200)
		if inForce.Load() != 1 {
			t.Error("the rules in force were listed before the change was among them")
		}
	})
}

func TestAlertRulesAreChanged(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const path, body = "/api/v1/alert-rules/error_rate", `{"condition":"by route > 2% for 2m until < 1% for 5m severity page","reason":"ticket 7"}`
	expect(t, send(t, s, "PUT", path, asOperator, body), 403)
	expect(t, send(t, s, "PUT", path+"?dry_run=true", asAdmin, body), 200)
	expect(t, ask(t, s, "GET", path, asViewer), 404)
	w := send(t, s, "PUT", path, asAdmin, body)
	expect(t, w, 201)
	tag := w.Header().Get("ETag")
	if got := expect(t, ask(t, s, "GET", path, asViewer), 200); !strings.Contains(got, "2m until") || !strings.Contains(got, `"updated_by": "the admin"`) {
		t.Error(got)
	}
	expect(t, send(t, s, "PUT", path, asAdmin, body), 428)
	expect(t, with(t, s, "PUT", path, asAdmin, `{"condition":"off","reason":"too loud"}`, "If-Match: "+tag), 200)
	expect(t, with(t, s, "PUT", path, asAdmin, body, "If-Match: "+tag), 412)
	if got := expect(t, ask(t, s, "GET", "/api/v1/alert-rules?q=LOUD", asViewer), 200); !strings.Contains(got, `"off"`) {
		t.Error(got)
	}
	for _, c := range []struct{ path, body, want string }{
		{path, `{"condition":"by route > fast","reason":"r"}`, "#/condition"},
		{path, `{"condition":"","reason":"","x":1}`, "#/condition #/reason #/x"},
		{path, `{"condition":"> 5%"}`, "#/reason"},
		{"/api/v1/alert-rules/mine", `{"condition":"> 5%","reason":"it has no kind"}`, "#/condition"},
		{"/api/v1/alert-rules/eror_rate", `{"condition":"off","reason":"misspelt"}`, "#/condition"},
		{"/api/v1/alert-rules/a%27;%20DROP", `{"condition":"> 5%","reason":"r"}`, "name"},
	} {
		if got := faults(t, send(t, s, "PUT", c.path, asAdmin, c.body)); !sameWords(got, c.want) {
			t.Errorf("%s %s: faults at %s, want %s", c.path, c.body, got, c.want)
		}
	}
	if got := expect(t, send(t, s, "PUT", path, asAdmin, `{"condition":"> fast","reason":"r"}`), 422); !strings.Contains(got, "%") {
		t.Errorf("it does not say what would be right: %s", got)
	}
	const ofFile = "/api/v1/alert-rules/disk" // an active rule of the configuration file
	expect(t, send(t, s, "PUT", ofFile, asAdmin, `{"condition":"off","reason":"moved"}`), 201)
	expect(t, with(t, s, "PUT", ofFile, asAdmin, `{"condition":"off","reason":"moved away"}`, "If-Match: *"), 200)
	expect(t, with(t, s, "DELETE", path, asAdmin, "", "If-Match: "+tag), 412)
	expect(t, ask(t, s, "DELETE", path, asOperator), 403)
	expect(t, ask(t, s, "DELETE", path+"?reason=over", asAdmin), 204)
	expect(t, ask(t, s, "DELETE", path, asAdmin), 404)
}

func TestANewAlertRuleReplacesNone(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.doc.Alerts.Rules = map[string]string{"of_file": "p95 > 1s"}
	const body = `{"condition":"p99 > 2s","reason":"r"}`
	expect(t, with(t, s, "PUT", "/api/v1/alert-rules/stored", asAdmin, body, "Prefer: new"), 201)
	for _, name := range []string{"stored", "of_file", "p99"} {
		w := with(t, s, "PUT", "/api/v1/alert-rules/"+name, asAdmin, body, "If-None-Match: *", "Prefer: new")
		if got := expect(t, w, 412); !strings.Contains(got, "exists already") {
			t.Errorf("%s: %s", name, got)
		}
	}
	// This is what sluice alert rule set sends.
	expect(t, with(t, s, "PUT", "/api/v1/alert-rules/p99", asAdmin, body, "If-None-Match: *", "Prefer: handling=strict"), 201)
}

func TestADisabledAlertRuleKeepsItsText(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const path = "/api/v1/alert-rules/p99"
	expect(t, send(t, s, "PUT", path, asAdmin, `{"condition":"by route > 2s","reason":"ours"}`), 201)
	for _, c := range []struct {
		condition string
		keeps     bool
	}{{"off", true}, {"off", true}, {"> 3s", false}} {
		body := `{"condition":"` + c.condition + `","reason":"r"}`
		expect(t, with(t, s, "PUT", path, asAdmin, body, "If-Match: *"), 200)
		stored := must.Get(store.Parse[store.AlertRule](must.Get(s.deps.Store.Get(t.Context(), store.KindAlertRule, "p99"))))
		keeps := stored.WhenEnabled != nil && *stored.WhenEnabled == store.AlertText{Condition: "by route > 2s", Reason: "ours"}
		if stored.Condition != c.condition || keeps != c.keeps || (!keeps && stored.WhenEnabled != nil) {
			t.Errorf("after %s, the database has %+v with %+v", c.condition, stored, stored.WhenEnabled)
		}
	}
	const exported = `{"condition":"off","reason":"r","when_enabled":{"condition":"p95 > 2s","reason":"ours"}}`
	if got := expect(t, send(t, s, "PUT", "/api/v1/alert-rules/own", asAdmin, exported), 201); !strings.Contains(got, "ours") {
		t.Errorf("a disabled rule from an export became %s", got)
	}
	expect(t, send(t, s, "PUT", "/api/v1/alert-rules/odd", asAdmin, strings.Replace(exported, "p95 >", "p95", 1)), 422)
}

func TestAnAlertRuleThatCannotFireIsSaidTo(t *testing.T) {
	s, _ := newServer(t, new(bool))
	doc, problems := conf.LoadText("sluice.yaml", []byte(`
listeners: [{address: ":8080"}]
services: {app: {upstreams: ["http://127.0.0.1:8000"]}}
routes: [{name: export, path: /export, service: app, auth: none}]
`), func(string) (string, bool) { return "", false })
	must.Do(problems.Err())
	doc.Admin = s.doc.Admin
	s.doc = doc
	for condition, why := range map[string]string{
		"error_rate > 500%":                  "never beyond",
		"error_rate > 100%":                  "never beyond",
		"auth_failures > 101%":               "never beyond",
		"p99 < 0ms":                          "never beyond",
		"node_lost > 1":                      "never beyond",
		"error_rate of route exprot > 5%":    "did you mean",
		"error_rate of route /export > 5%":   "of route 'export'",
		"error_rate of tenant Initrode > 5%": "Write its id, org_Gx3n",
		"error_rate of tenant nobody > 5%":   "No known tenant",
		"error_rate >= 100%":                 "",
		"error_rise > 500%":                  "",
		"auth_failures > 500/s":              "",
		"certificate < 0d":                   "",
		"error_rate of route export > 5%":    "",
		"error_rate of tenant acme > 5%":     "",
		"error_rate of tenant gamna > 5%":    "", // another node knows it
	} {
		says := func(text string) bool {
			return strings.Contains(text, "cannot") == (why != "") && strings.Contains(text, why)
		}
		const path = "/api/v1/alert-rules/mine?dry_run=true"
		body := `{"condition":"` + condition + `","reason":"r"}`
		if w := send(t, s, "PUT", path, asAdmin, body); w.Code != 200 || !says(w.Header().Get(api.WarningHeader)) {
			t.Errorf("%s: a script gets %d and %v, want 200 and %q", condition, w.Code, w.Header(), why)
		}
		if w := with(t, s, "PUT", path, asAdmin, body, "Prefer: effective"); (w.Code == 422) != (why != "") || !says(w.Body.String()) {
			t.Errorf("%s: a form gets %d %s, want %q", condition, w.Code, w.Body, why)
		}
		s.doc.Alerts.Rules = map[string]string{"mine": condition}
		if list := ask(t, s, "GET", "/api/v1/alerts/rules?configured=true", asViewer).Body.String(); !says(list) {
			t.Errorf("%s: want %q in the list %s", condition, why, list)
		}
	}
}
