package cli

import (
	"strings"
	"testing"
	"time"

	"sluice/node/admin/liveapi"
	"sluice/telemetry"
)

func TestTopFitsTheTerminal(t *testing.T) {
	v := &topView{curveTime: time.Minute, rates: make([]float64, 60)}
	v.LiveTraffic = liveapi.LiveTraffic{Time: time.Now(), Seconds: 10, Nodes: []string{"gw-1"}, Missing: []string{"gw-2"}}
	v.rates[59] = 7
	for range 50 {
		v.Routes = append(v.Routes, liveapi.Traffic{Name: "/a/long/path/of/a/route/with/" + strings.Repeat("x", 60), Rate: 12345, Limited: 1, Requests: 2, P99: 12.5, ErrorRatio: .5})
		v.Bans = append(v.Bans, topBan{Target: "203.0.113.9", Reason: strings.Repeat("long ", 40)})
		v.Alerts = append(v.Alerts, topAlert{Rule: "p99", Summary: strings.Repeat("long ", 40)})
	}
	refused := telemetry.Reason{Name: "configuration", Reason: "was refused: " + strings.Repeat("long ", 40)}
	v.Degraded = []trouble{{Nodes: []string{"gw-1", "gw-3"}, Reason: refused}}
	v.Tenants = []liveapi.Traffic{{Name: "acme\x1b[2J\nor"}}
	v.names = map[string]string{"acme\uFFFD[2J or": "Acme\x1b[2J\n" + strings.Repeat("x", 200)}
	v.MoreTenants = 300
	for _, size := range [][2]int{{24, 80}, {50, 200}, {10, 30}, {5, 12}} {
		s := topScreen{colour: true, keys: true}
		lines := strings.Split(s.draw(v, size[0], size[1]), "\x1b[K\r\n")
		if len(lines) > size[0] {
			t.Errorf("%v: %d lines", size, len(lines))
		}
		for _, line := range lines {
			if n := visibleWidth(strings.TrimSuffix(line, "\x1b[K")); n > size[1] {
				t.Errorf("%v: a line of %d characters: %q", size, n, line)
			}
		}
	}
	plain := strings.Join((&topScreen{width: 120, rows: 5}).lines(v), "\n")
	for _, want := range []string{
		"no answer from gw-2", "acme\uFFFD[2J or", "and 45 more", "50 alerts", "gw-1 gw-3: configuration: was refused",
		"and 300 more; see sluice usage --by tenant", "50 bans (the first 5; sluice ban list",
		"50.0%", "12345", "█ last 1m, at most 7.0 req/s",
	} {
		if !strings.Contains(plain, want) {
			t.Errorf("lacks %q:\n%s", want, plain)
		}
	}
	if strings.Contains(plain, "\x1b") {
		t.Errorf("colours although they are off: %q", plain)
	}
}

func TestBriefDurations(t *testing.T) {
	for d, want := range map[time.Duration]string{10 * time.Second: "10s", 10 * time.Minute: "10m", time.Hour: "1h", 24 * time.Hour: "24h", 90 * time.Second: "1m30s", 20 * time.Hour: "20h"} {
		if got := shortDuration(d); got != want {
			t.Errorf("%v is %s, want %s", d, got, want)
		}
	}
}
