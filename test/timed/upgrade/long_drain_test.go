package upgrade

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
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

// The tests of this file wait for the default of node.drain_timeout, so they always run in parallel.

// defaultCutOff is when a drain with the default of node.drain_timeout would have cut off all requests.
const defaultCutOff = 33 * time.Second

func TestRequestsOutlastTheDefaultDrainTimeout(t *testing.T) {
	t.Parallel()
	service, endless := peers.StartHeldService(t), peers.StartHeldService(t)
	config := strings.NewReplacer(
		"services:\n", "services:\n  endless: {upstreams: ["+endless.URL+"]}\n",
		"routes:\n", "routes:\n  - {path: /endless/*, service: endless, auth: none, strip: /endless}\n",
	).Replace(gateways.DefaultDrainConfig)
	g := testkit.StartGateway(t, config, service.Vars())
	endlessDownload := endless.Download(t, g.URL+"/endless")
	request := service.Hold(t, g.URL)
	kept, err := net.Dial("tcp", strings.TrimPrefix(g.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer kept.Close()
	fromKept := bufio.NewReader(kept)
	fmt.Fprint(kept, "GET /begun HTTP/1.1\r\nHost: a\r\n\r\n")
	download, err := http.ReadResponse(fromKept, nil)
	if err != nil {
		t.Fatal(err)
	}
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()

	gateways.Upgrade(t, g)
	cutOff := time.After(defaultCutOff)
	if _, _, err := ws.Read(t.Context()); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the WebSocket has ended with %v, want 1001", err)
	}
	<-cutOff
	service.Finish(t, request)
	if _, err := io.Copy(io.Discard, download.Body); err != nil {
		t.Errorf("the download has ended with %v", err)
	}
	fmt.Fprint(kept, "GET /x HTTP/1.1\r\nHost: a\r\n\r\n")
	if late, err := http.ReadResponse(fromKept, nil); err == nil {
		t.Errorf("the old process has served a further request: %s", late.Status)
	}

	// The endless download keeps the old process alive.
	testkit.Await(t, "the old process has logged its request", func() bool {
		log, _ := os.ReadFile(filepath.Join(g.Dir, "access.log"))
		return strings.Contains(string(log), `"/held"`)
	})
	testkit.Eventually(t, testkit.Timeout, func() error {
		invoice, _ := cli.Combined(t, "usage", "-c", g.Config, "-o", "invoice")
		if !strings.Contains(invoice, ",served,,requests,2,") {
			return fmt.Errorf("the usage lacks the request and the download: %s", invoice)
		}
		return nil
	})
	if !gateways.Running(g.PID()) {
		t.Error("the old process has ended before its last download")
	}
	testkit.Await(t, "the list has the old process's download in flight", func() bool {
		list, _ := cli.Combined(t, "service", "list", "-c", g.Config)
		return regexp.MustCompile(`endless +\S+ +healthy +1 `).MatchString(list)
	})
	gateways.Upgrade(t, g)
	if err := <-endlessDownload; err == nil {
		t.Error("a download that was cut off seems complete")
	}
}

// A successor of the last release does not tell its predecessor that an upgrade waits.
func TestAnEndlessDownloadDelaysNoRollbackAndNoUpgradeAfterIt(t *testing.T) {
	t.Parallel()
	const most = 35 * time.Second
	this, released := testkit.Sluice(t), testkit.Released(t, testkit.LastRelease)
	for name, programs := range map[string][2]string{"a rollback": {this, released}, "after it": {released, this}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			service := peers.StartHeldService(t)
			binary := filepath.Join(t.TempDir(), "sluice")
			testkit.CopyProgram(t, this, binary)
			g := testkit.StartGatewayWith(t, testkit.Command{Path: binary}, gateways.DefaultDrainConfig, service.Vars())
			download := service.Download(t, g.URL)
			testkit.CopyProgram(t, programs[0], binary)
			gateways.Upgrade(t, g)
			began := time.Now()
			testkit.CopyProgram(t, programs[1], binary)
			gateways.Upgrade(t, g)
			took := time.Since(began)
			t.Logf("it took %v", took)
			if took > most {
				bound.TooSlow(t, "it took %v, want at most %v", took, most)
			}
			if err := <-download; err == nil {
				t.Error("a download that was cut off seems complete")
			}
		})
	}
}
