package conf

import (
	"mime"
	"slices"
	"strings"
)

// responder checks that a route has exactly one source of responses: a service, or itself. A service can stay while its
// route is under maintenance.
func (v *validator) responder(path string, rt *Route) {
	used := map[string]bool{
		"redirect": rt.Redirect != nil, "respond": rt.Respond != nil,
		"maintenance": rt.Maintained != nil && rt.Service == "", "service": rt.Service != "",
	}
	given := slices.DeleteFunc([]string{"redirect", "respond", "maintenance", "service"}, func(key string) bool {
		return !used[key] && !v.broken(path+"."+key)
	})
	switch {
	case v.broken(path):
		return
	case len(given) == 0:
		v.errorf(path+".service", "add it: the service that gets the requests; or write redirect, respond or maintenance",
			"is missing")
	case len(given) > 1:
		v.errorf(path+"."+given[0], "keep one of them", "%s and %s are both given", given[0], given[1])
	}
	if rt.respondsItself() {
		v.withoutService(path)
	}
	if rt.Redirect != nil && !v.broken(path+".redirect") {
		v.redirectTarget(path+".redirect.to", rt.Redirect.To, rt)
	}
	if a := rt.Respond; a != nil && !v.broken(path+".respond") {
		v.respond(path+".respond", a)
	}
}

// serviceKeys are the settings of a route that only matter to a service.
var serviceKeys = []string{
	"service_for", "strip", "rewrite_response", "timeout", "retry", "split", "set_headers", "request", "response",
}

// withoutService reports settings that only matter to a service.
func (v *validator) withoutService(path string) {
	for _, key := range serviceKeys {
		if v.given(path + "." + key) {
			v.errorf(path+"."+key, "remove it, or write service", "no service gets the requests of this route")
		}
	}
}

func (v *validator) respond(path string, a *Respond) {
	body := a.Text != "" || a.File != ""
	switch {
	case a.Text != "" && a.File != "":
		v.errorf(path+".file", "keep one of them", "text and file are both given")
	case body && (a.Status == 204 || a.Status == 304):
		v.errorf(path+".status", "write another status, or remove the body",
			"a response with status %d has no body", a.Status)
	case a.Type != "" && !body:
		v.errorf(path+".type", "add text or file, or remove it", "there is no body")
	case a.Type != "" && !v.broken(path+".type"):
		if media, _, err := mime.ParseMediaType(a.Type); err != nil || !strings.Contains(media, "/") {
			v.invalid(path+".type", a.Type, "is not a media type", "write application/json or text/html")
		}
	}
	v.setHeaders(path+".headers", a.Headers, append([]string{"Content-Type"}, responseFraming...))
}
