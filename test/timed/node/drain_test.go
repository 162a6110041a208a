package node

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestDrain ends the streams of a replaced process long before its drain time-out, and then drains the current
// process.
func TestDrain(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 1h", 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	open := func() *websocket.Conn {
		ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ws.CloseNow() })
		return ws
	}
	gone := func(ws *websocket.Conn) {
		t.Helper()
		if _, _, err := ws.Read(t.Context()); websocket.CloseStatus(err) != websocket.StatusGoingAway {
			t.Errorf("the WebSocket ended with %v", err)
		}
	}
	drain := func(args ...string) (string, int) {
		return cli.Combined(t, append([]string{"drain", "-c", g.Config}, args...)...)
	}

	before := open()
	if out, code := drain("--generation", "1"); code != 1 || !strings.Contains(out, "the one that serves") {
		t.Errorf("exit %d: %s", code, out)
	}
	gateways.Upgrade(t, g)
	var after *websocket.Conn
	testkit.Eventually(t, testkit.Timeout, func() error { // the old process may still accept connections
		after = open()
		if n := gateways.Metric(t, g, `sluice_streams{kind="websocket",generation="2"}`); n != 1 {
			after.Close(websocket.StatusNormalClosure, "")
			return fmt.Errorf("%v WebSockets of the second generation", n)
		}
		return nil
	})
	testkit.Eventually(t, testkit.Timeout, func() error { // the new process knows the streams of the old one
		if n := gateways.Metric(t, g, `sluice_streams{kind="websocket",generation="1"}`); n != 1 {
			return fmt.Errorf("%v WebSockets of the first generation", n)
		}
		return nil
	})
	if out, code := drain("--generation", "1"); code != 0 || !strings.Contains(out, "process "+strconv.Itoa(g.PID())+" (generation 1) ends its streams now; it had 1") {
		t.Errorf("exit %d: %s", code, out)
	}
	gone(before)
	if code := g.Wait(bound.Wait(20 * time.Second)); code != 0 { // nothing delays its end any more
		t.Errorf("exit code %d", code)
	}
	if err := after.Write(t.Context(), websocket.MessageText, []byte("hi")); err != nil {
		t.Error(err)
	}
	if _, text, err := after.Read(t.Context()); err != nil || string(text) != "hi" {
		t.Errorf("the other generation's WebSocket: %q, %v", text, err)
	}
	after.Close(websocket.StatusNormalClosure, "")

	pid := gateways.PID(t, g)
	out, code := drain()
	if code != 0 || !strings.Contains(out, "drained: process "+strconv.Itoa(pid)) {
		t.Errorf("exit %d: %s", code, out)
	}
	if out, code := drain(); code != 1 || !strings.Contains(out, "no gateway runs") {
		t.Errorf("exit %d: %s", code, out)
	}
}
