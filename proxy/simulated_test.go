package proxy

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"sluice/internal/testkit"
)

// newSimulatedFixture is newFixture for a bubble of synctest, where a slow machine cannot make a timer expire. Its
// connections are in memory, so clients must use the fixture's transport or dial.
func newSimulatedFixture(t *testing.T, handler http.Handler, sections string) *fixture {
	t.Helper()
	up := &httptest.Server{Listener: testkit.NewPipeListener(), Config: &http.Server{Handler: handler}}
	up.Start()
	return newFixtureWithout(t, up, sections)
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// fixtureNetwork connects the clients, the gateway and the upstream of a fixture.
type fixtureNetwork struct {
	socket       net.Listener // the gateway's
	dial         dialFunc     // to the gateway
	transport    http.RoundTripper
	dialUpstream dialFunc // nil: as in a node
}

// networkOf returns a network in memory if the upstream is in memory, and otherwise loopback.
func networkOf(t testing.TB, up *httptest.Server) fixtureNetwork {
	t.Helper()
	if upstream, inMemory := up.Listener.(*testkit.PipeListener); inMemory {
		socket := testkit.NewPipeListener()
		transport := &http.Transport{DialContext: socket.Dial}
		return fixtureNetwork{socket: socket, dial: socket.Dial, transport: transport, dialUpstream: upstream.Dial}
	}
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return fixtureNetwork{socket: socket, dial: new(net.Dialer).DialContext, transport: http.DefaultTransport}
}
