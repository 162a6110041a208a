package admin

import (
	"bytes"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"

	"sluice/node/admin/api"
	"sluice/node/admin/ui"
	"sluice/telemetry"
)

// addRoutes adds the routes that the listener serves itself: probes, profiles, the login and the pages.
func (s *Server) addRoutes(r api.Router) {
	r.Public("GET /healthz", s.healthz)
	r.Public("GET /readyz", s.readyz)
	r.Public("GET /metrics", s.metrics)
	// Profiles can contain data from memory, and they take processor time.
	r.Admin("GET /debug/pprof/", plain(pprof.Index))
	r.Admin("GET /debug/pprof/block", blockSampling.serve)
	r.Admin("GET /debug/pprof/mutex", mutexSampling.serve)
	r.Admin("GET /debug/pprof/profile", plain(pprof.Profile))
	r.Admin("GET /debug/pprof/symbol", plain(pprof.Symbol))
	r.Admin("GET /debug/pprof/trace", plain(pprof.Trace))
	r.Public("GET /api/v1/session", s.whoAmI)
	r.Public("POST /api/v1/session", fromOwnPage(api.WithBody(s.signIn)))
	r.Public("DELETE /api/v1/session", fromOwnPage(s.signOut))
	r.Public("POST /api/v1/session:authorize", fromOwnPage(s.authorize))
	r.Viewer("POST /api/v1/session:link", s.makeLink)
	r.Viewer("POST /api/v1/session:approve", api.WithBody(s.approveTerminal))
	r.Public("POST /api/v1/session:token", api.WithBody(s.signInTerminal))
	// The admin UI contains no secrets and needs no login, because it gets all data from the API.
	s.mux.Handle("GET /ui/", ui.Handler())
	s.mux.HandleFunc("GET /{$}", toPage)
	r.Public("GET /api/v1/openapi.json", serveDocument)
	r.Public("GET /api/v1/reference", api.ServeReference)
	r.Public("GET /api/v1/reference.css", api.ServeReferenceCSS)
}

// readyz responds with 200 in spite of the reasons that ?exclude=NAME names, as the API server of Kubernetes does. The
// probe of a pod excludes "draining", because kube-proxy drops connections to a pod that stops and is not ready.
func (s *Server) readyz(c *api.Call) error {
	excluded := c.R.URL.Query()["exclude"]
	status, body := s.deps.Health.Readyz()
	_, reasons := s.deps.Health.Ready()
	if !slices.ContainsFunc(reasons, func(r telemetry.Reason) bool { return !slices.Contains(excluded, r.Name) }) {
		status = http.StatusOK
	}
	return c.Send(status, "application/json", body)
}

func (s *Server) healthz(c *api.Call) error {
	status, body := s.deps.Health.Healthz()
	return c.Send(status, "application/json", body)
}

func (s *Server) metrics(c *api.Call) error {
	var text bytes.Buffer
	if _, err := s.deps.Metrics.WriteTo(&text); err != nil {
		return err
	}
	return c.Text(telemetry.MetricsContentType, text.Bytes())
}

// plain turns a handler of net/http into one of this package.
func plain(h http.HandlerFunc) api.Handler {
	return func(c *api.Call) error {
		h(c.W, c.R)
		return nil
	}
}

// toPage sends a browser to the admin UI. A script gets an error that it can read.
func toPage(w http.ResponseWriter, r *http.Request) {
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		http.Redirect(w, r, "/ui/", http.StatusFound)
		return
	}
	api.Absent("The admin UI is at /ui/, the API's reference at /api/v1/reference.").Write(w, r, "")
}

// Document returns the OpenAPI 3.1 document of the admin API, as JSON.
func Document() []byte { return slices.Clone(api.AdminDocument().JSON()) }

func serveDocument(c *api.Call) error { return c.Text("application/json", api.AdminDocument().JSON()) }
