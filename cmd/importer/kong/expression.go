package kong

import (
	"regexp"
	"strings"
)

// conditions are those of a route in the words of the traditional router.
type conditions struct{ hosts, paths, methods []string }

// comparison matches one in the language of the expressions router.
var comparison = regexp.MustCompile(`^\(*\s*http\.(path|host|method)\s*(==|\^=|~)\s*(?:"([^"\\]*)"|r#"(.*)"#)\s*\)*$`)

// parseExpression returns the conditions of an expression that compares the path, the host and the method, each at most
// once. ok is false for all others.
func parseExpression(text string) (c conditions, ok bool) {
	for part := range strings.SplitSeq(text, "&&") {
		found := comparison.FindStringSubmatch(strings.TrimSpace(part))
		if found == nil || strings.Contains(part, "||") {
			return conditions{}, false
		}
		to := &c.paths
		value := found[3] + found[4]
		switch found[1] + found[2] {
		case "path==":
			value = "~" + regexp.QuoteMeta(value) + "$"
		case "path^=":
		case "path~":
			if !strings.HasPrefix(value, "^") {
				return conditions{}, false
			}
			value = "~" + value
		case "host==":
			to = &c.hosts
		case "method==":
			to = &c.methods
		default:
			return conditions{}, false
		}
		if len(*to) > 0 {
			return conditions{}, false
		}
		*to = []string{value}
	}
	return c, true
}
