//go:build integration && drills

package test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// TestGatewayAPICostOfAChange reports the processor time of a gateway for one changed endpoint and for one changed
// route, with few and with many routes. Each route has a Service of its own.
func TestGatewayAPICostOfAChange(t *testing.T) {
	var ports [2]string
	for i := range ports {
		pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, i) }))
		defer pod.Close()
		u, _ := url.Parse(pod.URL)
		ports[i] = u.Port()
	}
	for _, routes := range []int{50, 5000} {
		t.Run(strconv.Itoa(routes), func(t *testing.T) {
			api := startAPIServerMock(t)
			api.apply(gatewayAPIObjects)
			slice := func(i, pod int) {
				api.apply(`endpointslices/s%d: {metadata: {labels: {kubernetes.io/service-name: s%[1]d}}, ports: [{port: %s}],
  endpoints: [{addresses: [127.0.0.1]}]}`, i, ports[pod])
			}
			route := func(i int, path string) {
				api.apply(`httproutes/r%d: {spec: {parentRefs: [{kind: Gateway, name: edge}],
  rules: [{matches: [{path: {value: %s}}], backendRefs: [{kind: Service, name: s%[1]d, port: 80}]}]}}`, i, path)
			}
			for i := range routes {
				api.apply("services/s%d: {spec: {ports: [{port: 80}]}}", i)
				slice(i, 0)
				route(i, fmt.Sprint("/r", i))
			}
			g, client := startOnMock(t, api, mockSettings(t, api))
			testkit.Eventually(t, 5*time.Minute, api.allRoutesHaveStatus)
			admin := testkit.NewClient(t, g.AdminURL)
			metric := func(name string) float64 {
				text := admin.Get("/metrics", testkit.Bearer(operatorOfMock)).Body
				value, _ := strconv.ParseFloat(string(regexp.MustCompile(`(?m)^` + name + ` (.*)`).FindSubmatch(text)[1]), 64)
				return value
			}
			measure := func(what string, count int, change func(i int) (path, answer string)) {
				var waits []time.Duration
				before := processorTime(t, g.PID())
				for i := range count {
					began := time.Now()
					path, answer := change(i)
					for string(client.Get(path).Body) != answer {
						time.Sleep(time.Since(began) / 10) // few requests, whose cost counts, too
					}
					waits = append(waits, time.Since(began))
				}
				slices.Sort(waits)
				t.Logf("%s: %v of processor time; served after %v (median), %v (slowest)",
					what, (processorTime(t, g.PID())-before)/time.Duration(count), waits[count/2], waits[count-1])
			}
			measure("an endpoint", 2000, func(i int) (string, string) {
				slice(7, (i+1)%2)
				return "/r7", strconv.Itoa((i + 1) % 2)
			})
			measure("a route", 20, func(i int) (string, string) {
				route(8, fmt.Sprint("/changed", i))
				return fmt.Sprint("/changed", i), "0"
			})
			t.Logf("%.0f MiB resident", metric("process_resident_memory_bytes")/(1<<20))
		})
	}
}

func (m *apiServerMock) allRoutesHaveStatus() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, o := range m.objects {
		if path.Dir(name) == "httproutes" && o["status"] == nil {
			return fmt.Errorf("%s has no status", name)
		}
	}
	return nil
}

// TestGatewayAPIMemory lets one namespace ask for far more than it may have, and reports the most memory that a gateway
// with the chart's limit then needs.
func TestGatewayAPIMemory(t *testing.T) {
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
		"classes":     {30, rule(4, `type: RegularExpression, value: '/@/#\pL{100}'`, backend), ""},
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
			testkit.Await(t, "the refusal", hasTrouble(t, g, "objects of the namespace app are refused"))
			api.apply(redirectRoute, "last") // a second snapshot beside the first
			testkit.Eventually(t, 5*time.Minute, api.allRoutesHaveStatus)
			client.Get("/unknown").Want(404)
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.PID()))
			if err != nil {
				t.Fatal(err)
			}
			peakKiB, _ := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
			t.Logf("at most %d MiB resident", peakKiB>>10)
			if peakKiB > 512<<10 {
				t.Error("that is more than the chart's limit")
			}
		})
	}
}
