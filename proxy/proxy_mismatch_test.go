package proxy

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/telemetry/trace"
)

func TestAProxyThatDoesNotFitItsListenerIsReported(t *testing.T) {
	long.Test(t)
	const trusted = "trusted_proxies: [127.0.0.1]"
	for _, tt := range []struct {
		what, path, header string // {i} in the header stands for the number of a client
		listener           []string
		want               string // in the log, the status and the explanation; "": nothing is in the first two
	}{
		{"nginx with X-Real-IP alone", "/x", "X-Real-IP: 192.0.2.{i}", []string{trusted}, "only in X-Real-IP"},
		{"and named", "/x", "X-Real-IP: 192.0.2.{i}", []string{trusted, "trusted_headers: [X-Real-IP]"}, ""},
		{"a tunnel of Cloudflare", "/x", "CF-Connecting-IP: 192.0.2.{i}", []string{trusted}, "only in CF-Connecting-IP"},
		{"the wrong one named", "/x", "X-Forwarded-For: 192.0.2.{i}", []string{trusted, "trusted_headers: [Forwarded]"}, "only in X-Forwarded-For"},
		{"no header", "/x", "X-Other: {i}", []string{trusted}, "names no client"},
		{"health checks", "/healthz", "X-Other: {i}", []string{trusted}, ""},
		{"Google", "/x", "X-Forwarded-For: 192.0.2.{i},198.51.100.1", []string{trusted}, "198.51.100.1 is your own load balancer"},
		{"and counted", "/x", "X-Forwarded-For: 192.0.2.{i},198.51.100.1", []string{trusted, "trusted_hops: 1"}, ""},
		{"an office", "/x", "X-Forwarded-For: 10.0.0.{i}, 198.51.100.1", []string{trusted}, ""},
		{"one client with a proxy", "/x", "X-Forwarded-For: 192.0.2.1, 198.51.100.1", []string{trusted}, ""},
		{"a circle", "/x", "X-Forwarded-Ssl: on", []string{trusted, "redirect: https"}, "says in X-Forwarded-Ssl"},
		{"not trusted", "/x", "X-Forwarded-For: 192.0.2.{i}", nil, "listeners[].trusted_proxies"},
	} {
		t.Run(tt.what, func(t *testing.T) {
			g := newFixture(t, http.HandlerFunc(seen), "routes: [{path: /*, service: app, auth: none, cost: 0}]", tt.listener...)
			var ids []string
			for i := range 110 {
				ids = append(ids, g.get(tt.path, strings.ReplaceAll(tt.header, "{i}", strconv.Itoa(i+1))).Header.Get("X-Request-ID"))
			}
			g.lines()
			trouble, log := g.ProxyTrouble(time.Now()), g.log.text()
			if tt.want == "" {
				if trouble != nil || strings.Contains(log, "WARN") {
					t.Errorf("the status has %v, and the log %s", trouble, log)
				}
				return
			}
			if trouble == nil || !strings.Contains(trouble.Error(), tt.want) || strings.Count(log, tt.want) != 1 {
				t.Errorf("the status has %v, and the log %s; want %q once in each", trouble, log, tt.want)
			}
			r, j, ok := g.deps.Traces.Find(ids[0])
			if !ok || !strings.Contains(strings.Join(trace.Explain(r, j, nil).Notes, "\n"), tt.want) {
				t.Errorf("the explanation lacks %q", tt.want)
			}
			if trouble := g.ProxyTrouble(time.Now().Add(5 * time.Minute)); trouble != nil {
				t.Errorf("later, the status still has %v", trouble)
			}
		})
	}
}

func TestAClientAmongOthersRaisesNoAlarm(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "routes: [{path: /*, service: app, auth: none, cost: 0}]", "trusted_proxies: [127.0.0.1]")
	for i := range 60 {
		if i%10 == 0 {
			g.get("/x", "X-Forwarded-For: 203.0.113.1")
		}
		g.get("/x", "X-Forwarded-For: 192.0.2."+strconv.Itoa(i)+", 198.51.100.1")
	}
	if trouble := g.ProxyTrouble(time.Now()); trouble != nil {
		t.Error(trouble)
	}
}
