package proxy

import (
	"fmt"
	"testing"
)

// A gRPC server resets a call whose time is up.
func TestCallsThatExpireAreNoFailuresOfTheService(t *testing.T) {
	const service = "{upstreams: [%q], protocol: h2c, breaker: {}}"
	g := forwardFixture(t, fmt.Sprintf(service, http2Server(t, hangUp)))
	for _, c := range []struct {
		timeout  string
		failures uint64
	}{{"1n", 0}, {"1H", 1}} {
		g.do("POST", "/a.B/C", nil, "Content-Type: application/grpc", "Grpc-Timeout: "+c.timeout)
		for _, s := range g.deps.Upstreams.Status() {
			if got := s.Endpoints[0].Failures; s.Name == "other" && got != c.failures {
				t.Errorf("after a call with %s: %d failures, want %d", c.timeout, got, c.failures)
			}
		}
	}
}
