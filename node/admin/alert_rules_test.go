package admin

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
