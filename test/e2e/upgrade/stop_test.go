package upgrade

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// A WebSocket keeps the predecessor alive for its drain_timeout, which is much longer than the successor's.
func TestAProcessThatStopsOutlastsItsPredecessor(t *testing.T) {
	t.Parallel()
	withTimeout := func(d string) string {
		return strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: "+d, 1)
	}
	g := testkit.StartGateway(t, withTimeout("8s"), peers.StartHeldService(t).Vars())
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	ws.CloseRead(t.Context())
	gateways.Upgrade(t, g)
	g.WriteConfig(t, withTimeout("1s"), nil)
	cli.Says(t, 0, nil, "reload", "-c", g.Config)

	cli.Says(t, 0, []string{"drained: "}, "drain", "-c", g.Config)
	if command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", g.PID())); len(command) > 0 { // a zombie has none
		t.Error("the gateway counts as drained, but the predecessor still runs")
	}
	if code := g.Wait(testkit.Timeout); code != 0 {
		t.Errorf("the predecessor's exit code is %d, want 0", code)
	}
}

func TestAPredecessorEndsSoonAfterItsSuccessorHasCrashed(t *testing.T) {
	t.Parallel()
	service, m := peers.StartHeldService(t), peers.StartServiceManager(t)
	command := testkit.Command{Path: testkit.Sluice(t), Env: []string{"NOTIFY_SOCKET=" + m.Path}}
	g := testkit.StartGatewayWith(t, command, gateways.PatientConfig, service.Vars())
	endless := service.Hold(t, g.URL)
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	gateways.Upgrade(t, g)
	for m.Hears()["STATUS"] != "serving, generation 2" {
	}

	if err := syscall.Kill(gateways.PID(t, g), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	m.Wants(map[string]string{"MAINPID": strconv.Itoa(g.PID()), "STATUS": "the new process has crashed"})
	if _, _, err := ws.Read(t.Context()); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the WebSocket has ended with %v, want 1001", err)
	}
	if code := g.Wait(testkit.Timeout); code != 1 {
		t.Errorf("the predecessor's exit code is %d, want 1", code)
	}
	if status := <-endless; status != 0 {
		t.Errorf("a request without a response has ended with %d", status)
	}
}
