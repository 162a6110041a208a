package proxy

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"testing"

	"sluice/conf"
)

// withRules applies routes on the port 8443 of a Gateway that has listeners for any host and for a.test. It returns a
// function that sends a request there, by TLS with the server name.
func withRules(t *testing.T, routes ...conf.Route) func(serverName, url string) *httptest.ResponseRecorder {
	t.Helper()
	g := newFixture(t, http.HandlerFunc(seen), "")
	for i := range routes {
		routes[i].Auth, routes[i].GatewayRule.Scopes = "none", []string{"any", "a"}
	}
	port := &conf.GatewayPort{Port: 8443, Scopes: map[string]string{"": "any", "a.test": "a"}}
	objects := &conf.Objects{Routes: routes, Listeners: []conf.Listener{{Address: ":10000", Gateway: port}}}
	revision, problems := g.Compile(g.Document().With(objects))
	if revision == nil {
		t.Fatal(problems)
	}
	g.Apply(revision)
	return func(serverName, url string) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, url, nil)
		r.TLS = &tls.ConnectionState{ServerName: serverName}
		g.listenerHandler(":10000").ServeHTTP(w, r)
		return w
	}
}

func TestARuleThatDoesNotCompileClosesOnlyItself(t *testing.T) {
	ok := &conf.Respond{Status: http.StatusOK}
	get := withRules(t,
		conf.Route{Path: "/*", Respond: ok, GatewayRule: new(conf.GatewayRule)},
		conf.Route{Path: "/rule", Respond: ok, Allow: "1 +", GatewayRule: new(conf.GatewayRule)},
		conf.Route{Path: "/authorizer", Respond: ok, Authorizer: "removed", GatewayRule: new(conf.GatewayRule)})
	for path, want := range map[string]int{"/": 200, "/rule": 500, "/authorizer": 500} {
		if got := get("a.test", "https://a.test"+path).Code; got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
}

func TestAConnectionServesOnlyTheListenerOfItsServerName(t *testing.T) {
	get := withRules(t, conf.Route{Path: "/*", Respond: &conf.Respond{Status: http.StatusOK}, GatewayRule: new(conf.GatewayRule)})
	for names, want := range map[[2]string]int{
		{"a.test", "A.test:8443"}: 200, {"b.test", "c.test"}: 200, {"", "a.test"}: 200,
		{"a.test", "b.test"}: 421, {"b.test", "a.test"}: 421,
	} {
		if got := get(names[0], "https://"+names[1]+"/").Code; got != want {
			t.Errorf("server name and host %q: %d, want %d", names, got, want)
		}
	}
}

// The ports are those of HTTPRequestRedirectFilter in the specification.
func TestARedirectHasThePortOfItsListenerOrOfItsScheme(t *testing.T) {
	for to, want := range map[conf.Location]string{
		{}:                           "https://[2001:db8::1]:8443/x?y",
		{Host: "b.test", Port: 443}:  "https://b.test/x?y",
		{Scheme: "https"}:            "https://[2001:db8::1]/x?y",
		{Scheme: "http", Port: 8080}: "http://[2001:db8::1]:8080/x?y",
	} {
		get := withRules(t, conf.Route{Path: "/*", Redirect: &conf.Redirect{Status: "302"}, GatewayRule: &conf.GatewayRule{Location: &to}})
		if got := get("", "https://[2001:db8::1]:1/x?y").Result().Header.Get("Location"); got != want {
			t.Errorf("%+v leads to %s, want %s", to, got, want)
		}
	}
}
