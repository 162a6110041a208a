//go:build integration

package test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
)

// patientConfig is publicConfig with a drain that lasts longer than any test.
var patientConfig = strings.Replace(publicConfig, "drain_timeout: 3s", "drain_timeout: 10m", 1)

// heldService responds to /held only when the test says so, and to all other paths as [everything] does.
type heldService struct {
	*httptest.Server
	arrived chan struct{}
	release chan struct{}
}

func startHeldService(t *testing.T) *heldService {
	s := &heldService{arrived: make(chan struct{}), release: make(chan struct{})}
	mux := http.NewServeMux()
	mux.Handle("/", everything(t).Config.Handler)
	mux.HandleFunc("/held", func(_ http.ResponseWriter, r *http.Request) {
		s.arrived <- struct{}{}
		select {
		case <-s.release:
		case <-r.Context().Done():
		}
	})
	s.Server = httptest.NewServer(mux)
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s
}

func (s *heldService) vars() map[string]any {
	return map[string]any{"Upstream": s.URL, "More": "", "Listener": "", "Listeners": ""}
}

// hold sends a request through the gateway, and returns when the service has it. The channel gets its status, or 0 if
// it is cut off.
func (s *heldService) hold(t *testing.T, gatewayURL string) <-chan int {
	t.Helper()
	status := make(chan int, 1)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	go func() {
		response, err := client.Get(gatewayURL + "/held")
		if err != nil {
			status <- 0
			return
		}
		response.Body.Close()
		status <- response.StatusCode
	}()
	select {
	case <-s.arrived:
	case early := <-status:
		t.Fatalf("the request has ended with %d before it reached the service", early)
	}
	return status
}

// A WebSocket keeps the predecessor alive for its drain_timeout, which is much longer than the successor's.
func TestAProcessThatStopsOutlastsItsPredecessor(t *testing.T) {
	t.Parallel()
	withTimeout := func(d string) string {
		return strings.Replace(publicConfig, "drain_timeout: 3s", "drain_timeout: "+d, 1)
	}
	g := testkit.StartGateway(t, withTimeout("8s"), startHeldService(t).vars())
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	ws.CloseRead(t.Context())
	upgrade(t, g)
	g.WriteConfig(t, withTimeout("1s"), nil)
	says(t, 0, nil, "reload", "-c", g.Config)

	says(t, 0, []string{"drained: "}, "drain", "-c", g.Config)
	if command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", g.PID())); len(command) > 0 { // a zombie has none
		t.Error("the gateway counts as drained, but the predecessor still runs")
	}
	if code := g.Wait(testkit.Timeout); code != 0 {
		t.Errorf("the predecessor's exit code is %d, want 0", code)
	}
}

func TestAPredecessorEndsSoonAfterItsSuccessorHasCrashed(t *testing.T) {
	t.Parallel()
	service, m := startHeldService(t), startManager(t)
	command := testkit.Command{Path: testkit.Sluice(t), Env: []string{"NOTIFY_SOCKET=" + m.path}}
	g := testkit.StartGatewayWith(t, command, patientConfig, service.vars())
	endless := service.hold(t, g.URL)
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	upgrade(t, g)
	for m.hears()["STATUS"] != "serving, generation 2" {
	}

	if err := syscall.Kill(gatewayPID(t, g), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	m.wants(map[string]string{"MAINPID": strconv.Itoa(g.PID()), "STATUS": "the new process has crashed"})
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
