package proxy

import (
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/proxy/reject"
	"sluice/proxy/transform"
)

// redirectWithoutValue rejects a request that lacks a value of its redirect.
var redirectWithoutValue = &reject.Rejection{
	Code: reject.BadRequest, Detail: "The request lacks a value that its redirect needs.",
}

// redirect compiles the redirect of a route. conf has checked that clients cannot choose its host.
func (c *compiler) redirect(r *conf.Route) directResponse {
	text := r.Redirect.To
	to := c.transform.URL(text, r.Path)
	status := must.Get(strconv.Atoi(r.Redirect.Status)) // conf has checked it
	local := !strings.Contains(text, "://")
	keepsQuery := !strings.Contains(text, "?") && !strings.Contains(text, "{uri") && !strings.Contains(text, "{url")
	return func(req *request) *reject.Rejection {
		location, ok := to.Expand(req.rewrite.Values())
		if !ok {
			return redirectWithoutValue
		}
		if local {
			location = transform.LocalPath(location)
		}
		if query := req.snapshot.callers.PublicQuery(req.head.HTTP.URL.RawQuery); keepsQuery && query != "" {
			address, fragment, _ := strings.Cut(location, "#")
			location = address + "?" + query
			if fragment != "" {
				location += "#" + fragment
			}
		}
		req.response.Set("Location", location)
		req.sendDirect(status, nil)
		return responded
	}
}
