package upgrade

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestUpgradesEndCallsProperly: a gRPC call continues during an upgrade until the drain time-out. Then it ends with a
// status after which clients retry.
func TestUpgradesEndCallsProperly(t *testing.T) {
	t.Parallel()
	up, protocols := peers.StartGRPCEcho(t)
	config := strings.Replace(gateways.GuardedConfig, `{upstreams: ["{{.Upstream}}"]}`, peers.GRPCService, 1)
	g := testkit.StartGateway(t, strings.Replace(config, "drain_timeout: 3s", "drain_timeout: 1h", 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	transport := &http.Transport{Protocols: protocols}
	defer transport.CloseIdleConnections()
	feed, resp := peers.CallGRPC(t, t.Context(), transport, g.URL)
	gateways.Upgrade(t, g)
	go io.WriteString(feed, "two") // peers.ReadGRPC fails without it
	peers.ReadGRPC(t, resp, "TWO")
	if out, code := cli.Combined(t, "drain", "-c", g.Config, "--generation", "1"); code != 0 { // as after node.drain_timeout
		t.Fatalf("exit %d: %s", code, out)
	}
	if rest, err := io.ReadAll(resp.Body); err != nil || len(rest) > 0 || resp.Trailer.Get("Grpc-Status") != "14" {
		t.Errorf("%q, %v, trailer %v", rest, err, resp.Trailer)
	}
	feed.Close()
	feed, resp = peers.CallGRPC(t, t.Context(), transport, g.URL)
	feed.Close()
	if _, err := io.ReadAll(resp.Body); err != nil || resp.Trailer.Get("Grpc-Status") != "0" {
		t.Errorf("the next call: %v, trailer %v", err, resp.Trailer)
	}
	gateways.AwaitOneProcess(t, g)
}
