package bans

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

var (
	routeSegment = regexp.MustCompile(`/(:[A-Za-z_]\w*|\{[A-Za-z_]\w*\}|<\w+:\w+>|<\w*id>)(/|$)|\[(0-9|a-z|\^/)`)
	expression   = regexp.MustCompile(`^(\^|~|\.\*|\(\?i\)|\([\w-]+\|)`)
)

// Misread returns an error for a target that is written for a router or as a regular expression, or has an invisible
// character. Such a ban would be in force and hit nobody. Entries that exist are not asked, so that they can be
// removed.
func (t Target) Misread() error {
	likeRoute := t.Kind == Path && routeSegment.MatchString(t.Value)
	likeExpression := t.Kind == Agent && expression.MatchString(t.Value)
	if likeRoute || likeExpression {
		return fmt.Errorf("%s: %q would match only this very text; write * for any run of characters", t.Kind, t.Value)
	}
	invisible := func(c rune) bool { return c != ' ' && unicode.In(c, unicode.Cf, unicode.Zs) }
	if (t.Kind == Tenant || t.Kind == Key) && strings.ContainsFunc(t.Value, invisible) {
		return fmt.Errorf("%s: %+q has an invisible character; type it again", t.Kind, t.Value)
	}
	return nil
}
