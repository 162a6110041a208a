package kube

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/kubetest"
)

// redirectRoute is a route that responds with 302 at /NAME, and needs no pod.
const redirectRoute = `httproutes/%s: {spec: {parentRefs: [{kind: Gateway, name: edge}],
  rules: [{matches: [{path: {value: /%[1]s}}], filters: [{requestRedirect: {hostname: example.com}}]}]}}`

// officePolicy closes the route NAME for the clients of a test.
const officePolicy = `routepolicies/%s: {spec: {targetRefs: [{kind: HTTPRoute, name: %[1]s}], ip: {allow: [192.0.2.0/24]}}}`

// awaitClosed waits for a status of a closed route, and fails if the route is open meanwhile.
func awaitClosed(t *testing.T, client *testkit.Client, name string, want int, done func() bool) {
	t.Helper()
	testkit.Await(t, fmt.Sprint(want, " at /", name), func() bool {
		isDone := done == nil || done()
		status := client.Get("/" + name).Status
		if status == http.StatusFound {
			t.Fatalf("/%s is open", name)
		}
		return isDone && status == want
	})
}

// hasTrouble returns a function that reports whether a gateway names a trouble with Kubernetes.
func hasTrouble(t *testing.T, g *testkit.Gateway, text string) func() bool {
	admin := testkit.NewClient(t, g.AdminURL)
	return func() bool {
		return strings.Contains(string(admin.Get("/readyz", testkit.Bearer(operatorOfMock)).Body), text)
	}
}

func TestGatewayAPIRouteIsNeverOpenWhileAWatchIsStuck(t *testing.T) {
	t.Parallel()
	api := startAPIServerMock(t)
	api.apply(gatewayAPIObjects)
	g, client := startOnMock(t, api, mockSettings(t, api))

	api.Disturb(kubetest.Trouble{Resource: "routepolicies", Fault: kubetest.Late})
	api.apply(officePolicy, "pay")
	api.apply(redirectRoute, "pay")
	awaitClosed(t, client, "pay", 404, hasTrouble(t, g, "not delivered the state of RoutePolicy app/pay"))
	api.Disturb(kubetest.Trouble{})
	awaitClosed(t, client, "pay", 403, nil)

	api.Disturb(kubetest.Trouble{Resource: "httproutes", Fault: kubetest.Late})
	api.Delete(keyInApp("httproutes/pay"))
	api.Delete(keyInApp("routepolicies/pay"))
	awaitClosed(t, client, "pay", 403, hasTrouble(t, g, "not delivered the state of HTTPRoute app/pay"))
	api.Disturb(kubetest.Trouble{})
	awaitClosed(t, client, "pay", 404, nil)
}

func TestGatewayAPIOnlyClosesWhileAWatchIsRefused(t *testing.T) {
	t.Parallel()
	api := startAPIServerMock(t)
	api.apply(gatewayAPIObjects)
	api.apply(redirectRoute, "blog")
	api.apply(redirectRoute, "wiki")
	vars := mockSettings(t, api)
	g, client := startOnMock(t, api, vars)
	client.Get("/blog").Want(302)

	api.Disturb(kubetest.Trouble{Resource: "grpcroutes", Fault: kubetest.Ended})
	testkit.Await(t, "the trouble", hasTrouble(t, g, "GRPCRoute"))
	api.apply(officePolicy, "blog")
	testkit.Await(t, "the policy", func() bool { return client.Get("/blog").Status == 403 })
	api.Delete(keyInApp("httproutes/wiki"))
	testkit.Await(t, "the deletion", func() bool { return client.Get("/wiki").Status == 500 })
	api.Disturb(kubetest.Trouble{})
	awaitClosed(t, client, "wiki", 404, nil)

	// A start from the stored objects, with a route whose policy cannot be listed.
	g.Stop()
	api.Disturb(kubetest.Trouble{Resource: "routepolicies", Fault: kubetest.Ended})
	api.apply(officePolicy, "pay")
	api.apply(redirectRoute, "pay")
	g, client = startOnMock(t, api, vars)
	awaitClosed(t, client, "blog", 403, nil)
	awaitClosed(t, client, "pay", 404, hasTrouble(t, g, "RoutePolicy"))
	api.Disturb(kubetest.Trouble{})
	awaitClosed(t, client, "pay", 403, nil)
}
