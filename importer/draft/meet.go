package draft

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
)

// covers reports whether a matches every request that b does.
func covers(a, b *conf.Route) bool {
	both, ok := meet(a, b)
	return ok && slices.Equal(both.Hosts, b.Hosts) && conf.PathShape(both.Path) == conf.PathShape(b.Path) &&
		maps.Equal(both.Headers, b.Headers) &&
		len(both.Methods) == len(b.Methods)
}

// meet returns first with the conditions of both routes. ok is false when no request meets them.
func meet(first, second *conf.Route) (both conf.Route, ok bool) {
	both = *first
	host, ok := MeetHosts(first.Hosts.First(), second.Hosts.First())
	if both.Hosts = conf.OneHost(host); !ok {
		return both, false
	}
	if both.Path, ok = MeetPaths(first.Path, second.Path); !ok {
		return both, false
	}
	if len(second.Methods) > 0 {
		both.Methods = second.Methods
		if len(first.Methods) > 0 {
			both.Methods = slices.DeleteFunc(slices.Clone(first.Methods), func(m string) bool {
				return !slices.Contains(second.Methods, m)
			})
			if len(both.Methods) == 0 {
				return both, false
			}
		}
	}
	if len(second.Headers) > 0 {
		both.Headers = maps.Clone(second.Headers)
		for name, value := range first.Headers {
			if other, named := second.Headers[name]; named && other != value && other != "*" && value != "*" {
				return both, false
			} else if !named || value != "*" {
				both.Headers[name] = value
			}
		}
	}
	if both.Redirect != nil && both.Path != first.Path {
		redirect := *both.Redirect
		redirect.To = Renamed(redirect.To, first.Path, both.Path)
		both.Redirect = &redirect
	}
	if both.Request != nil && both.Request.Path != nil && both.Path != first.Path {
		request, path := *both.Request, *both.Request.Path
		path.To = Renamed(path.To, first.Path, both.Path)
		request.Path = &path
		both.Request = &request
	}
	return both, true
}

// Renamed replaces the placeholders for parts of a path by what they are in a narrower one.
func Renamed(template, from, to string) string {
	parts, narrow := strings.Split(from, "/"), strings.Split(to, "/")
	for i, part := range parts {
		switch {
		case part == "*":
			template = strings.ReplaceAll(template, "{path.*}",
				PathTemplate("/" + strings.Join(narrow[min(i, len(narrow)):], "/"))[1:])
		case strings.HasPrefix(part, "{") && i < len(narrow) && narrow[i] != part:
			template = strings.ReplaceAll(template, "{path."+strings.Trim(part, "{}")+"}",
				PathTemplate("/" + narrow[i])[1:])
		}
	}
	return template
}

// MeetHosts returns the pattern for the hosts that both patterns match.
func MeetHosts(a, b string) (string, bool) {
	switch {
	case conf.HostCovers(b, a):
		return a, true
	case conf.HostCovers(a, b):
		return b, true
	}
	return "", false
}

// MeetPaths returns the pattern for the paths that both patterns match. Parameters have the names of a.
func MeetPaths(a, b string) (string, bool) {
	as, bs := strings.Split(a, "/"), strings.Split(b, "/")
	var both []string
	for i := 0; ; i++ {
		switch {
		case i == len(as) && i == len(bs):
			return strings.Join(both, "/"), true
		case i < len(as) && as[i] == "*":
			return strings.Join(append(both, bs[i:]...), "/"), true
		case i < len(bs) && bs[i] == "*":
			return strings.Join(append(both, as[i:]...), "/"), true
		case i == len(as) || i == len(bs):
			return "", false
		case strings.HasPrefix(as[i], "{") && bs[i] != "" && !strings.HasPrefix(bs[i], "{"):
			both = append(both, bs[i])
		case as[i] == bs[i] || strings.HasPrefix(bs[i], "{") && as[i] != "":
			both = append(both, as[i])
		default:
			return "", false
		}
	}
}

// specific compares two routes that match the same requests: it is negative when sluice takes a.
func specific(a, b *conf.Route) int {
	return cmp.Or(
		cmp.Compare(conf.HostPrecision(b.Hosts.First()), conf.HostPrecision(a.Hosts.First())),
		conf.SplitPath(a.Path).Compare(conf.SplitPath(b.Path)),
		cmp.Compare(len(b.Headers), len(a.Headers)),
		cmp.Compare(min(len(b.Methods), 1), min(len(a.Methods), 1)),
	)
}
