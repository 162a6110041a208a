package conf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommonGuessesGetTheirOwnHint(t *testing.T) {
	const socket = "unix:///run/app/app.sock"
	for text, want := range map[string]string{
		"tiers: {standard: unlimited}":                                "requests: 1000000000",
		"tiers: {standard: {requests: Unlimited}}":                    "requests: 1000000000",
		"limits: {anonymous: none}":                                   "requests: 1000000000",
		"auth: {cache_tokens: unlimited}":                             "write digits only",
		"services: {a: {upstreams: [/run/a.sock]}}":                   socket,
		"services: {a: {upstreams: ['http://unix:/run/a.sock']}}":     socket,
		"services: {a: {upstreams: [unix//run/a.sock]}}":              socket,
		"services: {a: {upstreams: ['http+unix://%2Frun%2Fa.sock']}}": socket,
	} {
		path := filepath.Join(t.TempDir(), "sluice.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, problems := Load(path); problems.Err() == nil || !strings.Contains(problems.Err().Error(), want) {
			t.Errorf("%s: %v; want the hint %q", text, problems.Err(), want)
		}
	}
}

func TestTheLimitOfAFreeRouteCountsRequests(t *testing.T) {
	for settings, want := range map[string]int64{
		"limit: {requests: 5}":                               1,
		"limit: {requests: 5, concurrent: 2}":                1,
		"limit: {requests: 5, mode: shadow}":                 1,
		"limit: {requests: 5, cost: 2}":                      2,
		"limit: {requests: 5, cost: 0}":                      0,
		"limit: {requests: 5}, mcp: {tools: {a: {}}}":        1,
		"limit: {requests: 5}, mcp: {tools: {a: {cost: 1}}}": 0,
		"limit: none": 0,
	} {
		d, problems := Parse("sluice.yaml", []byte(fileWithRoutes("/a, cost: 0, "+settings)), nil)
		if d == nil {
			t.Fatalf("%s: %v", settings, problems)
		}
		rt := &d.Routes[0]
		if got := rt.WrittenLimitCost().Each; got != want || rt.QuotaCost().Each != 0 {
			t.Errorf("%s: the limit counts %d and the quota %d, want %d and 0", settings, got, rt.QuotaCost().Each, want)
		}
	}
}

func TestAnOpenRouteWithoutALimitIsToldOfCostZero(t *testing.T) {
	const limited = "/*, limit: {requests: 1} | "
	for routes, want := range map[string]bool{
		"/a, auth: none, limit: none":                  true,
		"/a, auth: none, limit: unlimited":             true,
		"/a, auth: none, limit: {requests: unlimited}": true,
		limited + "/a, auth: none":                     true,
		limited + "/a, auth: none, limit: none":        false,
		"/a, auth: none, limit: none, cost: 0":         false,
		"/a, auth: none, limit: none, cost: 1":         false,
	} {
		_, problems := Parse("sluice.yaml", []byte(fileWithRoutes(routes)), nil)
		if strings.Contains(fmt.Sprint(problems), "`limit: none, cost: 0`") != want {
			t.Errorf("%s: got %v, want cost: 0 in it: %t", routes, problems, want)
		}
	}
}
