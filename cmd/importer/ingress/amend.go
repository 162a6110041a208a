package ingress

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// amend adds to a route what ingress-nginx does with code, and not with directives.
func (m *migration) amend(d *draft.Draft, e *draft.Route, l *location) {
	if l.in.is("enable-cors", false) {
		cors(e, l.in)
	}
	if l.canary != nil {
		m.canary(d, e, l.canary)
	}
}

// cors carries over CORS, with the defaults of ingress-nginx.
func cors(e *draft.Route, in *ingress) {
	value := func(name string, otherwise ...string) []string {
		if list := in.list("cors-" + name); len(list) > 0 {
			return list
		}
		return otherwise
	}
	origins := value("allow-origin", "*")
	e.Value.CORS = draft.CORS(e, in.get("enable-cors").Source(), conf.CORS{
		Origins: origins,
		Expose:  value("expose-headers"),
		Methods: value("allow-methods", "GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"),
		Headers: value("allow-headers", "DNT", "Keep-Alive", "User-Agent", "X-Requested-With", "If-Modified-Since",
			"Cache-Control", "Content-Type", "Range", "Authorization"),
		// Browsers ignore the permission together with *.
		Credentials: in.is("cors-allow-credentials", true) && !slices.Contains(origins, "*"),
		MaxAge:      in.get("cors-max-age").Duration(time.Second),
	})
}

// canary sends some of a route's requests to the backend of another Ingress, with the route's own settings.
func (m *migration) canary(d *draft.Draft, e *draft.Route, l *location) {
	in := l.in
	address, ok := m.address(in, l.backend)
	main, _ := d.ServiceOf(e)
	upstream, err := url.Parse(main.Upstreams[0].URL)
	if !ok || err != nil {
		m.remark(l.backend, "import the Service of the canary, too, so that the number of its port is known")
		return
	}
	upstream.Host = address
	main.Upstreams = []conf.Upstream{{URL: upstream.String()}}
	total := cmp.Or(max(in.get("canary-weight-total").Int(), 0), 100)
	weight := min(max(in.get("canary-weight").Int(), 0), total)
	split := conf.Split{Weight: conf.Percent(float64(weight) / float64(total))}
	for _, name := range []string{"canary-by-cookie", "canary-by-header-pattern"} {
		if in.text(name) != "" {
			m.remark(in.get(name), lost[name])
		}
	}
	header := in.text("canary-by-header")
	value := in.text("canary-by-header-value")
	byPattern := value == "" && in.text("canary-by-header-pattern") != ""
	if header != "" && !byPattern {
		split.Headers = map[string]string{header: cmp.Or(value, "always")}
		if value == "" && split.Weight > 0 {
			m.remark(in.get("canary-by-header"), "the value never does not keep a caller from the canary")
		}
	}
	if split.Weight == 0 && split.Headers == nil {
		return
	}
	split.Service = d.Service(upstream.Hostname(), main)
	if split.Service != e.Value.Service {
		e.Value.Split = append(slices.Clip(e.Value.Split), split)
	}
}
