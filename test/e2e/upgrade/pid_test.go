package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestReplacedProcessLeavesThePidFile stops a replaced process while the pid file still has its number, as before the
// successor has written it. The process must not remove the file: the successor could write it between a check and
// the removal.
func TestReplacedProcessLeavesThePidFile(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 1h", 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	gateways.Upgrade(t, g) // the WebSocket keeps the first process running
	successor := gateways.PID(t, g)
	file := filepath.Join(g.Dir, "data/sluice.pid")
	if err := os.WriteFile(file, []byte(strconv.Itoa(g.PID())+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, code := cli.Combined(t, "drain", "-c", g.Config, "--generation", "1"); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	if _, _, err := ws.Read(t.Context()); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the WebSocket ended with %v", err)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		if pids := gateways.Processes(t, g); len(pids) != 1 || pids[0] != successor {
			return fmt.Errorf("processes %v, the successor is %d", pids, successor)
		}
		return nil
	})
	if got := gateways.PID(t, g); got != g.PID() { // fails if the file is missing
		t.Errorf("the file has %d, want %d, the process that ended", got, g.PID())
	}
	if err := os.WriteFile(file, []byte(strconv.Itoa(successor)+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	gateways.Upgrade(t, g) // finds the gateway by the file
	gateways.AwaitOneProcess(t, g)
}
