package view

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/weburl"
	"sluice/proxy/rule"
)

// adminPathNotes names the route to add if the rule of sluice init has kept a request from an admin path. line is the
// request's line in the access log, whose path is redacted.
func (x *Explainer) adminPathNotes(line json.RawMessage) []string {
	var request struct{ Route, Path, Error string }
	if json.Unmarshal(line, &request) != nil || !strings.HasSuffix(request.Error, rule.ErrFalse.Error()) {
		return nil
	}
	doc := x.d.Gateway.Document()
	if doc == nil {
		return nil
	}
	i := slices.IndexFunc(doc.Routes, func(rt conf.Route) bool { return rt.Name == request.Route })
	if i < 0 || !strings.Contains(doc.Routes[i].Allow, conf.IsAdminPath) {
		return nil
	}
	prefix, found := adminPrefix(request.Path)
	if !found {
		return nil
	}
	return []string{fmt.Sprintf("the route's rule closes paths with the segment admin; to open this one to your staff, "+
		"add the route %s, with any other settings of the route %s; if every tenant may reach it, give the new route "+
		`only the request's path, and allow: 'tenant != ""' in place of its allow and require`,
		staffRoute(doc, i, prefix), request.Route)}
}

// plainSegment matches a segment that means only itself in a route, in YAML and in a terminal.
var plainSegment = regexp.MustCompile(`^[\pL\pN_.~@-]{1,64}$`)

// adminPrefix returns the pattern of a path up to its first segment admin. A client has written the path, so each
// segment that is not plain becomes a parameter.
func adminPrefix(path string) (pattern string, found bool) {
	path, _ = weburl.NormalizePath(path) // an invalid path is empty
	var prefix strings.Builder
	for i, segment := range strings.Split(path, "/")[1:] {
		segment = weburl.DecodePath(segment)
		if !plainSegment.MatchString(segment) {
			segment = fmt.Sprintf("{name%d}", i+1)
		}
		prefix.WriteString("/" + segment)
		if strings.EqualFold(segment, "admin") {
			return prefix.String() + "/*", true
		}
	}
	return "", false
}

// staffRoute returns a route that takes the staff to where route i leads.
func staffRoute(doc *conf.Document, i int, path string) string {
	rt := &doc.Routes[i]
	at := fmt.Sprintf("routes[%d].", i)
	settings := []string{fmt.Sprintf("path: %q", path)}
	if rt.Service != "" {
		settings = append(settings, fmt.Sprintf("service: %q", doc.Written(at+"service", rt.Service)))
	}
	if rt.Strip != "" {
		settings = append(settings, fmt.Sprintf("strip: %q", doc.Written(at+"strip", rt.Strip)))
	}
	if rt.MaxBody > 0 {
		settings = append(settings, "max_body: "+rt.MaxBody.String())
	}
	settings = append(settings, conf.StaffAllow, conf.StaffRequire)
	return "{" + strings.Join(settings, ", ") + "}"
}
