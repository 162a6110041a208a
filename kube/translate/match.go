package translate

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/kube/object"
)

// literalPath escapes what a pattern of the router would not take literally.
var literalPath = strings.NewReplacer("*", "%2A", "{", "%7B", "}", "%7D")

const regularExpression = "RegularExpression"

// match sets the conditions of a route.
func (t *translation) match(out *conf.Route, m *object.Match) (err error) {
	path := m.Path
	if out.Rule.GRPC {
		path = grpcPath(m.Method)
	}
	switch path.Type {
	case "", "PathPrefix":
		out.Path = literalPath.Replace(strings.TrimSuffix(path.Value, "/")) + "/*"
	case "Exact":
		out.Path = literalPath.Replace(path.Value)
	case regularExpression:
		if out.Rule.PathRegexp, err = t.expression(path.Value); err != nil {
			return err
		}
		out.Path = fixedSegments(path.Value) + "/*"
	default:
		return fmt.Errorf("a path of the type %s is not supported", path.Type)
	}
	if m.Method.HTTP != "" {
		out.Methods = []string{m.Method.HTTP}
	}
	if out.Rule.Headers, err = t.matchers(m.Headers, http.CanonicalHeaderKey); err != nil {
		return err
	}
	if slices.ContainsFunc(out.Rule.Headers, func(m conf.Matcher) bool { return m.Name == "Host" }) {
		return errors.New("the header Host is matched by hostnames")
	}
	if out.Rule.Query, err = t.matchers(m.QueryParams, func(name string) string { return name }); err != nil {
		return err
	}
	return out.CheckConditions()
}

// grpcPath returns the condition on the path /service/method.
func grpcPath(m object.Method) object.ValueMatch {
	const anyName = "[^/]+"
	switch {
	case m.Service == "" && m.Method == "":
		return object.ValueMatch{}
	case m.Type == regularExpression:
		service, method := unanchored(cmp.Or(m.Service, anyName)), unanchored(cmp.Or(m.Method, anyName))
		return object.ValueMatch{Type: m.Type, Value: "/(?:" + service + ")/(?:" + method + ")"}
	case m.Service == "":
		return object.ValueMatch{Type: regularExpression, Value: "/" + anyName + "/" + regexp.QuoteMeta(m.Method)}
	case m.Method == "":
		return object.ValueMatch{Value: "/" + m.Service}
	}
	return object.ValueMatch{Type: "Exact", Value: "/" + m.Service + "/" + m.Method}
}

func unanchored(expression string) string {
	return strings.TrimSuffix(strings.TrimPrefix(expression, "^"), "$")
}

// plainSegments finds the whole segments at the beginning of a text that mean the same in a path and in a pattern.
var plainSegments = regexp.MustCompile(`^(/[\w~-][\w.~-]*)*/`)

// fixedSegments returns the segments with which every path begins that a valid expression matches. They give it its
// place among the prefixes.
func fixedSegments(expression string) string {
	re, err := regexp.Compile(strings.TrimPrefix(expression, "^"))
	if err != nil {
		return ""
	}
	prefix, whole := re.LiteralPrefix()
	if whole {
		prefix += "/"
	}
	return strings.TrimSuffix(plainSegments.FindString(prefix), "/")
}

// expression compiles a regular expression (RE2) for a whole text.
func (t *translation) expression(text string) (*regexp.Regexp, error) {
	return t.expressions.get(text, func() (*regexp.Regexp, error) {
		if _, err := regexp.Compile(text); err != nil { // alone, so that it cannot close the group around it
			return nil, err
		}
		return regexp.Compile("^(?:" + text + ")$")
	})
}

// matchers compiles conditions on headers or parameters. Of several with one name, the first counts.
func (t *translation) matchers(list []object.ValueMatch, canonical func(string) string) ([]conf.Matcher, error) {
	var out []conf.Matcher
	for _, v := range list {
		m := conf.Matcher{Name: canonical(v.Name), Value: v.Value}
		if slices.ContainsFunc(out, func(o conf.Matcher) bool { return o.Name == m.Name }) {
			continue
		}
		switch v.Type {
		case "", "Exact":
		case regularExpression:
			var err error
			if m.Regexp, err = t.expression(v.Value); err != nil {
				return nil, err
			}
		default:
			return nil, fmt.Errorf("a match of the type %s is not supported", v.Type)
		}
		out = append(out, m)
	}
	return out, nil
}
