package proxy

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"sluice/telemetry/trace"
)

func TestAProxyThatTheConfigurationDoesNotNameIsNoticed(t *testing.T) {
	for _, tt := range []struct {
		what, header string // {i} in the header stands for the number of a client
		listener     []string
		noticed      bool
	}{
		{"X-Forwarded-For", "X-Forwarded-For: 192.0.2.{i}", nil, true},
		{"behind another proxy", "X-Forwarded-For: 198.51.100.1, 192.0.2.{i}", nil, true},
		{"inside a company", "X-Forwarded-For: 10.0.0.{i}", nil, true},
		{"Forwarded", "Forwarded: for=192.0.2.{i};proto=https", nil, true},
		{"nginx without more", "X-Real-IP: 192.0.2.{i}", nil, true},
		{"one client that says so", "X-Forwarded-For: 192.0.2.7", nil, false},
		{"no address", "X-Forwarded-For: unknown", nil, false},
		{"a trusted proxy", "X-Forwarded-For: 192.0.2.{i}", []string{"trusted_proxies: [127.0.0.1]"}, false},
		{"nobody", "X-Other: {i}", nil, false},
	} {
		t.Run(tt.what, func(t *testing.T) {
			g := newFixture(t, http.HandlerFunc(seen), apiRoutes, tt.listener...)
			var ids []string
			for i := range 6 {
				ids = append(ids, g.get("/public/x", strings.ReplaceAll(tt.header, "{i}", strconv.Itoa(i+1))).Header.Get("X-Request-ID"))
			}
			g.awaitVerdicts()
			if n := strings.Count(g.log.text(), "trusted_proxies"); n != map[bool]int{true: 1, false: 0}[tt.noticed] {
				t.Errorf("%d lines about it: %s", n, g.log.text())
			}
			r, j, ok := g.deps.Traces.Find(ids[4])
			if !ok {
				t.Fatal("the request is forgotten")
			}
			if notes := trace.Explain(r, j, nil).Notes; tt.noticed && (len(notes) != 1 || !strings.Contains(notes[0], "trusted_proxies")) {
				t.Errorf("explained by %q", notes)
			}
		})
	}
}
