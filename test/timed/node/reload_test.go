package node

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

// TestReloadsLoseNothing changes the configuration many times, by the command and by the file alone. Meanwhile
// clients send without a pause, and a WebSocket is open.
func TestReloadsLoseNothing(t *testing.T) {
	t.Parallel()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			ws, err := websocket.Accept(w, r, nil)
			if err != nil {
				return
			}
			defer ws.CloseNow()
			for {
				kind, text, err := ws.Read(r.Context())
				if err != nil || ws.Write(r.Context(), kind, text) != nil {
					return
				}
			}
		}
		io.WriteString(w, r.Header.Get("X-Marker"))
	}))
	defer up.Close()
	vars := map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""}
	g := testkit.StartGateway(t, gateways.GuardedConfig, vars)
	client := g.Client(t)

	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	echo := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		defer cancel()
		if err := ws.Write(ctx, websocket.MessageText, []byte("hi")); err != nil {
			t.Fatal(err)
		}
		if _, got, err := ws.Read(ctx); err != nil || string(got) != "hi" {
			t.Fatalf("%q, %v", got, err)
		}
	}
	echo()

	var stop atomic.Bool
	var answered atomic.Int64
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for !stop.Load() {
				r, err := client.Try("GET", "/x")
				if err != nil || r.Status != 200 {
					t.Errorf("during a reload: %v %+v", err, r)
					return
				}
				answered.Add(1)
			}
		})
	}
	for i := range 20 {
		// A new time-out needs a new server, which takes over the socket of the listener.
		g.WriteConfig(t, gateways.GuardedConfig, map[string]any{
			"More":     "  - {path: /x, service: app, auth: none, set_headers: {X-Marker: \"" + string(rune('a'+i)) + "\"}}",
			"Listener": []string{"", "timeout: {idle: 60s}"}[i%2],
		})
		if i%4 == 3 { // by the file alone
			g.Eventually(testkit.Timeout, func() error {
				if r := client.Get("/x"); string(r.Body) != string(rune('a'+i)) {
					return os.ErrNotExist
				}
				return nil
			})
		} else if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 {
			t.Fatalf("reload %d: exit %d: %s", i, code, out)
		}
		if r := client.Get("/x"); string(r.Body) != string(rune('a'+i)) {
			t.Fatalf("reload %d is not in force: %q", i, r.Body)
		}
	}
	echo()
	stop.Store(true)
	wg.Wait()
	if answered.Load() < 100 {
		t.Errorf("only %d requests were answered meanwhile", answered.Load())
	}

	t.Run("a broken file changes nothing", func(t *testing.T) {
		g.WriteConfig(t, gateways.GuardedConfig+"\nroutez: []\n", nil)
		out, code := cli.Combined(t, "reload", "-c", g.Config)
		if code != 1 || !strings.Contains(out, "routez") || !strings.Contains(out, "routes") {
			t.Errorf("exit %d: %s", code, out)
		}
		g.WaitOutput("configuration refused", bound.Wait(10*time.Second))
		client.Get("/x").Want(200)
		admin := testkit.NewClient(t, g.AdminURL)
		m := string(admin.Get("/metrics").Want(200).Body)
		if !strings.Contains(m, "\nsluice_config_last_reload_success 0") {
			t.Error("the metrics do not show the refused configuration")
		}
		if v := regexp.MustCompile(`sluice_(?:build|config)_info{.*?version="([^"]*)"`).FindAllStringSubmatch(m, -1); len(v) != 2 || v[0][1] != v[1][1] {
			t.Errorf("the metrics name different versions of one binary: %q", v)
		}
	})
	t.Run("a change that needs a restart is logged", func(t *testing.T) {
		g.WriteConfig(t, strings.Replace(gateways.GuardedConfig, "node: {", "node: {name: renamed, ", 1), map[string]any{"More": ""})
		out, code := cli.Combined(t, "reload", "-c", g.Config)
		if code != 0 {
			t.Errorf("exit %d: %s", code, out)
		}
		g.WaitOutput(`node.name.*next start`, bound.Wait(10*time.Second))
		g.WriteConfig(t, gateways.GuardedConfig, nil)
		if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 {
			t.Errorf("exit %d: %s", code, out)
		}
	})
	t.Run("listeners are added and removed", func(t *testing.T) {
		second := testkit.FreeAddr(t)
		both := strings.Replace(gateways.GuardedConfig, "listeners: [", "listeners: [{address: \""+second+"\"}, ", 1)
		g.WriteConfig(t, both, map[string]any{"More": ""})
		if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
		leaving := testkit.NewClient(t, "http://"+second)
		leaving.Get("/x").Want(200)
		var busy sync.WaitGroup
		for range 4 { // clients that send until the listener is closed
			busy.Go(func() {
				for {
					if _, err := leaving.Try("GET", "/x"); err != nil {
						return
					}
				}
			})
		}
		defer func() {
			busy.Wait()
			if strings.Contains(g.Output(), "panic") {
				t.Error("a request to a closing listener panicked")
			}
		}()
		g.WriteConfig(t, gateways.GuardedConfig, map[string]any{"More": ""})
		if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
		client.Get("/x").Want(200)
		g.Eventually(testkit.Timeout, func() error {
			if _, err := testkit.NewClient(t, "http://"+second).Try("GET", "/x"); err == nil {
				return os.ErrExist
			}
			return nil
		})
	})
}

// TestStopUsesTheReloadedDrainTimeout raises the drain time-out while the gateway runs. It then answers a request
// that the old time-out, with the time for streams, would have cut off.
func TestStopUsesTheReloadedDrainTimeout(t *testing.T) {
	t.Parallel()
	arrived := make(chan struct{})
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		close(arrived)
		time.Sleep(4 * time.Second) // the time of a slow request
		io.WriteString(w, "whole")
	}))
	defer up.Close()
	vars := map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""}
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 100ms", 1), vars)
	g.WriteConfig(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 30s", 1), nil)
	if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 {
		t.Fatal(out)
	}
	answer := make(chan string, 1)
	go func() {
		r, err := g.Client(t).Try("GET", "/x")
		if err != nil {
			answer <- err.Error()
			return
		}
		answer <- string(r.Body)
	}()
	<-arrived
	g.Signal(15)
	if got := <-answer; got != "whole" {
		t.Errorf("got %q", got)
	}
	if code := g.Wait(bound.Wait(10 * time.Second)); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// TestStopFinishesActiveRequests sends SIGTERM while a request waits for its response.
func TestStopFinishesActiveRequests(t *testing.T) {
	arrived, release := make(chan struct{}), make(chan struct{})
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		close(arrived)
		<-release
		io.WriteString(w, "whole")
	}))
	defer up.Close()
	g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	answer := make(chan string, 1)
	go func() {
		r, err := g.Client(t).Try("GET", "/x")
		if err != nil {
			answer <- err.Error()
			return
		}
		answer <- string(r.Body)
	}()
	<-arrived
	g.Signal(15)
	g.WaitOutput("stopping", bound.Wait(5*time.Second))
	admin := testkit.NewClient(t, g.AdminURL)
	g.Eventually(testkit.Timeout, func() error {
		if r, err := admin.Try("GET", "/readyz"); err == nil && r.Status != 503 {
			return os.ErrExist
		}
		return nil
	})
	close(release)
	if got := <-answer; got != "whole" {
		t.Errorf("got %q", got)
	}
	if code := g.Wait(bound.Wait(10 * time.Second)); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
