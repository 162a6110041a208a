package kube

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

const gatewayAPIConfig = `
node: {data_dir: "{{.Data}}"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + operatorOfMock + `}
auth: {logins: {portal: {issuer: "{{.Issuer}}", client_id: web}}}
routes: [{path: /file, respond: "{{.Text}}"}]
kubernetes:
  pods: {app: sluice}
  namespace: app
  url: "{{.API}}"
  token_file: "{{.Token}}"
  ca: "{{.CA}}"
  bind: "{{.Bind}}"
  namespace_memory: {{.NamespaceMemory}}
  service: {type: ClusterIP}
`

const gatewayAPIObjects = `
gatewayclasses/sluice: {spec: {controllerName: sluice.dev/gateway-controller}}
gateways/edge: {spec: {gatewayClassName: sluice, listeners: [{name: http, port: 8080, protocol: HTTP}]}}
services/shop: {spec: {ports: [{port: 80, targetPort: web}]}}
services/idle: {spec: {ports: [{port: 80}]}}
httproutes/shop:
  spec:
    parentRefs: [{kind: Gateway, name: edge}]
    rules:
      - matches: [{path: {value: /shop}}, {path: {value: /healthz}}]
        filters:
          - urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /v2}}
          - requestHeaderModifier: {set: [{name: x-note, value: "{text}"}]}
        backendRefs: &shop [{kind: Service, name: shop, port: 80}]
      - {name: private, matches: [{path: {value: /shop}, queryParams: [{name: view, value: private}]}], backendRefs: *shop}
      - {name: limited, matches: [{path: {value: /limited}}], backendRefs: *shop}
      - matches: [{path: {value: /old}}]
        filters: [{requestRedirect: {statusCode: 301, path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
      - {matches: [{path: {value: /idle}}], backendRefs: [{kind: Service, name: idle, port: 80}]}
      - {matches: [{path: {value: /half}}], backendRefs: [{kind: Service, name: shop, port: 80}, {kind: Service, name: gone, port: 80}]}
routepolicies/private: {spec: {targetRefs: [{kind: HTTPRoute, name: shop, sectionName: private}], auth: required}}
routepolicies/limited: {spec: {targetRefs: [{kind: HTTPRoute, name: shop, sectionName: limited}], limit: {requests: 1, by: route}}}
`

const operatorOfMock = "operator-token-of-this-test"

// mockSettings returns the variables of gatewayAPIConfig.
func mockSettings(t *testing.T, api *apiServerMock) map[string]any {
	bind := fmt.Sprintf("127.77.%d.%d", rand.N(256), 1+rand.N(254))
	provider := httptest.NewUnstartedServer(nil)
	tokens, err := issuer.New(issuer.Options{URL: "http://" + provider.Listener.Addr().String() + "/"})
	if err != nil {
		t.Fatal(err)
	}
	provider.Config.Handler = tokens
	provider.Start()
	t.Cleanup(provider.Close)
	return map[string]any{
		"Data": t.TempDir(), "API": api.URL, "Token": api.TokenFile, "CA": api.CAFile, "Bind": bind, "Text": "one",
		"Issuer": tokens.URL(), "NamespaceMemory": "64MiB",
	}
}

// startOnMock starts a gateway, and returns a client of the port to which the Service of its Gateway leads.
func startOnMock(t *testing.T, api *apiServerMock, vars map[string]any) (*testkit.Gateway, *testkit.Client) {
	g := testkit.StartGateway(t, gatewayAPIConfig, vars)
	testkit.Await(t, "the address", func() bool { return strings.Contains(api.text("gateways/"), `"value":"192.0.2.1"`) })
	port := regexp.MustCompile(`"targetPort":(\d+)`).FindStringSubmatch(api.text("services/gateway-edge"))[1]
	address := net.JoinHostPort(vars["Bind"].(string), port)
	// The Service may be made while the node starts. Its port is then opened a moment after the start.
	testkit.Await(t, "the port", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return g, testkit.NewClient(t, "http://"+address)
}

// TestGatewayAPI follows one Gateway through changes of its pods and of the file, an upgrade, and a start without the
// API server.
func TestGatewayAPI(t *testing.T) {
	t.Parallel()
	api := startAPIServerMock(t)
	arrived, release := make(chan struct{}), make(chan struct{})
	usePod := func(name string) {
		pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v2/slow" {
				close(arrived)
				<-release
			}
			fmt.Fprint(w, name, " ", r.RequestURI, " ", r.Header.Get("X-Note"))
		}))
		t.Cleanup(pod.Close)
		u, _ := url.Parse(pod.URL)
		api.apply(`endpointslices/shop: {metadata: {labels: {kubernetes.io/service-name: shop}}, ports: [{port: %s}], endpoints: [{addresses: [%s]}]}`,
			u.Port(), u.Hostname())
	}
	api.apply(gatewayAPIObjects)
	usePod("first")
	vars := mockSettings(t, api)
	g, client := startOnMock(t, api, vars)
	testkit.Await(t, "the route's status", func() bool { return strings.Contains(api.text("httproutes/"), "BackendNotFound") })
	awaitPod := func(name string) {
		t.Helper()
		testkit.Await(t, "the pod "+name, func() bool {
			return string(client.Get("/shop/a?b").Want(200).Body) == name+" /v2/a?b {text}"
		})
	}
	awaitPod("first")

	for path, status := range map[string]int{"/file": 404, "/shop?view=private": 401, "/idle": 503, "/limited": 200} {
		client.Get(path).Want(status)
	}
	client.Get("/limited").Want(429)
	client.Get("/oauth2/session").Want(401)
	g.Client(t).Get("/shop").Want(404)
	if got := string(client.Get("/healthz").Body); got != "first /v2 {text}" {
		t.Errorf("/healthz: %q, want the pod's answer", got)
	}
	if got := client.Get("/old/a?b", testkit.Header("Host", "h:1")).Want(301).Header.Get("Location"); got != "http://h:8080/a?b" {
		t.Errorf("redirect to %s, want http://h:8080/a?b", got)
	}
	statuses := map[int]int{}
	for range 120 { // more than the quota of anonymous callers
		statuses[client.Get("/half").Status]++
	}
	if len(statuses) != 2 || statuses[200] < 20 || statuses[500] < 20 {
		t.Errorf("with one of two backends missing: %v, want about as many 200 as 500", statuses)
	}

	// The start ends with a translation, which a cooldown may delay. It is over when a later change is in force.
	api.apply(`
httproutes/later:
  spec:
    parentRefs: [{kind: Gateway, name: edge}]
    rules: [{matches: [{path: {value: /later}}], backendRefs: [{kind: Service, name: shop, port: 80}]}]
`)
	testkit.Await(t, "the later route", func() bool { return client.Get("/later").Status == 200 })

	// A pod goes while it has a request.
	admin := testkit.NewClient(t, g.AdminURL)
	operator := testkit.Bearer(operatorOfMock)
	translations := func() string {
		return regexp.MustCompile(`(?m)^sluice_kubernetes_translations_total .*`).FindString(string(admin.Get("/metrics", operator).Body))
	}
	slow := make(chan string, 1)
	go func() {
		res, err := client.Try("GET", "/shop/slow")
		if err != nil {
			slow <- err.Error()
			return
		}
		slow <- string(res.Body)
	}()
	<-arrived
	before := translations()
	usePod("second")
	awaitPod("second")
	close(release)
	if got := <-slow; !strings.HasPrefix(got, "first ") {
		t.Errorf("the last request of a pod: %q", got)
	}
	if after := translations(); after != before || after == "" {
		t.Errorf("a change of endpoints led from %q to %q, want no translation", before, after)
	}

	g.WriteConfig(t, gatewayAPIConfig, map[string]any{"Text": "two"})
	testkit.Await(t, "the changed file", func() bool { return string(g.Client(t).Get("/file").Body) == "two" })
	awaitPod("second")

	api.SetAway(true)
	g.WaitOutput("trouble with Kubernetes", time.Minute)
	testkit.Await(t, "the metric", func() bool {
		return strings.Contains(string(admin.Get("/metrics", operator).Body), "\nsluice_kubernetes_connected 0\n")
	})
	admin.Get("/readyz").Want(200)
	awaitPod("second")
	g.Stop()
	g = testkit.StartGateway(t, gatewayAPIConfig, vars)
	awaitPod("second")
	client.Get("/shop?view=private").Want(401)
	usePod("third")
	api.SetAway(false)
	awaitPod("third")

	g.Signal(syscall.SIGHUP)
	g.WaitOutput("replaced: requests under way may finish", time.Minute)
	usePod("fourth")
	awaitPod("fourth")
}

func TestGatewayAPILogInPathsBelongToTheHostsOfTheirRules(t *testing.T) {
	t.Parallel()
	api := startAPIServerMock(t)
	api.apply(`
gatewayclasses/sluice: {spec: {controllerName: sluice.dev/gateway-controller}}
gateways/edge: {spec: {gatewayClassName: sluice, listeners: [
  {name: teams, port: 80, protocol: HTTP, hostname: "*.teams.test"}, {name: other, port: 80, protocol: HTTP}]}}
httproutes/portal: {spec: {parentRefs: [{kind: Gateway, name: edge, sectionName: teams}], rules: [{}]}}
routepolicies/portal: {spec: {targetRefs: [{kind: HTTPRoute, name: portal}], auth: required}}
httproutes/own: {spec: {parentRefs: [{kind: Gateway, name: edge}], hostnames: [own.teams.test],
  rules: [{filters: [{requestRedirect: {hostname: example.com}}]}]}}`)
	g, client := startOnMock(t, api, mockSettings(t, api))
	for host, want := range map[string]int{"portal.teams.test": 200, "own.teams.test": 302, "other.test": 404} {
		client.Get("/oauth2/logged-out", testkit.Header("Host", host)).Want(want)
	}
	g.Client(t).Get("/oauth2/logged-out", testkit.Header("Host", "portal.teams.test")).Want(404)
}

func TestGatewayAPINodeWithoutObjectsIsNotReady(t *testing.T) {
	t.Parallel()
	for reason, disturb := range map[string]func(*apiServerMock){
		"returns 503": func(api *apiServerMock) { api.SetAway(true) },
		"kind Secret": func(api *apiServerMock) { api.Forbid("secrets") },
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			api := startAPIServerMock(t)
			api.apply(gatewayAPIObjects)
			disturb(api)
			g := testkit.NewCluster(t, testkit.ClusterOptions{Config: gatewayAPIConfig, Vars: mockSettings(t, api)}).Nodes[0]
			g.Launch()
			g.WaitOutput("started; not ready yet.*waiting for the objects", testkit.Timeout)
			g.WaitOutput("trouble with Kubernetes", testkit.Timeout)
			testkit.Await(t, "the reason", hasTrouble(t, g, reason))
			testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(503)
			api.SetAway(false)
			api.Forbid("")
			g.AwaitReady()
		})
	}
}
