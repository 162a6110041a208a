package mcp

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/proxy/caller"
	"sluice/proxy/quota"
)

// rule is a compiled conf.MCPRule.
type rule struct {
	conf.MCPRule
	pattern string // as it was written; "": the rule of all names that have none
	quota   *quota.Route
}

func (r *rule) isExact() bool { return r.pattern != "" && !strings.HasSuffix(r.pattern, "*") }

// verdict is the result of a rule for a caller.
type verdict uint8

const (
	allowed verdict = iota
	denied
	needsLogin
	outsidePlan
	lacksPermission
)

func (r *rule) judge(who *caller.Caller) verdict {
	tenant, tier := who.Proven()
	isAmong := func(names []string, name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	switch {
	case !r.Restricts():
		return allowed
	case r.Deny:
		return denied
	case who.Identity.Anonymous():
		return needsLogin
	case !isAmong(r.Tenants, tenant):
		return denied
	case !isAmong(r.Tiers, tier):
		return outsidePlan
	case !who.Identity.HasAll(r.Require):
		return lacksPermission
	}
	return allowed
}

// unclear is the rule of a name for which a server might use something with another rule.
var unclear = &rule{MCPRule: conf.MCPRule{Deny: true}}

// table has the rules of one kind.
type table struct {
	kind      kind
	written   index
	loose     index // by the loose reading of the patterns
	unlisted  *rule
	restricts bool // some caller may not use some name
}

// index finds the most specific rule for a name.
type index struct {
	exact    map[string]*rule
	prefixes []prefix // the longest first
}

type prefix struct {
	text string
	rule *rule
}

func (x *index) add(text string, r *rule) {
	if r.isExact() {
		if x.exact == nil {
			x.exact = map[string]*rule{}
		}
		if x.exact[text] != nil {
			r = unclear
		}
		x.exact[text] = r
		return
	}
	at := slices.IndexFunc(x.prefixes, func(p prefix) bool { return len(p.text) <= len(text) })
	if at < 0 {
		at = len(x.prefixes)
	}
	x.prefixes = slices.Insert(x.prefixes, at, prefix{text, r})
}

func (x *index) byPrefix(name string) *rule {
	for _, p := range x.prefixes {
		if strings.HasPrefix(name, p.text) {
			return p.rule
		}
	}
	return nil
}

func (t *table) add(r *rule) {
	text := strings.TrimSuffix(r.pattern, "*")
	t.written.add(text, r)
	loose := t.looseReading(text)
	if !r.isExact() && !strings.HasSuffix(text, "/") {
		loose = strings.TrimSuffix(loose, "/")
	}
	t.loose.add(loose, r)
	t.restricts = t.restricts || r.Restricts()
}

// find returns the rule for a name. Servers differ in which names they take for the same. So a name that is not listed
// itself must have the same rule in its loose reading, and no dot segment if it is a URI that rules may restrict.
func (t *table) find(name string) *rule {
	if r := t.written.exact[name]; r != nil {
		return r
	}
	if t.kind == resource && t.restricts && hasDotSegment(name) {
		return unclear
	}
	if t.written.exact == nil && t.written.prefixes == nil {
		return t.unlisted
	}
	found, loose := t.written.byPrefix(name), t.looseReading(name)
	if t.loose.exact[loose] != nil || t.loose.byPrefix(loose) != found {
		return unclear
	}
	return cmp.Or(found, t.unlisted)
}

// looseReading returns a name as the most lenient server reads it: in any case, and without outer spaces. A URI is
// also decoded and normalised, loses query and fragment, and ends in a slash.
func (t *table) looseReading(name string) string {
	name = strings.TrimSpace(name)
	if t.kind != resource || name == "" {
		return fold(name)
	}
	if end := strings.IndexAny(name, "?#"); end >= 0 {
		name = name[:end]
	}
	name = fold(strings.ReplaceAll(unescape(name), `\`, "/"))
	scheme, rest, hasScheme := strings.Cut(name, ":")
	if !hasScheme {
		return path.Clean("/" + name)[1:] + "/"
	}
	// Dot segments do not remove the authority (RFC 3986 §5.2.4).
	var authority string
	if after, hasAuthority := strings.CutPrefix(rest, "//"); hasAuthority {
		authority, rest, _ = strings.Cut(after, "/")
	}
	if scheme == "file" && authority == "localhost" { // RFC 8089 §2
		authority = ""
	}
	whole := path.Join("/", authority, path.Clean("/"+rest))
	return scheme + ":" + strings.TrimSuffix(whole, "/") + "/"
}

// hasDotSegment reports whether some server may find the segment . or .. in a URI. No single reading predicts where
// such a URI leads: servers differ in whether they decode before they remove these segments, in whether an empty
// segment counts, and in what ends one. A framework may decode a URI, and its handler decode it again.
func hasDotSegment(uri string) bool {
	decoded := unescape(unescape(uri))
	_, afterScheme, _ := strings.Cut(decoded, ":")
	endsSegment := func(c rune) bool { return strings.ContainsRune(`/\?#;`, c) }
	for segment := range strings.FieldsFuncSeq(decoded+"/"+afterScheme, endsSegment) {
		if dots := strings.TrimSpace(segment); dots == "." || dots == ".." {
			return true
		}
	}
	return false
}

func fold(name string) string { return strings.ToLower(strings.ToUpper(name)) }

// unescape decodes each valid percent-encoding, and leaves the others.
func unescape(uri string) string {
	var b strings.Builder
	for i := 0; i < len(uri); i++ {
		if uri[i] == '%' && i+3 <= len(uri) {
			if decoded, err := url.PathUnescape(uri[i : i+3]); err == nil {
				b.WriteString(decoded)
				i += 2
				continue
			}
		}
		b.WriteByte(uri[i])
	}
	return b.String()
}
