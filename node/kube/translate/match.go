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
	"sluice/internal/regex"
	"sluice/node/kube/object"
)

// literalPath escapes what a pattern of the router would not take literally.
var literalPath = strings.NewReplacer("*", "%2A", "{", "%7B", "}", "%7D")

const regularExpression = "RegularExpression"

// match sets the conditions of a route.
func (t *translation) match(out *conf.Route, m *object.Match) (err error) {
	path := pathOf(m, out.GatewayRule.GRPC)
	switch path.Type {
	case "", "PathPrefix":
		out.Path = literalPath.Replace(strings.TrimSuffix(path.Value, "/")) + "/*"
	case "Exact":
		out.Path = literalPath.Replace(path.Value)
	case regularExpression:
		e, err := t.expression(path.Value)
		if err != nil {
			return err
		}
		out.GatewayRule.PathRegexp = e.whole
		out.Path = e.segments + "/*"
	default:
		return fmt.Errorf("a path of the type %s is not supported", path.Type)
	}
	if m.Method.HTTP != "" {
		out.Methods = []string{m.Method.HTTP}
	}
	if out.GatewayRule.Headers, err = t.matchers(m.Headers, http.CanonicalHeaderKey); err != nil {
		return err
	}
	if out.GatewayRule.Query, err = t.matchers(m.QueryParams, func(name string) string { return name }); err != nil {
		return err
	}
	return out.CheckConditions()
}

func pathOf(m *object.Match, grpc bool) object.ValueMatch {
	if grpc {
		return grpcPath(m.Method)
	}
	return m.Path
}

// widened returns a match for at least the requests of m, without the conditions that cannot be applied. Only the
// regular expressions stay for which keep is true.
func widened(m object.Match, keep func(expression string) bool) object.Match {
	const anything = "(?s:.*)"
	stays := func(v object.ValueMatch) bool {
		if v.Type == regularExpression {
			return keep(v.Value)
		}
		return v.Type == "" || v.Type == "Exact" || v.Type == "PathPrefix"
	}
	if !stays(m.Path) {
		prefix := regexp.QuoteMeta(writtenSegments(m.Path.Value))
		m.Path = object.ValueMatch{Type: regularExpression, Value: prefix + "/" + anything}
	}
	if m.Method.Type == regularExpression && !stays(grpcPath(m.Method)) {
		m.Method = object.Method{Type: regularExpression, Service: anything}
	}
	m.Headers = slices.Clone(m.Headers)
	m.QueryParams = slices.Clone(m.QueryParams)
	for _, list := range [][]object.ValueMatch{m.Headers, m.QueryParams} {
		for i, v := range list {
			if !stays(v) {
				list[i] = object.ValueMatch{Type: regularExpression, Name: v.Name, Value: anything}
			}
		}
	}
	return m
}

// writtenSegments is [fixedSegments] for an expression that cannot be compiled.
func writtenSegments(expression string) string {
	if strings.Contains(expression, "|") {
		return ""
	}
	prefix := strings.TrimPrefix(expression, "^")
	if i := strings.IndexAny(prefix, `\.+*?()[]{}^$`); i >= 0 {
		if strings.ContainsAny(prefix[i:i+1], "*?{") { // the character before it is optional
			i = max(0, i-1)
		}
		prefix = prefix[:i]
	}
	return strings.TrimSuffix(plainSegments.FindString(prefix), "/")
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

// expression is a regular expression (RE2) that was compiled.
type expression struct {
	whole    *regexp.Regexp // for a whole text
	segments string         // see [fixedSegments]
}

// expressionSize returns the [regex.Size] of a text, or why it must not be compiled.
func (t *translation) expressionSize(text string) (int, error) {
	return t.sizes.get(text, func() (int, error) {
		if len(text) > maxRegexpBytes {
			return 0, fmt.Errorf("a regular expression has %d bytes; the limit is %d", len(text), maxRegexpBytes)
		}
		size, err := regex.Size(text) // alone, so that it cannot close the group around it
		if size > maxRegexpSize || errors.Is(err, regex.ErrTooLarge) {
			return 0, fmt.Errorf("a regular expression has too many states, and the limit is %d; "+
				"write * or + in place of counted repetitions", maxRegexpSize)
		}
		return size, err
	})
}

func (t *translation) isValidExpression(text string) bool {
	_, err := t.expression(text)
	return err == nil
}

func (t *translation) expression(text string) (expression, error) {
	return t.expressions.get(text, func() (expression, error) {
		if _, err := t.expressionSize(text); err != nil {
			return expression{}, err
		}
		whole, err := regexp.Compile("^(?:" + text + ")$")
		return expression{whole, fixedSegments(text)}, err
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
			e, err := t.expression(v.Value)
			if err != nil {
				return nil, err
			}
			m.Regexp = e.whole
		default:
			return nil, fmt.Errorf("a match of the type %s is not supported", v.Type)
		}
		out = append(out, m)
	}
	return out, nil
}
