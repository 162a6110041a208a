// Package weblogin connects the log-in of browsers to routes. Package login has the protocol, the cookies and the
// sessions of one application. This package finds the application of a request, and holds the request's [State].
package weblogin

import (
	"net/http"
	"slices"

	"sluice/conf"
	"sluice/proxy/router"
	"sluice/tenant/login"
)

// App is an application whose users log in at the gateway.
type App struct {
	*login.App
	hosts *router.Router // has a route for every path of each host of the application
}

// Apps are the applications of a configuration.
type Apps []*App

// Add adds an application with the routes that accept its sessions.
func (apps *Apps) Add(compiled *login.App, routes []*conf.Route) *App {
	type place struct{ scope, host string }
	seen := map[place]bool{}
	var hosts []conf.Route
	for _, r := range routes {
		scopes := []string{""}
		if r.GatewayRule != nil {
			scopes = r.GatewayRule.Scopes
		}
		for _, scope := range scopes {
			for _, host := range conf.OrAny(r.Hosts) {
				if !seen[place{scope, host}] {
					seen[place{scope, host}] = true
					rule := &conf.GatewayRule{Scopes: []string{scope}}
					hosts = append(hosts, conf.Route{Hosts: conf.OneHost(host), Path: "/*", GatewayRule: rule})
				}
			}
		}
	}
	app := &App{App: compiled, hosts: router.Compile(hosts)}
	*apps = append(*apps, app)
	return app
}

// FindEndpoint returns the applications that have an endpoint, such as the callback, at a host and a normalised path.
// An application has its endpoints only in the scopes of its routes. The one that names the host most precisely is first.
//
// The listener of a Gateway is shared by teams. There, an application whose rule is for every host, or for a wildcard,
// leaves the path to one of all routes that names the host more precisely.
func (apps Apps) FindEndpoint(all *router.Router, scope, host, path string) (found Apps, endpoint string) {
	precision := -1
	for _, app := range apps {
		name := app.Endpoint(path)
		if name == "" {
			continue
		}
		switch p := hostPrecision(app.hosts, scope, host, "/"); {
		case p > precision:
			precision = p
			found, endpoint = slices.Insert(found, 0, app), name
		case p >= 0:
			found = append(found, app)
		}
	}
	if found != nil && scope != "" && hostPrecision(all, scope, host, path) > precision {
		return nil, ""
	}
	return found, endpoint
}

// Overlaps reports whether another application than app has its endpoints at a host.
func (apps Apps) Overlaps(app *App, scope, host string) bool {
	return slices.ContainsFunc(apps, func(other *App) bool {
		return other != app && other.Path() == app.Path() && hostPrecision(other.hosts, scope, host, "/") >= 0
	})
}

// hostPrecision returns how precisely the route for a path names the host, or -1 if there is none.
func hostPrecision(routes *router.Router, scope, host, path string) int {
	precision := -1
	for _, method := range [...]string{http.MethodGet, http.MethodPost} { // those of the endpoints
		m := router.Match{Scope: scope}
		if routes.Match(host, path, method, nil, &m) == router.Found {
			precision = max(precision, routes.HostPrecision(m.Candidates()[0], host))
		}
	}
	return precision
}

// KeySets returns the URLs of the key sets that verify ID tokens.
func (apps Apps) KeySets() (urls []string) {
	for _, app := range apps {
		urls = append(urls, app.KeySets()...)
	}
	return urls
}
