package proxy

import (
	"context"
	"io"
	"net/http"
	"testing"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/task"
	"sluice/internal/testkit"
	"sluice/waf/openapi"
)

func TestTheDocumentOfADiscoveredServiceComesFromPodsThatAppearLater(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v3/api-docs" {
			io.WriteString(w, `{"openapi":"3.0.0","paths":{"/known":{"get":{}}}}`)
		}
	}), "waf: {mode: off}\nroutes: [{path: /*, service: app, auth: none, cost: 0}]")
	g.deps.OpenAPI = openapi.NewLibrary("", nil)
	defer task.Start(g.deps.OpenAPI.Run).Stop(context.Background())
	doc := conftest.Document(t, g.text)
	s, document := doc.Services["app"], conf.Defaults[conf.PolicyOpenAPI]()
	document.URL, document.Validate = "/v3/api-docs", "enforce"
	pods := s.Upstreams
	s.Upstreams = nil
	s.Discovered = true
	s.OpenAPI = document.OfService()
	doc.Services["app"] = s
	revision, problems := g.Compile(doc)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	g.Apply(revision)
	if err := g.deps.Upstreams.Update("app", pods); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "an undocumented path gets 404", func() bool { return g.get("/unknown").StatusCode == 404 })
	if a := g.get("/known"); a.StatusCode != 200 {
		t.Errorf("a documented path: %d, want 200", a.StatusCode)
	}
}
