package crs

import (
	"fmt"
	"slices"
	"strings"

	"sluice/waf/prefilter"
	"sluice/waf/seclang"
)

// Profile selects the rules of an engine. Routes with equal profiles share one.
type Profile struct {
	Paranoia  int      // 1 to 4
	Web       bool     // the rule set's own defaults, made for web sites; otherwise those of contexts.go
	Second    bool     // adds our own rules: rules/second.conf and rules/leaks.conf
	Rules     []string // files with the operator's rules, in order
	Files     Files    // the content of Rules and of their lists; nil: it is read from disk
	Responses bool     // the rules for responses, not for requests
}

// Key identifies a profile, apart from the content of its files.
func (p Profile) Key() string {
	return fmt.Sprintf("%d %t %t %t %s", p.Paranoia, p.Web, p.Second, p.Responses, strings.Join(p.Rules, "\x00"))
}

// isSetupOrScoring reports whether a rule only initialises variables or adds up the scores of others.
func isSetupOrScoring(r *seclang.Rule) bool {
	isOf := func(prefix string) bool { return strings.HasPrefix(r.File, coreDir+prefix) }
	return r.File == setupFile || slices.ContainsFunc([]string{
		"REQUEST-901-", "REQUEST-905-", "REQUEST-949-", "REQUEST-999-",
		"RESPONSE-959-", "RESPONSE-980-", "RESPONSE-999-",
	}, isOf)
}

// influences reports whether a rule keeps others from matching in some requests, on conditions that the others do
// not have. Rules of the operator may do so, and those of the Core Rule Set that disable all rules for the server's
// own requests.
func (p Profile) influences(r *seclang.Rule) bool {
	may := slices.Contains(p.Rules, r.File) || strings.HasPrefix(r.File, coreDir+"REQUEST-905-")
	return may && prefilter.Influences(r)
}
