package apifile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
)

// maxExceptionBytes bounds the exceptions in the rule. The gateway accepts 32 KiB, and the user needs room, too.
const maxExceptionBytes = 24 << 10

// customerRule is the rule of the routes for customers.
type customerRule struct {
	lines []string

	areas, named []operation // the exceptions in the lines: tenants' own areas, and the others
	omitted      []operation // those for which it has no room, and which so stay closed
}

// newCustomerRule returns the rule with one line for each path of the exceptions. Only a request with the segment admin
// gets past the first line, so the others cost an ordinary request nothing.
func newCustomerRule(root string, exceptions []exception) *customerRule {
	rule := new(customerRule)
	var paths []string
	methods := map[string][]string{}
	size := 0
	for _, e := range exceptions {
		path, method := e.condition(root), strconv.Quote(e.Method)
		size += len(method + ", ")
		if methods[path] == nil {
			size += len(exceptionLine(path, nil) + "\n")
		}
		switch {
		case size > maxExceptionBytes:
			rule.omitted = append(rule.omitted, e.operation)
			continue
		case e.isOwnArea():
			rule.areas = append(rule.areas, e.operation)
		default:
			rule.named = append(rule.named, e.operation)
		}
		if methods[path] == nil {
			paths = append(paths, path)
		}
		if !slices.Contains(methods[path], method) {
			methods[path] = append(methods[path], method)
		}
	}

	if len(paths) == 0 {
		rule.lines = []string{`tenant != "" && !` + conf.IsAdminPath}
		return rule
	}
	rule.lines = []string{`tenant != "" && (!` + conf.IsAdminPath}
	for _, path := range paths {
		rule.lines = append(rule.lines, exceptionLine(path, methods[path]))
	}
	rule.lines = append(rule.lines, ")")
	return rule
}

func exceptionLine(condition string, methods []string) string {
	return "|| " + condition + " && request.method in [" + strings.Join(methods, ", ") + "]"
}

// condition returns the part of a rule that is true for the paths of the exception.
func (e exception) condition(root string) string {
	text := `request.path.matches("^` + quoteLiteral(root) + e.expression() + `$")`
	for _, place := range e.closed {
		text += fmt.Sprintf(` && request.path.split("/")[%d].lowerAscii() != "admin"`, strings.Count(root, "/")+place)
	}
	return text
}
