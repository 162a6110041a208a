//go:build integration && drills

package test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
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
