package waf

import (
	"bytes"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/attacks"
	"sluice/waf/crs"
)

// firewallConfig is for the FastAPI example with only the firewall in front.
const firewallConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000, per: 1h}}
services: {items: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /api/*, service: items, strip: /api, auth: none}]
waf: {mode: block, detector: {mode: "off"}, engine: {time: 1m}} # long enough for a busy machine
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// send sends a list of requests over several connections and calls done for each. blocked is true if the firewall
// refused the request; a service may also answer 403.
func send(t *testing.T, url string, list []*attacks.Request, done func(i int, blocked bool)) {
	t.Helper()
	client := testkit.NewClient(t, url).HTTP
	next := make(chan int)
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for i := range next {
				a := list[i]
				r, err := http.NewRequest(a.Method, url+a.Target, bytes.NewReader(a.Body))
				if err != nil {
					t.Errorf("%s: %v", a.Target, err)
					continue
				}
				r.Header, r.Host = a.Header.Clone(), "api.example.com"
				resp, err := client.Do(r)
				if err != nil {
					t.Errorf("%s %s: %v", a.Method, a.Target, err)
					continue
				}
				body, _ := io.ReadAll(resp.Body)
				_ = resp.Body.Close()
				done(i, resp.StatusCode == http.StatusForbidden && bytes.Contains(body, []byte("blocked")))
			}
		})
	}
	for i := range list {
		next <- i
	}
	close(next)
	group.Wait()
}

// TestAttacksStopBeforeTheService: no attack reaches the service, whichever part of the request has it. Of the
// ordinary requests, the gateway refuses the same ones as the firewall in this process.
func TestAttacksStopBeforeTheService(t *testing.T) {
	t.Parallel()
	api := testkit.StartFastAPI(t)
	g := testkit.StartGateway(t, firewallConfig, map[string]any{"Upstream": api.URL})

	var list []*attacks.Request
	var names []string
	for _, a := range attacks.All() {
		for _, place := range []string{"query", "json", "nested", "form", "multipart"} {
			for _, r := range a.Requests(place) {
				list, names = append(list, r), append(names, a.Family+" in "+place+": "+a.String())
			}
			if a.Whole != nil {
				break
			}
		}
	}
	send(t, g.URL, list, func(i int, blocked bool) {
		if !blocked {
			t.Errorf("passed: %s", names[i])
		}
	})
	t.Logf("%d attacks sent", len(list))

	ordinary, err := attacks.Benign(1000, 3)
	if err != nil {
		t.Fatal(err)
	}
	ruleSet, err := crs.NewRuleSet(crs.Profile{Paranoia: 1, Second: true})
	if err != nil {
		t.Fatal(err)
	}
	settings := &crs.Settings{Threshold: 5, Limits: crs.DefaultLimits}
	list = list[:0]
	for i := range ordinary {
		list = append(list, ordinary[i].Request)
	}
	var mu sync.Mutex
	refused := 0
	send(t, g.URL, list, func(i int, blocked bool) {
		a := list[i]
		r := &crs.Request{
			Client: netip.MustParseAddr("127.0.0.1"), Method: a.Method, Target: a.Target, Proto: "HTTP/1.1", Host: "api.example.com", Header: a.Header.Clone(), Body: a.Body,
		}
		if len(a.Body) > 0 {
			r.Header.Set("Content-Length", strconv.Itoa(len(a.Body)))
		}
		want := ruleSet.Inspect(r, settings).Refused
		if blocked != want {
			t.Errorf("%s: refused %v, by the firewall in this process: %v\n%s %s\n%s", ordinary[i].Shape, blocked, want, a.Method, a.Target, a.Body)
		}
		mu.Lock()
		defer mu.Unlock()
		if want {
			refused++
		}
	})
	t.Logf("%d ordinary requests sent, %d refused", len(list), refused)
	if refused > len(list)/8 {
		t.Errorf("%d of %d ordinary requests are refused", refused, len(list))
	}
}
