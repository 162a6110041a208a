package apifile

import (
	"path"
	"regexp"
	"strconv"
	"strings"

	"sluice/cmd/importer/draft"
	"sluice/conf"
	"sluice/internal/weburl"
)

var (
	// literalSegment matches a segment that means only itself in a route, in YAML and in a terminal.
	literalSegment = regexp.MustCompile(`^([\pL\pN_.~@-][\pL\pN_.~@:-]*)?$`)
	wholeParameter = regexp.MustCompile(`^\{[^{}]*\}$`)
	parameterName  = regexp.MustCompile(`\{([A-Za-z_]\w*)\}`)
	// query matches the end by which some documents tell the operations of one path apart.
	query = regexp.MustCompile(`[?#][^/]*$`)
)

// patternOf returns the pattern of a route for a path of a document. Every segment that is not a plain literal becomes
// a parameter, so the pattern is safe to write, and matches at least what the path does. exact says that it matches no
// more.
func patternOf(template string) (pattern string, exact bool) {
	exact = !query.MatchString(template)
	segments := strings.Split(query.ReplaceAllString(template, ""), "/")
	for i, segment := range segments {
		if decoded := weburl.DecodePath(segment); literalSegment.MatchString(decoded) {
			segments[i] = decoded
			continue
		}
		exact = exact && wholeParameter.MatchString(segment)
		segments[i] = "{name}"
		if named := parameterName.FindString(segment); named != "" {
			segments[i] = named
		}
	}
	joined := strings.Join(segments, "/")
	pattern = path.Clean("/" + joined)
	if strings.HasSuffix(joined, "/") && pattern != "/" {
		pattern += "/"
	}
	return withUniqueNames(pattern), exact && pattern == joined
}

// withUniqueNames numbers the parameters whose name a pattern has already.
func withUniqueNames(pattern string) string {
	taken := map[string]bool{}
	return parameterName.ReplaceAllStringFunc(pattern, func(parameter string) string {
		name := strings.Trim(parameter, "{}")
		unique := name
		for n := 2; taken[unique]; n++ {
			unique = name + strconv.Itoa(n)
		}
		taken[unique] = true
		return "{" + unique + "}"
	})
}

// meet returns the pattern of the paths that both patterns match, if there are any.
func meet(a, b string) (pattern string, overlaps bool) {
	pattern, overlaps = draft.MeetPaths(a, b)
	return withUniqueNames(pattern), overlaps
}

// outranks reports whether the gateway prefers a route for a to one for b.
func outranks(a, b string) bool { return conf.SplitPath(a).Compare(conf.SplitPath(b)) < 0 }

func overlap(a, b string) bool {
	_, ok := draft.MeetPaths(a, b)
	return ok
}

// covers reports whether wide matches all paths that narrow does.
func covers(wide, narrow string) bool {
	both, ok := draft.MeetPaths(narrow, wide)
	return ok && conf.PathShape(both) == conf.PathShape(narrow)
}
