package waf

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/benign"
)

// harmlessConfig has the default of everything that may refuse a request, except the quota.
const harmlessConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000, per: 1h}}
services: {all: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: all, auth: none}]
waf: {mode: block, detector: {mode: "off"}, engine: {time: 1m}} # long enough for a busy machine
`

// TestHarmlessRequestsReachTheService: requests as real products send them reach the service unchanged. Only the
// firewall may refuse some; package benign measures how many.
func TestHarmlessRequestsReachTheService(t *testing.T) {
	t.Parallel()
	requests, err := benign.Load()
	if err != nil {
		t.Fatal(err)
	}
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := sha256.New()
		_, _ = io.Copy(body, r.Body)
		w.Header().Set("Got", fmt.Sprintf("%s %x", r.Method, body.Sum(nil)))
	}))
	defer service.Close()
	g := testkit.StartGateway(t, harmlessConfig, map[string]any{"Upstream": service.URL})

	var mu sync.Mutex
	blocked, wrong := 0, make(map[string]int)
	next := make(chan *benign.Request)
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			c := &sender{addr: strings.TrimPrefix(g.URL, "http://")}
			defer c.close()
			for r := range next {
				status, got, code := c.send(r)
				want := fmt.Sprintf("%s %x", r.Method, sha256.Sum256(r.Body))
				mu.Lock()
				switch {
				case status == http.StatusForbidden && strings.Contains(code, "blocked"):
					blocked++
				case status != http.StatusOK || got != want:
					wrong[fmt.Sprintf("%s, %s: %d %s", r.Group, r.Name, status, code)]++
				}
				mu.Unlock()
			}
		})
	}
	for _, r := range requests {
		if r.Target != "/healthz" && r.Target != "/readyz" { // the gateway answers these itself
			next <- r
		}
	}
	close(next)
	group.Wait()
	t.Logf("%d of %d refused by the firewall", blocked, len(requests))
	for _, w := range slices.Sorted(maps.Keys(wrong)) {
		t.Errorf("%d × %s", wrong[w], w)
	}
}

// sender sends requests over one connection, unchanged.
type sender struct {
	addr   string
	conn   net.Conn
	answer *bufio.Reader
}

func (s *sender) close() {
	if s.conn != nil {
		_ = s.conn.Close()
		s.conn = nil
	}
}

// send returns the status, what the service received, and the beginning of the body.
func (s *sender) send(r *benign.Request) (status int, got, text string) {
	if s.conn == nil {
		c, err := net.Dial("tcp", s.addr)
		if err != nil {
			return 0, "", err.Error()
		}
		s.conn, s.answer = c, bufio.NewReader(c)
	}
	if _, err := r.WriteTo(s.conn); err != nil {
		s.close()
		return 0, "", err.Error()
	}
	resp, err := http.ReadResponse(s.answer, &http.Request{Method: r.Method})
	if err != nil {
		s.close()
		return 0, "", err.Error()
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.Close || r.Header.Get("Connection") == "close" {
		s.close()
	}
	return resp.StatusCode, resp.Header.Get("Got"), string(body[:min(len(body), 200)])
}
