package upgrade

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestUpgradesLoseNothing upgrades several times at full load. No request may fail, and no connection may be refused
// or reset. The last process must not need more resources than the first successor.
func TestUpgradesLoseNothing(t *testing.T) {
	up := peers.StartEverything(t)
	dir, secure, other := t.TempDir(), testkit.FreeAddr(t), testkit.FreeAddr(t)
	catest.WriteCert(t, dir, "api", 1, "gateway.example")
	g := testkit.StartGateway(t, gateways.GuardedConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "",
		"Listeners": fmt.Sprintf(`{address: %q, engine: nethttp}, {address: %q, tls: {certificates: [{cert: "%[3]s/api.pem", key: "%[3]s/api-key.pem"}]}}`, other, secure, dir)})
	gateways.Upgrade(t, g) // later successors are compared with the first one
	gateways.AwaitOneProcess(t, g)
	goroutines, memory := gateways.Metric(t, g, "go_goroutines"), gateways.Metric(t, g, "process_resident_memory_anon_bytes")
	fds := gateways.Metric(t, g, "process_open_fds")

	l := startLoad(t, g, secure, other)
	n := upgradesInARow()
	var at []time.Time
	var slowest time.Duration
	for range n {
		at = append(at, time.Now())
		slowest = max(slowest, gateways.Upgrade(t, g))
		time.Sleep(time.Until(at[len(at)-1].Add(1100 * time.Millisecond))) // some load between two upgrades
	}
	pid := gateways.PID(t, g)
	saturated := l.saturated()
	l.end()
	gateways.AwaitOneProcess(t, g)
	if pid != gateways.PID(t, g) || pid == g.PID() {
		t.Errorf("process %d serves, %d did, %d was the first", gateways.PID(t, g), pid, g.PID())
	}
	var swaps []time.Duration
	all := make([]time.Duration, 0, len(l.latencies))
	for _, one := range l.latencies {
		all = append(all, one.took)
	}
	for _, second := range at {
		swaps = append(swaps, l.p99(second))
	}
	worst := slices.Max(swaps)
	t.Log(saturated)
	t.Logf("%d upgrades in %v, slowest start %v: %d requests, %d MiB up and down, %d WebSockets, %d event lines; p99 %v, in the second of an upgrade %v (median) and %v (worst), slowest %v",
		n, time.Since(at[0]).Round(time.Second), slowest, l.requests.Load(), l.bytes.Load()>>20, l.sockets.Load(), l.events.Load(),
		percentile(all, 0.99), percentile(swaps, 0.5), worst, percentile(all, 1))
	if worst > 2*time.Second {
		bound.TooSlow(t, "p99 in the second of an upgrade is %v", worst)
	}
	if l.requests.Load() < int64(100*n) || l.bytes.Load() == 0 || l.events.Load() == 0 {
		t.Error("there was too little load")
	}
	// One more upgrade without load, so that the processes are comparable.
	gateways.Upgrade(t, g)
	gateways.AwaitOneProcess(t, g)
	for _, c := range []struct {
		name        string
		first, most float64
	}{
		{"go_goroutines", goroutines, goroutines + 2},
		{"process_open_fds", fds, fds + 2},
		{"process_resident_memory_anon_bytes", memory, 1.5*memory + (4 << 20)},
	} {
		var got float64
		testkit.Eventually(t, testkit.Timeout, func() error { // a new process may need more for a moment
			if got = gateways.Metric(t, g, c.name); got > c.most {
				return fmt.Errorf("%s is %v, and was %v after the first upgrade", c.name, got, c.first)
			}
			return nil
		})
		t.Logf("%s: %.0f after the first upgrade, %.0f after %d", c.name, c.first, got, n+2)
	}
}

func percentile(d []time.Duration, p float64) time.Duration {
	if len(d) == 0 {
		return 0
	}
	sorted := append([]time.Duration(nil), d...)
	slices.Sort(sorted)
	return sorted[min(len(sorted)-1, int(p*float64(len(sorted))))]
}

// TestUpgradesKeepQuotas sends ten times the rate of a limit during upgrades. In each window, at most the limit may
// be admitted, and at most 1 % less.
func TestUpgradesKeepQuotas(t *testing.T) {
	bound.WaitsOutWindows(t)
	const limit, window = 300, 3 * time.Second
	up := peers.StartEverything(t)
	config := strings.Replace(gateways.PublicConfig, "requests: 10000000, per: 1h", fmt.Sprintf("requests: %d, per: %v", limit, window), 1)
	config = strings.Replace(config, "drain_timeout: 3s", "drain_timeout: 1s", 1)
	g := testkit.StartGateway(t, config, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	var stop atomic.Bool
	var wg sync.WaitGroup
	var mu sync.Mutex
	var admitted []drill.Answer
	start := time.Now()
	addr := strings.TrimPrefix(g.URL, "http://")
	const clients = 10
	for range clients {
		wg.Go(func() {
			c := peers.StrictClient{Addr: addr}
			defer c.Close()
			for !stop.Load() {
				began := time.Now()
				resp, _, err := c.Do("GET", "/x", "", nil, 0)
				if err != nil || resp.StatusCode != 200 && resp.StatusCode != 429 {
					t.Errorf("%v %v", err, resp)
					return
				}
				if resp.StatusCode == 200 {
					a := drill.Answer{From: began.Sub(start), To: time.Since(start), Status: resp.StatusCode}
					mu.Lock()
					admitted = append(admitted, a)
					mu.Unlock()
				}
				time.Sleep(time.Until(began.Add(clients * window / (10 * limit))))
			}
		})
	}
	for range 5 {
		gateways.Upgrade(t, g)
		time.Sleep(2 * window / 3) // upgrades at different points of a window
	}
	stop.Store(true)
	wg.Wait()
	slices.SortFunc(admitted, func(a, b drill.Answer) int { return cmp.Compare(a.From, b.From) })
	worst := drill.Judge(admitted, 0, window).Peak
	first := admitted[0].From
	span := admitted[len(admitted)-1].From - first
	whole := int(span / window)
	end := first + time.Duration(whole)*window
	want, got := whole*limit, 0
	offsets := make([]time.Duration, len(admitted))
	for i, a := range admitted {
		offsets[i] = a.From - first
		if a.To < end { // so the decision was certainly before the end
			got++
		}
	}
	t.Logf("%d admitted in %v over 5 upgrades; %d in %d windows, that is %.2f %% of the limit; most in one window %d; %v later than possible on average",
		len(admitted), span.Round(time.Millisecond), got, whole, 100*float64(got)/float64(want), worst, behind(offsets, limit, window))
	if worst > limit {
		t.Errorf("%d admitted in one window, the limit is %d", worst, limit)
	}
	if got > want {
		t.Errorf("%d admitted in %d windows, want at most %d", got, whole, want)
	}
	if float64(got) < 0.99*float64(want) {
		bound.TooMany(t, want-got, want, "%d admitted in %d windows, want %d, or 1 %% less", got, whole, want)
	}
}

// behind returns by how much admissions were later than possible, on average. An admission is possible as soon as the
// one that is limit places before it has left the window. At ten times the rate, a window's quota is used up in a
// tenth of the window, so a count of whole windows does not show such a delay.
func behind(admitted []time.Duration, limit int, window time.Duration) time.Duration {
	var sum time.Duration
	for i, at := range admitted[min(limit, len(admitted)):] {
		sum += at - admitted[i] - window
	}
	return sum / time.Duration(max(1, len(admitted)-limit))
}

// TestUpgradeDuringADrainIsQueued uses a WebSocket to delay the drain.
func TestUpgradeDuringADrainIsQueued(t *testing.T) {
	up := peers.StartEverything(t)
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 2s", 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	gateways.Upgrade(t, g)
	testkit.Eventually(t, testkit.Timeout, func() error {
		if n := gateways.Metric(t, g, `sluice_streams{kind="websocket",generation="1"}`); n != 1 {
			return fmt.Errorf("%v WebSockets of the first generation", n)
		}
		return nil
	})
	var wg sync.WaitGroup
	for range 2 { // two concurrent ones, both during the drain
		wg.Go(func() {
			out, code := cli.Combined(t, "reload", "--upgrade", "-c", g.Config)
			if code != 0 || !strings.Contains(out, "queued: process "+strconv.Itoa(g.PID())) || !strings.Contains(out, "upgraded") {
				t.Errorf("exit %d: %s", code, out)
			}
		})
	}
	g.WaitOutput("upgrade queued", bound.Wait(5*time.Second))
	_, _, err = ws.Read(t.Context())
	if websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the WebSocket ended with %v", err)
	}
	wg.Wait()
	gateways.AwaitOneProcess(t, g)
	if text := string(testkit.NewClient(t, g.AdminURL).Get("/metrics").Body); strings.Contains(text, `generation="1"`) {
		t.Error("the first generation has ended and is still shown")
	}
}

// TestReloadsLeaveStreamsAlone changes the configuration many times, by the command and by the file alone. Some changes
// replace servers, services and listeners, in each combination. Meanwhile a WebSocket and an event stream are open.
func TestReloadsLeaveStreamsAlone(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	events := bufio.NewScanner(g.Client(t).Stream(t.Context(), "GET", "/events").Body)
	second := testkit.FreeAddr(t)
	inForce := func() string {
		r := testkit.NewClient(t, g.AdminURL).Get("/metrics", testkit.Header("Connection", "close")).Want(200)
		return regexp.MustCompile(`sluice_config_info{hash="[0-9a-f]+`).FindString(string(r.Body))
	}
	for i := range 60 {
		before := ""
		if i%10 == 9 {
			before = inForce()
		}
		g.WriteConfig(t, gateways.PublicConfig, map[string]any{
			// These add a route, and change the service of the route that the streams use.
			"More":      fmt.Sprintf("  - {path: /%d, service: app, auth: none, set_headers: {X-Marker: \"%[1]d\"}}", i),
			"Listener":  []string{"", "timeout: {idle: 60s}"}[i%2],
			"Listeners": []string{"", fmt.Sprintf("{address: %q}", second)}[i/2%2],
			"Upstream":  []string{up.URL, up.URL + "/", "http://127.0.0.1:9\", \"" + up.URL}[i%3],
		})
		if i%10 == 9 { // by the file alone
			g.Eventually(testkit.Timeout, func() error {
				if now := inForce(); now == before {
					return fmt.Errorf("%s is in force", now)
				}
				return nil
			})
		} else if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 || !strings.Contains(out, "applied") && !strings.Contains(out, "in force already") { // the file watcher was faster
			t.Fatalf("reload %d: exit %d: %s", i, code, out)
		}
		if err := ws.Write(t.Context(), websocket.MessageText, []byte("hi")); err != nil {
			t.Fatalf("after %d reloads: %v", i+1, err)
		}
		if _, got, err := ws.Read(t.Context()); err != nil || string(got) != "hi" {
			t.Fatalf("after %d reloads: %q, %v", i+1, got, err)
		}
		for range 2 {
			if !events.Scan() {
				t.Fatalf("after %d reloads the event stream ended: %v", i+1, events.Err())
			}
		}
	}
}

// TestStopEndsStreamsProperly sends SIGTERM while streams are open.
func TestStopEndsStreamsProperly(t *testing.T) {
	up := peers.StartEverything(t)
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 1s", 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	ws, _, err := websocket.Dial(t.Context(), strings.Replace(g.URL, "http", "ws", 1)+"/ws", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	stream := g.Client(t).Stream(t.Context(), "GET", "/events")
	g.Signal(syscall.SIGTERM)
	admin := testkit.NewClient(t, g.AdminURL)
	testkit.Eventually(t, testkit.Timeout, func() error {
		if r, err := admin.Try("GET", "/readyz"); err != nil || r.Status != 503 || !strings.Contains(string(r.Body), "stopping") {
			return errors.Join(errors.New("still ready"), err)
		}
		return nil
	})
	if _, err := io.Copy(io.Discard, stream.Body); err != nil {
		t.Errorf("the event stream ended with %v", err)
	}
	if _, _, err := ws.Read(t.Context()); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the WebSocket ended with %v", err)
	}
	if code := g.Wait(bound.Wait(10 * time.Second)); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if _, err := os.Stat(filepath.Join(g.Dir, "data/sluice.pid")); !os.IsNotExist(err) {
		t.Errorf("the pid file is left: %v", err)
	}
}

// beginCheck sends a health check, and begins a second one on the same connection, so that the process waits for its
// end. The result completes that check and returns its status.
func beginCheck(t *testing.T, g *testkit.Gateway) (complete func() int) {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(g.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	responses := bufio.NewReader(conn)
	exchange := func(text string) int {
		t.Helper()
		if _, err := io.WriteString(conn, text); err != nil {
			t.Fatal(err)
		}
		resp, err := http.ReadResponse(responses, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode
	}
	const check = "GET /readyz HTTP/1.1\r\nHost: gateway\r\n"
	if status := exchange(check + "\r\n" + check); status != http.StatusOK {
		t.Fatalf("/readyz returns %d", status)
	}
	return func() int { return exchange("\r\n") }
}

// TestAReplacedProcessIsReadyAsLongAsTheNode checks health on old connections, as a load balancer may.
func TestAReplacedProcessIsReadyAsLongAsTheNode(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 1m", 1),
		map[string]any{"Upstream": peers.StartEverything(t).URL, "More": "", "Listener": "", "Listeners": ""})
	afterUpgrade, afterStop := beginCheck(t, g), beginCheck(t, g)
	gateways.Upgrade(t, g)
	g.WaitOutput("replaced: requests under way may finish", testkit.Timeout)
	if status := afterUpgrade(); status != http.StatusOK {
		t.Errorf("after the upgrade, /readyz returns %d", status)
	}

	if err := syscall.Kill(gateways.PID(t, g), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	g.WaitOutput("the new process stops", testkit.Timeout)
	if status := afterStop(); status != http.StatusServiceUnavailable {
		t.Errorf("while the node stops, /readyz returns %d", status)
	}
}
