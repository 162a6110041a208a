package conf

import (
	"strings"
	"testing"
)

func TestACapacityIsOfOneKind(t *testing.T) {
	for capacity, want := range map[string]string{
		"40":                              "",
		"{per_replica: 40, wait: 2s}":     "",
		"{requests: 40, per_replica: 40}": "keep one of them",
		"{per_tenant: 30, wait: 1m}":      "",
		"{per_tenant: 30, requests: 40}":  "keep one of them",
		"{per_tenant: 3, per_replica: 4}": "keep one of them",
		"{per_tenant: 0}":                 "per_tenant",
		"{wait: 2s}":                      "is missing",
		"{per_replica: 0}":                "per_replica",
	} {
		text := "services: {s: {upstreams: [\"http://a\"], capacity: " + capacity + "}}\n" +
			"routes: [{path: /*, service: s, auth: none}]\n"
		_, problems := Parse("f", []byte(text), nil)
		got := ""
		if err := problems.Err(); err != nil {
			got = err.Error()
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("capacity: %s: got %q, want %q", capacity, got, want)
		}
	}
}

func TestUploadsToAServiceWithACapacityGetAdvice(t *testing.T) {
	const head = `
auth: {issuers: [{issuer: "https://id.example/", audience: api}]}
services:
  queued: {upstreams: ["http://a"], capacity: 40}
  free: {upstreams: ["http://a"]}
routes:
  - {path: /*, service: queued}
`
	for route, want := range map[string]int{
		"service: queued":                 0,
		"service: queued, max_body: 1MiB": 0,
		"service: queued, max_body: 2MiB": 1,
		"service: free, max_body: 2MiB":   0,

		"service: queued, max_body: 2MiB, mcp: {}":                                      0,
		"service: free, max_body: 2MiB, service_for: {tenants: {a: queued, b: queued}}": 1,
	} {
		_, problems := Parse("f", []byte(head+"  - {path: /upload/*, "+route+"}\n"), nil)
		got := 0
		for _, p := range problems {
			if p.Advisory && p.Path == "routes[1].max_body" && strings.Contains(p.Message, "service queued") {
				got++
			}
		}
		if got != want || problems.Err() != nil {
			t.Errorf("%s: got %v, want %d warnings about uploads", route, problems, want)
		}
	}
}

func TestConnectionsThatFewTenantsCanHoldGetAdvice(t *testing.T) {
	for settings, want := range map[string]bool{
		"capacity: {per_tenant: 30}, max_connections: 89":  true,
		"capacity: {per_tenant: 30}, max_connections: 90":  false,
		"capacity: {per_tenant: 30}":                       false,
		"capacity: {per_replica: 30}, max_connections: 20": false,
	} {
		text := "services: {s: {upstreams: [\"http://a\"], " + settings + "}}\n" +
			"routes: [{path: /*, service: s, auth: none}]\n"
		_, problems := Parse("f", []byte(text), nil)
		got := false
		for _, p := range problems {
			got = got || p.Advisory && p.Path == "services.s.max_connections"
		}
		if got != want || problems.Err() != nil {
			t.Errorf("%s: got %v, want advice: %v", settings, problems, want)
		}
	}
}
