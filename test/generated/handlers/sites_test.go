package handlers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
)

// layout is a way to write the routes of an application.
type layout struct {
	name     string
	variants []variant

	prefix    string                   // Clients put it before a handler's path.
	forwarded string                   // The service gets it before a handler's path.
	forward   func(path string) string // It returns the setting that changes a route's path. It may be nil.
	upstream  string                   // This is the path of the upstream's URL.
	document  bool                     // The gateway reads the service's OpenAPI document.
	closed    bool                     // The widest route needs a credential, and /public/* has no prefix.
	extra     string                   // These are the settings of a further route.
}

func strip(prefix string) func(string) string {
	return func(string) string { return "strip: " + prefix }
}

func rewriteByTemplate(path string) string {
	placeholders := strings.NewReplacer("*", "{path.*}", "{org}", "{path.org}")
	return fmt.Sprintf("request: {path: '%s'}", placeholders.Replace(path))
}

func rewriteByExpression(string) string {
	return "request: {path: {match: '/api/(.*)', to: '/{match.1}'}}"
}

var layouts = []*layout{{
	name: "no prefix", variants: []variant{plain, told},
}, {
	name: "no prefix, with a document", variants: []variant{rooted, deeplyRooted},
	document: true,
}, {
	name: "the root is forwarded", variants: []variant{rooted},
	prefix: "/api", forwarded: "/api", document: true, extra: "path: /*, service: SERVICE, auth: none",
}, {
	name: "strip", variants: []variant{plain, rooted, told},
	prefix: "/api", forward: strip("/api"),
}, {
	name: "strip, with a document that names no root", variants: []variant{plain, told, unnamed},
	prefix: "/api", forward: strip("/api"), document: true,
}, {
	name: "strip, as in the README", variants: []variant{plain, rooted, told},
	prefix: "/api", forward: strip("/api"), closed: true, extra: "path: /public/*, service: SERVICE, auth: none",
}, {
	name: "strip of a part of the root", variants: []variant{deeplyRooted},
	prefix: "/api", forward: strip("/api"), document: true,
}, {
	name: "strip of another prefix", variants: []variant{rooted},
	prefix: "/v1", forward: strip("/v1"), document: true,
}, {
	name: "another route strips the root", variants: []variant{rooted},
	prefix: "/v1", forward: strip("/v1"), extra: "path: /api/public/*, service: SERVICE, strip: /api, auth: none",
}, {
	name: "a route rejects the unknown root", variants: []variant{rooted},
	prefix: "/v1", forward: strip("/v1"), extra: "path: /v1/api/*, respond: {status: 404}",
}, {
	name: "rewrite by a template", variants: []variant{plain, rooted},
	prefix: "/api", forward: rewriteByTemplate,
}, {
	name: "rewrite by an expression", variants: []variant{plain, rooted},
	prefix: "/api", forward: rewriteByExpression,
}, {
	name: "upstream with a path", variants: []variant{mounted},
	forwarded: "/v1", upstream: "/v1",
}, {
	name: "strip, and upstream with a path", variants: []variant{mounted},
	prefix: "/api", forward: strip("/api"), forwarded: "/v1", upstream: "/v1",
}, {
	name: "strip, and upstream with the root", variants: []variant{rooted},
	prefix: "/api", forward: strip("/api"), forwarded: "/api", upstream: "/api",
}}

// site is an application behind the routes of a layout. It has its own service and hosts in the gateway.
type site struct {
	name   string
	app    *application
	layout *layout
}

func startSites(t *testing.T, journal string) []*site {
	usable := layouts
	if !removesRoot(t) {
		t.Log("This old FastAPI does not serve paths with its root, so no layout forwards it: run make env-fastapi.")
		usable = slices.DeleteFunc(slices.Clone(layouts), func(l *layout) bool { return l.forwarded == "/api" })
	}
	var sites []*site
	for _, s := range long.Size(shortStacks, slices.Concat(shortStacks, longStacks)) {
		for _, v := range s.variants {
			app := startApplication(t, s, v, journal)
			for _, l := range usable {
				lacksDocument := l.document && s.framework != "fastapi"
				if slices.Contains(l.variants, v) && !lacksDocument {
					sites = append(sites, &site{name: fmt.Sprint("site", len(sites)), app: app, layout: l})
				}
			}
		}
	}
	return sites
}

func (s *site) String() string {
	return fmt.Sprintf("%s (%s) on %s; %s", s.app.stack.framework, s.app.variant, s.app.stack.server, s.layout.name)
}

func (s *site) host(label string) string { return cmp.Or(label, "www") + "." + s.name + ".example" }

// prefix returns the prefix that a client puts before the handler's path.
func (s *site) prefix(h *handler) string {
	if s.layout.closed && slices.Contains(public, h) {
		return ""
	}
	return s.layout.prefix
}

// service returns the site's line under "services".
func (s *site) service() string {
	settings := fmt.Sprintf("upstreams: ['http://%s%s']", s.app.remote, s.layout.upstream)
	if s.layout.document {
		settings += ", openapi: auto"
	}
	return fmt.Sprintf("  %s: {%s}\n", s.name, settings)
}

// routes returns the site's lines under "routes".
func (s *site) routes() string {
	widest := route{"*", "/*", "auth: none"}
	if s.layout.closed {
		widest.rules = "auth: required"
	}
	widest.rules += ", opens: [" + s.layout.prefix + "/invoices]" // its route guards only GET
	var lines strings.Builder
	for _, r := range append([]route{widest}, routes...) {
		settings := fmt.Sprintf("path: '%s', service: %s, %s", s.layout.prefix+r.path, s.name, r.rules)
		if s.layout.forward != nil {
			settings += ", " + s.layout.forward(r.path)
		}
		fmt.Fprintf(&lines, "  - {host: '%s', %s}\n", s.host(r.host), settings)
	}
	if s.layout.extra != "" {
		settings := strings.ReplaceAll(s.layout.extra, "SERVICE", s.name)
		fmt.Fprintf(&lines, "  - {host: '%s', %s}\n", s.host("*"), settings)
	}
	return lines.String()
}
