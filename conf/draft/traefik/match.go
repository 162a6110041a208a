package traefik

import (
	"strings"

	"sluice/conf"
	"sluice/conf/draft"
)

// match has the hosts and paths of a route.
type match struct {
	hosts, paths []string
	except       []conf.Route // conditions that a request must not meet
	off          bool
}

// apply adds a condition to the match, or to the route. It returns what is lost.
func (m *match) apply(c matcher, rt *conf.Route) (why string) {
	if c.not {
		inverse := match{hosts: []string{""}, paths: []string{"/*"}}
		var hole conf.Route
		c.not = false
		if why := inverse.apply(c, &hole); why != "" || len(hole.IP.Deny) > 0 {
			m.off = true
			return "sluice has no rule for what a request must not be"
		}
		for _, host := range inverse.hosts {
			for _, path := range inverse.paths {
				hole.Hosts, hole.Path = conf.OneHost(host), path
				m.except = append(m.except, hole)
			}
		}
		return ""
	}
	patterns := func(convert func(string) ([]string, bool, bool), into *[]string, hint string) string {
		*into = nil
		for _, expression := range c.args {
			found, exact, ok := convert(expression)
			if !ok {
				m.off, *into = true, append(*into, "")
				return hint
			}
			if !exact {
				why = "the route matches about what the expression does"
			}
			*into = append(*into, found...)
		}
		return why
	}
	switch strings.ToLower(c.name) {
	case "host", "hostheader":
		m.hosts = nil
		for _, host := range c.args {
			m.hosts = append(m.hosts, strings.ToLower(host))
		}
	case "hostregexp":
		why = patterns(func(x string) ([]string, bool, bool) { return draft.Hosts(braces(x)) }, &m.hosts, "write the names of the hosts, or *.example.com")
	case "path":
		m.paths = named(c.args)
	case "pathprefix":
		m.paths = nil
		for _, prefix := range named(c.args) {
			m.paths = append(m.paths, draft.Below(prefix))
		}
	case "pathregexp":
		why = patterns(draft.Paths, &m.paths, "write the paths, such as /files/*")
		for i, p := range m.paths {
			if p == "" {
				m.paths[i] = "/*"
			}
		}
	case "method":
		for _, method := range c.args {
			rt.Methods = append(rt.Methods[:len(rt.Methods):len(rt.Methods)], strings.ToUpper(method))
		}
	case "header", "headers":
		if len(c.args) != 2 {
			m.off = true
			return "a header needs a name and a value"
		}
		headers := map[string]string{c.args[0]: c.args[1]}
		for name, value := range rt.Headers {
			headers[name] = value
		}
		rt.Headers = headers
	case "clientip":
		var rules []draft.AccessRule
		for _, text := range c.args {
			if p, err := conf.ParsePrefix(text); err == nil {
				rules = append(rules, draft.AccessRule{Allow: true, Network: p.Prefix})
			}
		}
		rt.IP, _ = draft.IPLists(append(rules, draft.Nobody...))
		return "others get 403, and not another route"
	default:
		m.off = true
		return "sluice has no condition like it"
	}
	return why
}

// named returns paths with the parameters that version 2 writes as {name:expression}.
func named(paths []string) (all []string) {
	for _, path := range paths {
		parts := strings.Split(path, "/")
		for i, part := range parts {
			if name, _, found := strings.Cut(part, ":"); found && strings.HasPrefix(name, "{") && strings.HasSuffix(part, "}") {
				parts[i] = name + "}"
			}
		}
		all = append(all, strings.Join(parts, "/"))
	}
	return all
}

// braces turns version 2's {name:expression} into an expression for the whole text.
func braces(text string) string {
	if !strings.Contains(text, "{") || strings.HasPrefix(text, "^") {
		return text
	}
	var b strings.Builder
	b.WriteString("^")
	for text != "" {
		before, after, found := strings.Cut(text, "{")
		b.WriteString(strings.ReplaceAll(before, ".", `\.`))
		if !found {
			break
		}
		inner, rest, _ := strings.Cut(after, "}")
		_, expression, has := strings.Cut(inner, ":")
		if !has {
			expression = "[^.]+"
		}
		b.WriteString("(" + expression + ")")
		text = rest
	}
	return b.String() + "$"
}
