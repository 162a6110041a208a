package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// lasting answers WebSockets, events and calls that continue until their client leaves.
func lasting(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != "" {
		c, rest, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n"+
			"Upgrade: "+r.Header.Get("Upgrade")+"\r\n\r\n")
		c.Write(frame(1, 5, false))
		io.Copy(io.Discard, rest)
		return
	}
	if r.Header.Get("Accept") == "" {
		return
	}
	w.Header().Set("Content-Type", r.Header.Get("Accept"))
	io.WriteString(w, "data: 1\n\n")
	http.NewResponseController(w).Flush()
	<-r.Context().Done()
}

// open begins a stream, and returns a function that reads the rest of it.
func (f *fixture) open(upgrade, accept, credential string) (rest func() (string, error)) {
	f.t.Helper()
	c, err := f.network.dial(f.t.Context(), "tcp", strings.TrimPrefix(f.server.URL, "http://"))
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { c.Close() })
	head := "GET /api/x HTTP/1.1\r\nHost: a\r\nUser-Agent: page\r\n" + credential + "\r\n"
	if upgrade != "" {
		head += "Connection: Upgrade\r\nUpgrade: " + upgrade + "\r\n"
	}
	if accept != "" {
		head += "Accept: " + accept + "\r\n"
	}
	io.WriteString(c, head+"\r\n")
	if err := c.SetDeadline(time.Now().Add(testkit.Timeout)); err != nil {
		f.t.Fatal(err)
	}
	r := bufio.NewReader(c)
	resp, err := http.ReadResponse(r, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	if resp.StatusCode != 200 && resp.StatusCode != 101 {
		f.t.Fatalf("%s", resp.Status)
	}
	from := io.Reader(resp.Body)
	if resp.StatusCode == 101 {
		from = r
	}
	first := make([]byte, 7)
	if _, err := io.ReadFull(from, first); err != nil {
		f.t.Fatal(err)
	}
	return func() (string, error) {
		text, err := io.ReadAll(from)
		return string(text), err
	}
}

// A caller who would be refused now does not receive any more. Each decision ends the streams that it affects, as
// their protocols require, and no others.
func TestAChangedPolicyEndsOpenStreams(t *testing.T) {
	long.Test(t)
	g, _ := withKeys(t, lasting, "routes: [{name: api, path: /api/*, service: app}]\n")
	g.apply(strings.Replace(g.text, "auth:\n", "auth:\n  api_keys: {}\n", 1))
	newKey := func(revision int64) (id, header string, use func(revision int64, body any)) {
		id = auth.NewKeyID()
		text := auth.NewKey("slc", id)
		hash := auth.HashKey(text)
		use = func(revision int64, body any) {
			g.UsePolicies([]store.Object{object(t, store.KindKey, id, revision, body)}, false)
		}
		use(revision, store.Key{Name: "x", Tenant: "acme", Hash: hash[:]})
		return id, "X-API-Key: " + text, use
	}
	const (
		endKey       = "the API key is not valid any more"
		endSuspended = "the tenant is suspended"
		endBanned    = "the caller is banned"
		endDrain     = "the gateway ends its streams; call again"
	)
	bystander := g.open("websocket", "", "Authorization: "+g.token(issuer.Claims{Tenant: "other"}))
	for i, c := range []struct {
		name   string
		decide func(id string, use func(int64, any), subject string) (undo func())
		key    bool
		why    string
	}{
		{"a revoked key", func(_ string, use func(int64, any), _ string) func() { use(100, nil); return func() {} }, true, endKey},
		{"a rotated key", func(_ string, use func(int64, any), _ string) func() {
			hash := auth.HashKey("another")
			use(101, store.Key{Name: "x", Tenant: "acme", Hash: hash[:]})
			return func() {}
		}, true, endKey},
		{"a suspended tenant", func(string, func(int64, any), string) func() {
			g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", 102, store.Tenant{Suspended: "unpaid"})}, false)
			return func() {
				g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", 103, nil)}, false)
			}
		}, false, endSuspended},
		{"a banned subject", func(_ string, _ func(int64, any), subject string) func() {
			put(t, g.deps.Bans, bans.Banned, bans.Block, "subject="+subject)
			return func() {}
		}, false, endBanned},
		{"a banned key", func(id string, _ func(int64, any), _ string) func() {
			put(t, g.deps.Bans, bans.Banned, bans.Challenge, "key="+id)
			return func() {}
		}, true, endBanned},
	} {
		id, credential, use := newKey(int64(10 + i))
		subject := fmt.Sprintf("auth0|%d", i)
		if !c.key {
			credential = "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: subject})
		}
		socket, other := g.open("websocket", "", credential), g.open("odd", "", credential)
		events, lines := g.open("", "text/event-stream", credential), g.open("", "application/x-ndjson", credential)
		undo := c.decide(id, use, subject)
		closeFrame := "\x88" + string(rune(2+len(c.why))) + "\x03\xf0" + c.why // 1008, RFC 6455 §7.4.1
		if got, err := socket(); err != nil || got != closeFrame {
			t.Errorf("%s: the WebSocket ends with %q, %v, want %q", c.name, got, err, closeFrame)
		}
		if got, err := events(); err != nil || !strings.HasSuffix(got, "\n\n") {
			t.Errorf("%s: the events end with %q, %v", c.name, got, err)
		}
		if got, err := lines(); err == nil {
			t.Errorf("%s: the lines end as if they were whole: %q", c.name, got)
		}
		if _, err := other(); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		undo()
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		if n := g.Streams().Count()["websocket"]; n != 1 {
			return fmt.Errorf("%d WebSockets are open, want the one that nothing was decided about", n)
		}
		return nil
	})
	g.Streams().EndAll()
	if got, err := bystander(); err != nil || !strings.HasPrefix(got, "\x88") || got[2:4] != "\x03\xe9" {
		t.Errorf("a drain ends a WebSocket with %q, %v, want 1001", got, err)
	}
	reasons := map[string]int{}
	for _, line := range g.lines() {
		if why, ok := line["error"].(string); ok {
			reasons[why]++
		}
	}
	for why, want := range map[string]int{endKey: 8, endSuspended: 4, endBanned: 8, endDrain: 1} {
		if n := reasons["stream ended: "+why]; n != want {
			t.Errorf("the access log says %v, want %d of %q", reasons, want, why)
		}
	}
}

func TestAStreamEndsWithItsToken(t *testing.T) {
	const lifetime = 3 * time.Second
	for mode, wantOpen := range map[string]bool{"end": false, "keep": true} {
		synctest.Test(t, func(t *testing.T) {
			g := newSimulatedFixture(t, http.HandlerFunc(lasting), "routes: [{path: /api/*, service: app}]\n")
			g.text = strings.Replace(g.text, "tier_claim:", "leeway: 0s, tier_claim:", 1)
			g.apply(strings.Replace(g.text, "auth:\n", "auth:\n  expired_streams: "+mode+"\n", 1))
			credential := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", TTL: lifetime})
			events := g.open("", "text/event-stream", credential)
			var readErr error
			var ended atomic.Bool
			go func() {
				_, readErr = events()
				ended.Store(true)
			}()

			time.Sleep(lifetime - time.Second)
			if ended.Load() {
				t.Errorf("%s: the stream has ended before its token", mode)
			}
			time.Sleep(2 * time.Second)
			if a := g.get("/api/x", credential); a.StatusCode != http.StatusUnauthorized {
				t.Errorf("%s: the expired token gets %d, want 401", mode, a.StatusCode)
			}
			if wantOpen {
				put(t, g.deps.Bans, bans.Banned, bans.Block, "tenant=other") // so that all streams are reviewed
				time.Sleep(time.Second)
			}
			if open := !ended.Load(); open != wantOpen {
				t.Errorf("%s: the stream is open after its token has expired: %t, want %t", mode, open, wantOpen)
			}
			g.Streams().EndAll()
			testkit.Await(t, "the stream has ended", ended.Load)
			if readErr != nil {
				t.Errorf("%s: %v", mode, readErr)
			}
		})
	}
}

func TestAStreamEndsWhenItsIssuerWithdrawsTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSimulatedFixture(t, http.HandlerFunc(lasting), `
routes: [{path: /api/*, service: app}, {path: /ping, respond: pong, auth: required}]
`)
		credential := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
		socket := g.open("websocket", "", credential)
		keyFile := regexp.MustCompile(`file://([^"]+jwks\.json)`).FindStringSubmatch(g.text)[1]
		if err := atomicfile.Write(keyFile, []byte(`{"keys": []}`), 0o600); err != nil {
			t.Fatal(err)
		}
		unknownKey := g.token(issuer.Claims{Tenant: "acme", Header: map[string]any{"kid": "next"}})
		testkit.Await(t, "a token with an unknown key has refreshed the key set", func() bool {
			g.do("GET", "/ping", nil, "Authorization: "+unknownKey)
			return g.do("GET", "/ping", nil, credential).StatusCode != http.StatusOK
		})
		const why = "the issuer withdrew the token's key"
		if got, err := socket(); err != nil || !strings.HasSuffix(got, "\x03\xf0"+why) { // 1008
			t.Errorf("the WebSocket ends with %q, %v", got, err)
		}
	})
}
