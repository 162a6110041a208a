// Package weblogin connects the log-in of browsers to routes. Package login has the protocol, the cookies and the
// sessions of one application. This package finds the application of a request, and holds the request's [State].
package weblogin

import (
	"net/http"
	"slices"

	"sluice/conf"
	"sluice/login"
	"sluice/proxy/router"
)

// App is an application whose users log in at the gateway.
type App struct {
	*login.App
	hosts *router.Router // has a route for every path of each host of the application
}

// Apps are the applications of a configuration. Those that name their hosts come first.
type Apps []*App

// Add adds an application whose routes have these hosts. "" stands for a route that serves every host.
func (apps *Apps) Add(compiled *login.App, hosts []string) *App {
	var routes []conf.Route
	for _, host := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		routes = append(routes, conf.Route{Hosts: conf.OneHost(host), Path: "/*"})
	}
	app := &App{App: compiled, hosts: router.Compile(routes)}
	if slices.Contains(hosts, "") {
		*apps = append(*apps, app)
	} else {
		*apps = slices.Insert(*apps, 0, app)
	}
	return app
}

// FindEndpoint returns the application that has an endpoint, such as its callback, at a host and a normalised path. It
// returns nil if there is none.
func (apps Apps) FindEndpoint(host, path string) (app *App, endpoint string) {
	for _, app := range apps {
		endpoint := app.Endpoint(path)
		if endpoint != "" && app.hosts.Match(host, "/", http.MethodGet, nil, new(router.Match)) == router.Found {
			return app, endpoint
		}
	}
	return nil, ""
}

// KeySets returns the URLs of the key sets that verify ID tokens.
func (apps Apps) KeySets() (urls []string) {
	for _, app := range apps {
		urls = append(urls, app.KeySets()...)
	}
	return urls
}
