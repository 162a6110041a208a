package upgrade

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestUpgradesLoseNoLogLine: two generations write the same access log while the old one drains, and the file is
// rotated several times. Each request has exactly one complete line.
func TestUpgradesLoseNoLogLine(t *testing.T) {
	t.Parallel()
	const upgrades, slow = 3, 100
	var arrived atomic.Int64 // slow requests
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Slow") != "" { // the old process answers it
			arrived.Add(1)
			time.Sleep(time.Second)
		}
		io.WriteString(w, "ok")
	}))
	defer up.Close()
	// A file is rotated at one megabyte.
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, `/access.log"`, `/access.log", max_size: 10MiB`, 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	log := filepath.Join(g.Dir, "access.log")
	addr, path := strings.TrimPrefix(g.URL, "http://"), "/"+strings.Repeat("long/", 300)

	var mu sync.Mutex
	sent := make(map[string]bool)
	send := func(c *peers.StrictClient, id, header string) bool {
		resp, _, err := c.Do("GET", path, "X-Request-ID: "+id+"\r\n"+header, nil, 0)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("request: %v %v", err, resp)
			return false
		}
		mu.Lock()
		defer mu.Unlock()
		sent[id] = true
		return true
	}
	var stop atomic.Bool
	var steady, slows sync.WaitGroup
	for i := range 4 {
		steady.Go(func() {
			c := peers.StrictClient{Addr: addr}
			defer c.Close()
			for n := range 1000 { // at most 10 MiB, so that no file is removed
				enough := n >= 400 && stop.Load() // for two rotations, however quick the upgrades are
				if enough || !send(&c, fmt.Sprintf("steady-%d-%d", i, n), "") {
					return
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	for u := range upgrades {
		for i := range slow {
			slows.Go(func() {
				c := peers.StrictClient{Addr: addr}
				defer c.Close()
				send(&c, fmt.Sprintf("slow-%d-%d", u, i), "X-Slow: 1\r\n")
			})
		}
		testkit.Await(t, "the slow requests arrive", func() bool { return arrived.Load() >= int64((u+1)*slow) })
		gateways.Upgrade(t, g)
	}
	slows.Wait()
	stop.Store(true)
	steady.Wait()
	gateways.AwaitOneProcess(t, g)
	last := peers.StrictClient{Addr: addr} // the last generation may not have had a request yet
	send(&last, "last", "")
	last.Close()
	g.Stop()

	if renamed, err := filepath.Glob(strings.TrimSuffix(log, ".log") + "-*"); err != nil || len(renamed) < 2 {
		t.Errorf("the log was rotated %d times, %v", len(renamed), err)
	}
	out, stderr, code := cli.Run(t, "logs", "--file", log, "-n", "10000", "-o", "json")
	if code != 0 {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	lines, generations := make(map[string]int), make(map[int]int)
	for line := range strings.Lines(out) {
		var l struct {
			RequestID  string `json:"request_id"`
			Generation int
		}
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		lines[l.RequestID]++
		generations[max(1, l.Generation)]++
	}
	for id := range sent {
		if lines[id] != 1 {
			t.Errorf("request %s has %d lines", id, lines[id])
		}
	}
	t.Logf("%d requests, lines by generation: %v", len(sent), generations)
	if len(sent) != len(lines) || len(generations) != upgrades+1 {
		t.Errorf("%d requests, %d lines, of %d generations", len(sent), len(lines), len(generations))
	}
}
