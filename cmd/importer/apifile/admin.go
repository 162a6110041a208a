package apifile

import (
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/weburl"
)

// This file decides who reaches the paths that have the segment admin. The staff have routes for those in the document.
// All other routes have a rule that rejects such a path, unless it is that of an exception.

var (
	// adminPrefix matches a pattern up to its first segment admin.
	adminPrefix = regexp.MustCompile(`(?i)^.*?/admin(/|$)`)
	// apiOrVersion matches a segment below which a service may have anything, such as api, v1beta or 2024-01-01.
	apiOrVersion = regexp.MustCompile(`(?i)^(api|v\d[\w.-]*|[\d._-]*)$`)
	anyParameter = regexp.MustCompile(`\{[^{}]*\}`)
)

func isAdminSegment(segment string) bool { return strings.EqualFold(segment, "admin") }

// prefixOf returns the pattern of all paths below the first segment admin of a pattern, or "" if it has none.
func prefixOf(pattern string) string {
	prefix := adminPrefix.FindString(pattern)
	if prefix == "" {
		return ""
	}
	return below(prefix)
}

func below(pattern string) string { return strings.TrimSuffix(pattern, "/") + "/*" }

// segments returns those of the operation's path in the document. The first is the empty one before the slash.
func (o operation) segments() []string {
	return strings.Split(query.ReplaceAllString(o.Path, ""), "/")
}

// ids returns the places of the parameters that name one of many, as in /users/{id}. Any other parameter could match
// the admin router of a root path, a version or a mounted application.
func (o operation) ids() (places []int) {
	segments := o.segments()
	for i := 1; i < len(segments); i++ {
		before := weburl.DecodePath(segments[i-1])
		followsName := literalSegment.MatchString(before) && !apiOrVersion.MatchString(before)
		if followsName && wholeParameter.MatchString(segments[i]) {
			places = append(places, i)
		}
	}
	return places
}

// expression returns the regular expression for the operation's paths, or "" if they have text that is unsafe to write.
func (o operation) expression() string {
	segments := o.segments()
	if len(segments) != 1+strings.Count(o.pattern, "/") {
		return "" // it is not in its normal form
	}
	for i, segment := range segments {
		texts := anyParameter.Split(segment, -1)
		for j, text := range texts {
			text = weburl.DecodePath(text)
			if !literalSegment.MatchString("a" + text) { // a colon may follow a parameter
				return ""
			}
			texts[j] = quoteLiteral(text)
		}
		segments[i] = strings.Join(texts, "[^/]+")
	}
	return strings.Join(segments, "/")
}

// quoteLiteral returns the regular expression for a text of [literalSegment]s. It needs no escape in CEL.
func quoteLiteral(text string) string { return strings.ReplaceAll(text, ".", "[.]") }

// isOwnArea reports whether the operation is one for a tenant's own admins, such as /orgs/{id}/admin/members.
func (o operation) isOwnArea() bool {
	admin := slices.IndexFunc(strings.Split(o.pattern, "/"), isAdminSegment)
	ids := o.ids()
	return o.Secured && len(ids) > 0 && ids[0] < admin && o.expression() != ""
}

// staffPrefixes returns the patterns of the routes for the staff. The file always has one, as a model for others.
func staffPrefixes(operations []operation) (prefixes []string) {
	areas := map[string]bool{}
	for _, o := range operations {
		if o.isOwnArea() {
			areas[conf.PathShape(prefixOf(o.pattern))] = true
		}
	}
	for _, o := range operations {
		switch prefix := prefixOf(o.pattern); {
		case prefix == "" || o.isOwnArea():
		case areas[conf.PathShape(prefix)]:
			prefixes = append(prefixes, below(o.pattern))
		default:
			prefixes = append(prefixes, prefix)
		}
	}
	return append(prefixes, "/admin/*")
}

// exception is an operation that customers reach although the request's path has the segment admin.
type exception struct {
	operation
	closed []int // the places of the parameters that still must not be admin
}

// exceptions returns the tenants' own areas, and then the operations with a parameter that may be admin.
func (r *routes) exceptions() []exception {
	var areas, others []exception
	for _, o := range r.operations {
		if o.expression() == "" || r.isAdmin(o.pattern) {
			continue
		}
		open, closed := r.parameters(o)
		if o.isOwnArea() {
			areas = append(areas, exception{o, closed})
		} else if len(open) > 0 {
			others = append(others, exception{o, closed})
		}
	}
	return append(areas, others...)
}

// parameters returns the places of the operation's parameters that may be admin, and those of the others.
func (r *routes) parameters(o operation) (open, closed []int) {
	ids := o.ids()
	for i, segment := range o.segments() {
		if slices.Contains(ids, i) && !r.hasStaffAt(i, o.pattern) {
			open = append(open, i)
		} else if anyParameter.MatchString(segment) {
			closed = append(closed, i)
		}
	}
	return open, closed
}

// hasStaffAt reports whether a route for the staff has admin in one place of a pattern. That route takes /users/admin
// from /users/{id}, but not /users/ADMIN, for which some services run the same handler.
func (r *routes) hasStaffAt(place int, pattern string) bool {
	return slices.ContainsFunc(r.admin, func(prefix route) bool {
		segments := strings.Split(prefix.path, "/")
		return place < len(segments) && isAdminSegment(segments[place]) &&
			overlap(strings.ToLower(prefix.path), strings.ToLower(pattern))
	})
}
