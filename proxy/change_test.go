package proxy

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/issuer"
)

// ruleWorld has the objects that a gateway should serve.
type ruleWorld struct {
	*rand.Rand
	file     *conf.Document
	pod      string                  // URL
	routes   map[string][]conf.Route // by source
	services map[string]conf.Service
}

func (w *ruleWorld) oneOf(texts ...string) string { return texts[w.IntN(len(texts))] }

// change replaces or removes the rules of one source, and the service that they alone have.
func (w *ruleWorld) change(t *testing.T) *conf.ObjectChanges {
	name := w.oneOf("a", "b", "c", "d", "e")
	source := "HTTPRoute shop/" + name
	changes := &conf.ObjectChanges{Sources: []string{source}}
	for i := range w.IntN(3) {
		r, problems := w.file.PolicyRoute([]byte(w.oneOf(`{}`, `{}`, `{"auth": "required"}`, `{"ip": {"allow": ["10.0.0.0/8"]}}`,
			`{"allow": "request.path == '/x'"}`, `{"limit": {"requests": 100000}}`, `{"limit": {"requests": 200000}}`,
			`{"auth": "required", "allow": "claims.org_id == 'acme'"}`, `{"authorizer": "gate"}`)))
		if err := problems.Err(); err != nil {
			t.Fatal(err)
		}
		r.Name, r.Service = fmt.Sprint(name, i), w.oneOf(name, name, "app")
		r.Hosts, r.Path = conf.OneHost(w.oneOf("", "a.test", "*.test")), w.oneOf("/*", "/x/*", "/x", "/y")
		r.SetHeaders = map[string]string{"X-Rule": r.Name}
		r.GatewayRule = &conf.GatewayRule{Source: source, Namespace: "shop", Created: "2026", Scopes: []string{"edge"}}
		changes.Routes = append(changes.Routes, r)
	}
	w.routes[source] = changes.Routes
	if changes.Routes == nil {
		delete(w.services, name)
		changes.RemovedServices = []string{name}
		return changes
	}
	s := conf.Defaults[conf.Service]()
	s.Discovered = true
	s.Upstreams = []conf.Upstream{{URL: w.pod + w.oneOf("/one", "/two"), Weight: 1}}
	w.services[name] = s
	changes.Services = map[string]conf.Service{name: s}
	return changes
}

func (w *ruleWorld) objects() *conf.Objects {
	o := &conf.Objects{Services: w.services, Listeners: []conf.Listener{
		{Address: ":10000", Gateway: &conf.GatewayPort{Port: 80, Scopes: map[string]string{"": "edge"}}},
	}}
	for _, source := range slices.Sorted(maps.Keys(w.routes)) {
		o.Routes = append(o.Routes, w.routes[source]...)
	}
	return o
}

func (f *fixture) applyObjects(file *conf.Document, o *conf.Objects) {
	revision, problems := f.Compile(file.With(o))
	if revision == nil {
		f.t.Fatal(problems)
	}
	f.Apply(revision)
}

// behaviour returns what callers and operators see of a gateway.
func (f *fixture) behaviour(token string) string {
	var out strings.Builder
	for _, url := range []string{"a.test/x", "a.test/y", "b.test/x/1", "other/x", "other/"} {
		for _, authorization := range [][]string{nil, {token}} {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://"+url, nil)
			r.Header = http.Header{"Authorization": authorization, "X-User": {"forged"}}
			f.listenerHandler(":10000").ServeHTTP(w, r)
			fmt.Fprintln(&out, url, w.Code, w.Header()["X-Seen"], w.Header()["X-Ratelimit-Limit"])
		}
	}
	routes, services := f.Objects()
	for _, r := range routes {
		fmt.Fprintln(&out, r.Name, r.Path, services[r.Service].Upstreams)
	}
	for _, s := range f.deps.Upstreams.Status() {
		fmt.Fprintln(&out, s.Name, len(s.Endpoints))
	}
	fmt.Fprintln(&out, f.Routes(), len(f.Document().Routes))
	return out.String()
}

func TestChangesOfObjectsEqualACompilation(t *testing.T) {
	pod := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Seen", fmt.Sprint(r.URL.Path, r.Header["X-Rule"], r.Header["X-User"]))
	})
	const sections = `kubernetes: {pods: {app: sluice}}
tiers: {standard: {requests: 1000000}}
authorizers: {gate: {service: app, path: /check, copy_headers: [X-User]}}`
	changed, compiled := newFixture(t, pod, sections), newFixture(t, pod, sections)
	changedFile, compiledFile := changed.Document(), compiled.Document()
	acme := issuer.Claims{Tenant: "acme"}
	changedToken, compiledToken := changed.token(acme), compiled.token(acme)
	w := ruleWorld{
		Rand: rand.New(rand.NewPCG(1, 1)), file: changedFile, pod: changed.upstream.URL,
		routes: map[string][]conf.Route{}, services: map[string]conf.Service{},
	}
	changed.applyObjects(changedFile, w.objects())
	const steps = 100
	refusals := 0
	for step := range steps {
		if !changed.Change(w.change(t)) {
			refusals++
			changed.applyObjects(changedFile, w.objects())
			continue
		}
		compiled.applyObjects(compiledFile, w.objects())
		if got, want := changed.behaviour(changedToken), compiled.behaviour(compiledToken); got != want {
			t.Fatalf("step %d:\n%s\nwant\n%s", step, got, want)
		}
	}
	if refusals == 0 || refusals > steps/2 {
		t.Errorf("%d of %d changes needed a compilation; want some, and at most half", refusals, steps)
	}
}

func TestRemovedRoutesDoNotPileUp(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "kubernetes: {pods: {app: sluice}}")
	r := teamRule("shop", "edge", "/*", "none")
	r.GatewayRule.Source = "HTTPRoute shop/r"
	changes := &conf.ObjectChanges{Sources: []string{r.GatewayRule.Source}, Routes: []conf.Route{r}}
	for range 2 * minRemoved {
		if !g.Change(changes) {
			return
		}
	}
	t.Errorf("the snapshot has %d routes, and still takes changes", len(g.live().routes))
}
