package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/gateways"
	"sluice/test/internal/kubetest"
)

// changeBench is a gateway among routes that each have a hostname, a Service and a pod.
type changeBench struct {
	*testing.T
	api     *apiServerMock
	gateway *testkit.Gateway
	client  *testkit.Client
	admin   *testkit.Client
	ports   [2]int // of pods, which respond with their index
}

// TestGatewayAPICostOfAChange reports the processor time and the allocations of a gateway for one change, and its memory,
// with few and with many routes.
func TestGatewayAPICostOfAChange(t *testing.T) {
	long.Only(t, "large")
	for _, routes := range []int{100, 5000, 40_000} {
		t.Run(strconv.Itoa(routes), func(t *testing.T) {
			b := startChangeBench(t, routes)
			b.logMemory("after the start")
			b.measure("an endpoint", 200, func(i int) {
				b.putSlice(7, (i+1)%2)
				testkit.Await(t, "the pod", func() bool { return b.get(7, "/") == strconv.Itoa((i+1)%2) })
			})
			b.measure("a route", 200, func(i int) {
				path := fmt.Sprint("/changed", i)
				b.putRoute(8, path, false)
				b.awaitServed(8, path)
			})
			b.measure("a new route with its Service", 100, func(i int) {
				b.putService(routes + i)
				b.putRoute(routes+i, "/", false)
				b.awaitServed(routes+i, "/")
			})
			b.logMemory("at the end")
		})
	}
}

func startChangeBench(t *testing.T, routes int) *changeBench {
	b := &changeBench{T: t, api: startAPIServerMock(t)}
	for i := range b.ports {
		pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, i) }))
		t.Cleanup(pod.Close)
		b.ports[i] = pod.Listener.Addr().(*net.TCPAddr).Port
	}
	b.api.apply(gatewayAPIObjects)
	vars := mockSettings(t, b.api)
	vars["NamespaceMemory"] = "1GiB"
	const mostWrites = 5000 // more would only take time
	for i := range routes {
		b.putService(i)
		b.putRoute(i, "/", i >= mostWrites)
	}
	b.gateway, b.client = startOnMock(t, b.api, vars)
	b.admin = testkit.NewClient(t, b.gateway.AdminURL)
	testkit.Eventually(t, 10*time.Minute, func() error {
		if b.get(routes-1, "/") != "0" {
			return errors.New("the last route is not served")
		}
		return b.api.allRoutesHaveStatus()
	})
	return b
}

// put stores an object that is written in JSON.
func (b *changeBench) put(name, format string, args ...any) {
	var o kubetest.Object
	if err := json.Unmarshal(fmt.Appendf(nil, format, args...), &o); err != nil {
		b.Fatal(err)
	}
	b.api.Apply(keyInApp(name), o)
}

func (b *changeBench) putService(i int) {
	b.put(fmt.Sprint("services/s", i), `{"spec": {"type": "ClusterIP", "ipFamilies": ["IPv4"], "selector": {"app": "s%d"},
		"clusterIP": "192.0.2.2", "ports": [{"name": "web", "port": 80, "protocol": "TCP"}]}}`, i)
	b.putSlice(i, 0)
}

func (b *changeBench) putSlice(i, pod int) {
	b.put(fmt.Sprint("endpointslices/s", i), `{"metadata": {"labels": {"kubernetes.io/service-name": "s%d"}},
		"addressType": "IPv4", "ports": [{"name": "web", "port": %d}], "endpoints": [{"addresses": ["127.0.0.1"]}]}`,
		i, b.ports[pod])
}

func (b *changeBench) putRoute(i int, path string, withStatus bool) {
	const parent = `{"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "edge"}`
	const holds = `{"type": %q, "reason": %[1]q, "status": "True", "observedGeneration": 1}`
	status := "null"
	if withStatus {
		status = fmt.Sprintf(`{"parents": [{"parentRef": %s, "controllerName": "sluice.dev/gateway-controller",
			"conditions": [%s, %s]}]}`, parent, fmt.Sprintf(holds, "Accepted"), fmt.Sprintf(holds, "ResolvedRefs"))
	}
	b.put(fmt.Sprint("httproutes/r", i), `{"spec": {"parentRefs": [%s], "hostnames": ["r%d.test"], "rules": [{
		"matches": [{"path": {"type": "PathPrefix", "value": %q}}],
		"backendRefs": [{"group": "", "kind": "Service", "name": "s%[2]d", "port": 80, "weight": 1}]}]}, "status": %[4]s}`,
		parent, i, path, status)
}

func (b *changeBench) get(route int, path string) string {
	return string(b.client.Get(path, testkit.Header("Host", fmt.Sprintf("r%d.test", route))).Body)
}

// awaitServed waits for the status first, so that the gateway's time has few requests in it.
func (b *changeBench) awaitServed(route int, path string) {
	k := keyInApp(fmt.Sprint("httproutes/r", route))
	if !b.api.Await(time.Minute, func() bool { return len(kubetest.Conditions(b.api.Get(k))) > 0 }) {
		b.Fatalf("the route %d gets no status", route)
	}
	testkit.Await(b.T, "the route", func() bool { return b.get(route, path) == "0" })
}

// memStat returns a field of the gateway's [runtime.MemStats].
func (b *changeBench) memStat(query, field string) float64 {
	text := b.admin.Get("/debug/pprof/heap?debug=1"+query, testkit.Bearer(operatorOfMock)).Body
	value, _ := strconv.ParseFloat(string(regexp.MustCompile(`(?m)^# ` + field + ` = (\d+)`).FindSubmatch(text)[1]), 64)
	return value
}

func (b *changeBench) measure(what string, count int, change func(i int)) {
	bytesBefore := b.memStat("", "TotalAlloc")
	before := gateways.ProcessorTime(b.T, b.gateway.PID())
	for i := range count {
		change(i)
	}
	each := (gateways.ProcessorTime(b.T, b.gateway.PID()) - before) / time.Duration(count)
	allocated := (b.memStat("", "TotalAlloc") - bytesBefore) / float64(count)
	b.Logf("%s: %v of processor time, %.0f KiB allocated", what, each, allocated/(1<<10))
}

func (b *changeBench) logMemory(when string) {
	b.Logf("%s: %d MiB resident, at most %d MiB; %.0f MiB of live heap", when, residentKiB(b.T, b.gateway, "VmRSS")>>10,
		residentKiB(b.T, b.gateway, "VmHWM")>>10, b.memStat("&gc=1", "HeapAlloc")/(1<<20))
}

// residentKiB returns a field of the status of a gateway's process.
func residentKiB(t *testing.T, g *testkit.Gateway, field string) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.PID()))
	if err != nil {
		t.Fatal(err)
	}
	value, _ := strconv.Atoi(string(regexp.MustCompile(field + `:\s*(\d+)`).FindSubmatch(status)[1]))
	return value
}

func (m *apiServerMock) allRoutesHaveStatus() error {
	for _, o := range m.List("httproutes") {
		if o["status"] == nil {
			return fmt.Errorf("%s has no status", kubetest.Metadata(o)["name"])
		}
	}
	return nil
}

// TestGatewayAPIMemory lets one namespace ask for far more than it may have, and reports the most memory that a gateway
// with the chart's limit then needs.
func TestGatewayAPIMemory(t *testing.T) {
	long.Only(t, "large")
	t.Setenv("GOMEMLIMIT", "410MiB") // what sluice takes of 512 MiB
	list := func(n int, format string) string {
		var items []string
		for i := range n {
			items = append(items, strings.ReplaceAll(format, "#", strconv.Itoa(i)))
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	const shop = "{kind: Service, name: shop, port: 80}"
	rule := func(matches int, path, more string) string {
		return "rules: [{matches: " + list(matches, "{path: {"+path+"}}") + ", " + more + "}]"
	}
	backend := "backendRefs: [" + shop + "]"
	headers := list(16, "{name: x-#, value: "+strings.Repeat("a", 200)+"}")
	for name, c := range map[string]struct {
		routes       int
		spec, policy string
	}{
		"matches":     {300, rule(64, "value: /@/#", backend), ""},
		"backends":    {30, rule(64, "value: /@/#", "backendRefs: "+list(16, shop)), ""},
		"segments":    {30, "hostnames: " + list(16, "h#.test") + ", " + rule(8, "value: /@/#"+strings.Repeat("/a", 400), backend), ""},
		"expressions": {30, rule(4, "type: RegularExpression, value: '/@/#"+strings.Repeat(".{1,999}", 4)+"'", backend), ""},
		"classes":     {30, rule(4, `type: RegularExpression, value: '/@/#\pL{60}'`, backend), ""},
		"filters":     {40, rule(64, "value: /@/#", backend+", filters: [{requestHeaderModifier: {set: "+headers+"}}]"), ""},
		"rules":       {40, rule(64, "value: /@/#", backend), `allow: 'request.path.startsWith("/a")'`},
		"networks":    {40, rule(64, "value: /@/#", backend), "ip: {deny: " + list(250, "10.#.0.1") + "}"},
	} {
		t.Run(name, func(t *testing.T) {
			api := startAPIServerMock(t)
			api.apply(gatewayAPIObjects)
			if c.policy != "" {
				api.apply("routepolicies/all: {spec: {targetRefs: [{kind: Gateway, name: edge}], %s}}", c.policy)
			}
			for i := range c.routes {
				api.apply("httproutes/z%d: {spec: {parentRefs: [{kind: Gateway, name: edge}], %s}}",
					i, strings.ReplaceAll(c.spec, "@", strconv.Itoa(i)))
			}
			g, client := startOnMock(t, api, mockSettings(t, api))
			testkit.Eventually(t, 5*time.Minute, api.allRoutesHaveStatus)
			testkit.Await(t, "the refusal", hasTrouble(t, g, "objects of the namespace app are rejected"))
			api.apply(redirectRoute, "last") // a second snapshot beside the first
			testkit.Eventually(t, 5*time.Minute, api.allRoutesHaveStatus)
			client.Get("/unknown").Want(404)
			peakKiB := residentKiB(t, g, "VmHWM")
			t.Logf("at most %d MiB resident", peakKiB>>10)
			if peakKiB > 512<<10 {
				t.Error("that is more than the chart's limit")
			}
		})
	}
}
