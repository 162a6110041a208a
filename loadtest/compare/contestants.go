package main

import (
	"slices"
	"strings"

	"sluice/loadtest/compare/load"
	"sluice/loadtest/compare/report"
)

// contestant is one row of the table: a program, a configuration, and the features that it must prove.
type contestant struct {
	name, label string
	program     string // key in programs; empty: requests go directly to the upstream
	config      string // file in configs/; empty: none
	arguments   func(s site) []string

	identifies bool // refuses a missing or expired token, or one for another audience
	verifies   bool // refuses a forged token
	limits     bool // counts the tenant's requests and sends X-RateLimit-*
	logs       bool // one line of JSON for each request
	traces     bool // spans of 1 % of the requests
	distinct   bool // no token is in the cache
	noTunnels  bool // its configuration supports no WebSockets

	over load.Protocol // how clients connect; rows over TLS have a table of their own
	peer string        // the row over TLS with which this one compares

	firewall bool // with the Core Rule Set
	twoCPUs  bool // runs on the first CPU of the load, too
	large    bool // is also measured with large bodies
	extra    bool // runs only when it is named
}

// contestants in the order of the table.
var contestants = []contestant{
	{name: "direct", label: "no proxy", large: true},
	{name: "nginx", label: "nginx", program: "nginx", config: "nginx.conf", arguments: nginxArguments, noTunnels: true, large: true},
	{name: "nginx-full", label: "nginx: limit, log (no JWT)", program: "nginx", config: "nginx.conf", arguments: nginxArguments,
		noTunnels: true, logs: true},
	{name: "haproxy", label: "HAProxy", program: "haproxy", config: "haproxy.cfg", arguments: haproxyArguments, large: true},
	{name: "haproxy-control", label: "HAProxy again (control)", program: "haproxy", config: "haproxy.cfg",
		arguments: haproxyArguments},
	{name: "haproxy-full", label: "HAProxy full", program: "haproxy", config: "haproxy.cfg", arguments: haproxyArguments,
		identifies: true, verifies: true, limits: true, logs: true},
	{name: "haproxy-norsa", label: "HAProxy full, signature not verified", program: "haproxy", config: "haproxy.cfg", arguments: haproxyArguments,
		identifies: true, limits: true, logs: true},
	{name: "caddy", label: "Caddy", program: "caddy", config: "Caddyfile", arguments: caddyArguments, large: true},
	{name: "reverseproxy", label: "Go's httputil.ReverseProxy", program: "self", large: true,
		arguments: func(s site) []string { return []string{reverseProxyCommand, s.Address, s.Upstream} }},
	{name: "relay", label: "Go, copies bytes without HTTP", program: "self",
		arguments: func(s site) []string { return []string{relayCommand, s.Address, s.Upstream} }},
	{name: "sluice-plain", label: "**sluice**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments, large: true},
	{name: "sluice-default", label: "**sluice, firewall reporting (the default)**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments,
		firewall: true},
	{name: "sluice-full", label: "**sluice full**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments,
		identifies: true, verifies: true, limits: true, logs: true, firewall: true, large: true},
	{name: "sluice-newtokens", label: "**sluice full, every token new**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments,
		identifies: true, verifies: true, limits: true, logs: true, firewall: true, distinct: true},
	{name: "haproxy-two", label: "HAProxy full, signature not verified, two CPUs", program: "haproxy", config: "haproxy.cfg", arguments: haproxyArguments,
		identifies: true, limits: true, logs: true, twoCPUs: true},
	{name: "sluice-two", label: "**sluice full, two CPUs**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments,
		identifies: true, verifies: true, limits: true, logs: true, firewall: true, twoCPUs: true},
	{name: "sluice-observed", label: "**sluice full, observed**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments,
		identifies: true, verifies: true, limits: true, logs: true, traces: true, extra: true},
	{name: "sluice-unobserved", label: "sluice full, nothing observed", program: unobservedProgram, config: "sluice.yaml", arguments: sluiceArguments,
		identifies: true, verifies: true, limits: true, extra: true},

	{name: "nginx-h2", label: "nginx, HTTP/2", program: "nginx", config: "nginx.conf", arguments: nginxArguments, over: load.HTTP2, peer: "haproxy-h2"},
	{name: "haproxy-h2", label: "HAProxy, HTTP/2", program: "haproxy", config: "haproxy.cfg", arguments: haproxyArguments, over: load.HTTP2, peer: "haproxy-h2"},
	{name: "sluice-h2", label: "**sluice, HTTP/2**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments, over: load.HTTP2, peer: "haproxy-h2"},
	{name: "sluice-default-h2", label: "**sluice, firewall reporting (the default), HTTP/2**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments,
		firewall: true, over: load.HTTP2, peer: "haproxy-h2"},
	{name: "nginx-tls", label: "nginx, HTTP/1.1", program: "nginx", config: "nginx.conf", arguments: nginxArguments, over: load.TLS, peer: "haproxy-tls"},
	{name: "haproxy-tls", label: "HAProxy, HTTP/1.1", program: "haproxy", config: "haproxy.cfg", arguments: haproxyArguments, over: load.TLS, peer: "haproxy-tls"},
	{name: "sluice-tls", label: "**sluice, HTTP/1.1**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments, over: load.TLS, peer: "haproxy-tls"},
	{name: "sluice-all", label: "**sluice full, HTTP/1.1**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments,
		identifies: true, verifies: true, limits: true, logs: true, firewall: true, over: load.TLS, peer: "haproxy-tls"},
	{name: "nginx-handshake", label: "nginx, a handshake for each request", program: "nginx", config: "nginx.conf", arguments: nginxArguments, over: load.Handshakes, peer: "haproxy-handshake"},
	{name: "haproxy-handshake", label: "HAProxy, a handshake for each request", program: "haproxy", config: "haproxy.cfg", arguments: haproxyArguments, over: load.Handshakes, peer: "haproxy-handshake"},
	{name: "sluice-handshake", label: "**sluice, a handshake for each request**", program: "sluice", config: "sluice.yaml", arguments: sluiceArguments, over: load.Handshakes, peer: "haproxy-handshake"},
}

// unobservedProgram is the key in programs of a gateway without metrics.
const unobservedProgram = "sluice-unobserved"

// bases are the rows with which the tables compare.
var bases = report.Bases{Plain: "haproxy", Full: "haproxy-full"}

// goals are the figures of the saturated tables that sluice must not exceed. Those of the day are in dayGoals.
var goals = []report.Goal{
	{What: "sluice / HAProxy", Rows: "small", Name: "sluice-plain", Base: "haproxy", AtMost: 1.2},
	{What: "sluice, firewall reporting / HAProxy", Rows: "small", Name: "sluice-default", Base: "haproxy", AtMost: 1.25,
		Remark: "what users get without a setting"},
	{What: "sluice / Caddy", Rows: "small", Name: "sluice-plain", Base: "caddy", AtMost: 0.25},
	{What: "sluice full / HAProxy full", Rows: "small", Name: "sluice-full", Base: "haproxy-full", AtMost: 0.5,
		Remark: "HAProxy verifies each request's signature, sluice each token's"},
	{What: "sluice full / HAProxy full, signature not verified", Rows: "small", Name: "sluice-full", Base: "haproxy-norsa", AtMost: 1.0,
		Remark: "sluice verifies, HAProxy does not"},
	{What: "sluice full / HAProxy", Rows: "small", Name: "sluice-full", Base: "haproxy", AtMost: 1.25,
		Remark: "what all the gateway's work adds to a bare proxy"},
	{What: "sluice full, every token new / HAProxy full", Rows: "small", Name: "sluice-newtokens", Base: "haproxy-full", AtMost: 1.15,
		Remark: "both verify each request's signature"},
	{What: "MiB of its own: sluice full", Rows: "small", Name: "sluice-full", Figure: report.OwnMiB, AtMost: 70,
		Remark: "without the pages of the program, which processes share"},
	{What: "p99: sluice full / HAProxy full", Rows: "small", Name: "sluice-full", Base: "haproxy-full", Figure: report.P99, AtMost: 1.0},
	{What: "sluice full, observed / nothing observed", Rows: "small", Name: "sluice-observed", Base: "sluice-unobserved", AtMost: 1.2,
		Remark: "what logs, metrics, live series and traces of 1 % cost"},
	{What: "sluice / HAProxy, 100 KB bodies", Rows: "large", Name: "sluice-plain", Base: "haproxy", AtMost: 1.0},
	{What: "sluice / HAProxy, HTTP/2", Rows: "tls", Name: "sluice-h2", Base: "haproxy-h2", AtMost: 1.25},
	{What: "sluice, firewall reporting / HAProxy, HTTP/2", Rows: "tls", Name: "sluice-default-h2", Base: "haproxy-h2", AtMost: 1.6,
		Remark: "what users get without a setting"},
	{What: "sluice / HAProxy, HTTP/1.1 over TLS", Rows: "tls", Name: "sluice-tls", Base: "haproxy-tls", AtMost: 1.1},
	{What: "sluice / HAProxy, handshakes", Rows: "tls", Name: "sluice-handshake", Base: "haproxy-handshake", AtMost: 1.0},
}

func nginxArguments(s site) []string   { return []string{"-e", "stderr", "-p", s.Dir, "-c", s.config} }
func haproxyArguments(s site) []string { return []string{"-db", "-f", s.config} }
func caddyArguments(s site) []string {
	return []string{"run", "--config", s.config, "--adapter", "caddyfile"}
}
func sluiceArguments(s site) []string { return []string{"serve", "--config", s.config} }

// choose returns the contestants named in only (names separated by commas), in the order of the table; without
// names, all but the extra ones. unknown lists the names that do not exist.
func choose(all []contestant, only string) (chosen []contestant, unknown []string) {
	if only == "" {
		for _, c := range all {
			if !c.extra {
				chosen = append(chosen, c)
			}
		}
		return chosen, nil
	}
	names := strings.Split(only, ",")
	for _, c := range all {
		if i := slices.Index(names, c.name); i >= 0 {
			chosen = append(chosen, c)
			names = slices.Delete(names, i, i+1)
		}
	}
	return chosen, names
}

// beforeProgram is the key in programs of the binary before a change.
const beforeProgram = "sluice-before"

// withBefore adds a copy of each sluice row that runs the other binary, and the ratios of the two, which should be
// at most 1.
func withBefore(chosen []contestant) (all []contestant, ratios []report.Goal) {
	for _, c := range chosen {
		all = append(all, c)
		if c.program != "sluice" {
			continue
		}
		twin := c
		twin.name += "-before"
		twin.label += " before"
		twin.program = beforeProgram
		all = append(all, twin)
		rows := "small"
		if c.over != load.Plain {
			rows = "tls"
		}
		ratios = append(ratios, report.Goal{What: c.label + " / before", Rows: rows, Name: c.name, Base: twin.name, AtMost: 1})
		if c.large {
			ratios = append(ratios, report.Goal{What: c.label + " / before, 100 KB bodies", Rows: "large", Name: c.name, Base: twin.name, AtMost: 1})
		}
	}
	return all, ratios
}

// inRound returns the order of a round. The list is rotated by one in each round and reversed in two of four
// rounds. So no entry always follows the same one, and of two entries neither is always first, because the first
// one has higher latencies.
func inRound[T any](list []T, round int) []T {
	order := slices.Clone(list)
	if len(order) == 0 {
		return order
	}
	turn := round % len(order)
	order = append(order[turn:], order[:turn]...)
	if round%4 > 1 {
		slices.Reverse(order)
	}
	return order
}
