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
	if t.Kind == Path && routeSegment.MatchString(t.Value) || t.Kind == Agent && expression.MatchString(t.Value) {
		return fmt.Errorf("%s: %q would match only this very text; write * for any run of characters", t.Kind, t.Value)
	}
	invisible := func(c rune) bool { return unicode.Is(unicode.Cf, c) || unicode.Is(unicode.Zs, c) && c != ' ' }
	if (t.Kind == Tenant || t.Kind == Key) && strings.ContainsFunc(t.Value, invisible) {
		return fmt.Errorf("%s: %+q has an invisible character; type it again", t.Kind, t.Value)
	}
	return nil
}
