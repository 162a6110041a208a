package proxy

import (
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/proxy/transform"
)

// refusedRedirect refuses a request that lacks a value of its redirect.
var refusedRedirect = &refusal{code: codeBadRequest, detail: "The request lacks a value that its redirect needs."}

// redirect compiles the redirect of a route. conf has checked that clients cannot choose its host.
func (c *compiler) redirect(r *conf.Route) directResponse {
	text := r.Redirect.To
	to := c.transform.URL(text, r.Path)
	status := must.Get(strconv.Atoi(r.Redirect.Status)) // conf has checked it
	local := !strings.Contains(text, "://")
	keepsQuery := !strings.Contains(text, "?") && !strings.Contains(text, "{uri") && !strings.Contains(text, "{url")
	return func(g *Gateway, req *request) *refusal {
		location, ok := to.Expand(req.values())
		if !ok {
			return refusedRedirect
		}
		if local {
			location = transform.LocalPath(location)
		}
		if query := req.snapshot.publicQuery(req.r.URL.RawQuery); keepsQuery && query != "" {
			address, fragment, _ := strings.Cut(location, "#")
			location = address + "?" + query
			if fragment != "" {
				location += "#" + fragment
			}
		}
		req.headerValues.set(req.w.Header(), "Location", location)
		g.sendDirect(req, status, nil)
		return responded
	}
}
