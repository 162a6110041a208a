// Package openapi makes a draft from the OpenAPI document of a service.
package openapi

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/importer/draft"
	"sluice/waf/openapi"
)

// methods are the members of a path that are operations.
var methods = []string{"get", "put", "post", "delete", "options", "head", "patch", "trace", "query"}

// Read returns a draft with a route for each path in the document. from is the URL or the file that it came from: a
// service that serves its document is the upstream.
func Read(from string, text []byte) (*draft.Draft, error) {
	if _, err := openapi.Parse(text); err != nil { // it has the better messages
		return nil, fmt.Errorf("%s: %w", from, err)
	}
	root, err := draft.Parse(from, text)
	if err != nil {
		return nil, err
	}
	d := &draft.Draft{Quotas: "For each address without a token; further requests get 429."}
	d.Listeners = []*draft.Element[conf.Listener]{
		{Heading: `":8080" accepts requests from other machines`, Value: conf.Listener{Address: "127.0.0.1:8080"}},
	}
	d.Settings.Limits.Anonymous = &conf.Limit{Requests: 100, Per: conf.Period(time.Hour)}
	service, base := upstream(from, root)
	name := d.Service(cmp.Or(root.Get("info").Get("title").Text(), "service"), service)
	protected := needs(root.Get("security"), "none")
	for _, path := range root.Get("paths").Members() {
		auths := map[string][]string{}
		var order []string
		for _, operation := range path.Members() {
			if slices.Contains(methods, operation.Key()) {
				auth := needs(operation.Get("security"), protected)
				draft.Add(&order, auth)
				auths[auth] = append(auths[auth], strings.ToUpper(operation.Key()))
			}
		}
		for _, auth := range order {
			e := &draft.Route{Value: conf.Route{Path: pattern(base + path.Key()), Service: name, Auth: auth}}
			if len(order) > 1 {
				e.Value.Methods = auths[auth]
			}
			duplicate := slices.ContainsFunc(d.Routes, func(other *draft.Route) bool {
				return other.Value.Path == e.Value.Path && slices.Equal(other.Value.Methods, e.Value.Methods)
			})
			if !duplicate {
				d.Routes = append(d.Routes, e)
			}
		}
	}
	return d, nil
}

// needs returns a route's auth for what an operation requires. Sluice's default, required, is "".
func needs(security draft.Value, otherwise string) string {
	if !security.Exists() {
		return otherwise
	}
	list := security.List()
	if len(list) == 0 {
		return "none"
	}
	if slices.ContainsFunc(list, func(v draft.Value) bool { return len(v.Members()) == 0 }) {
		return "optional" // {} is one of the choices
	}
	return ""
}

// upstream returns the service of a document, and the path below which its paths are.
func upstream(from string, root draft.Value) (s conf.Service, base string) {
	address := "http://127.0.0.1:8000"
	if at, err := url.Parse(from); err == nil && at.Host != "" {
		address = at.Scheme + "://" + at.Host
		s.OpenAPI = &conf.OpenAPI{URL: from}
		if at.Path == "/openapi.json" && at.RawQuery == "" {
			s.OpenAPI.URL = "auto"
		}
	} else {
		s.OpenAPI = &conf.OpenAPI{File: from}
	}
	if servers := root.Get("servers").List(); len(servers) > 0 {
		if u, err := url.Parse(servers[0].Get("url").Text()); err == nil && !strings.Contains(u.Path, "{") {
			base = strings.TrimRight(u.Path, "/")
			if u.Host != "" && s.OpenAPI.File != "" {
				address = u.Scheme + "://" + u.Host
			}
		}
	}
	s.Upstreams = []conf.Upstream{{URL: address}}
	return s, base
}

var notInName = regexp.MustCompile(`\W`)

// pattern returns the pattern of a route for a path template. Parameters that are a part of a segment, or may have
// slashes, become /*.
func pattern(template string) string {
	parts := strings.Split(template, "/")
	for i, part := range parts {
		whole := strings.HasPrefix(part, "{") && strings.HasSuffix(part, "}") && strings.Count(part, "{") == 1
		partial := !whole && strings.ContainsAny(part, "{}*")
		mayHaveSlashes := whole && i == len(parts)-1 && strings.Contains(strings.ToLower(part), "path")
		if partial || mayHaveSlashes {
			return draft.Below(strings.Join(parts[:i], "/"))
		}
		if whole {
			parts[i] = "{" + notInName.ReplaceAllString(strings.Trim(part, "{}"), "_") + "}"
		}
	}
	return strings.Join(parts, "/")
}
