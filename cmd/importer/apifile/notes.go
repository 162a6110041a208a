package apifile

import (
	"fmt"
	"strings"
)

// notes returns what a user must know about the file: what is open and closed.
func notes(c *content, s *Service, r *routes) []string {
	var all []string
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	if s.URL == "" {
		say("The service is expected at %s.", c.Upstream)
	}
	if r.root != "" && c.Issuer != nil {
		say("The service has the root path %s. Call it below that path.", r.root)
	}
	switch {
	case s.Document == nil:
		say("No OpenAPI document was read, so every body is limited to 1 MiB, and no parameter may be admin. " +
			"If you have a document, run init again with its URL or file, and --force.")
	case c.Document == "":
		say("The gateway cannot fetch this document, so it validates no requests. If the service serves it without a " +
			"password, add openapi: {url: PATH, undocumented: pass} to the service.")
	}
	if len(r.health) > 0 {
		say("Every path needs a token, except for GET %s.", r.paths(r.health))
	} else {
		say("Every path needs a token, because init has found no health check to open.")
	}
	for _, failure := range c.failedChecks {
		say("%s, so the gateway does not use that path to check the service's instances.", failure)
	}
	if n := len(r.offered); n > 0 {
		say("The document names no credential for %d of the closed operations, such as %s %s. Uncomment the routes "+
			"of those that are for everybody, such as webhooks.", n, r.offered[0].method, r.root+r.offered[0].path)
	} else {
		say("If you have webhooks or public paths, open them with a route like the one in the comments.")
	}
	return append(all, adminNotes(c.rule, r)...)
}

// adminNotes says which paths with the segment admin are closed, and which are not.
func adminNotes(rule *customerRule, r *routes) (all []string) {
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	name := func(o operation) string { return o.Method + " " + r.root + o.pattern }
	say("Nobody reaches %s until the variable ADMIN_ORG has the tenant of your staff. They also need the permission "+
		"platform:admin.", r.paths(r.admin))
	say("Other paths with the segment admin, in any letter case, are closed to everybody. For a rejected request, " +
		"sluice explain names the route to add.")
	if len(rule.named) > 0 {
		say("A parameter may still be admin in %d of the documented operations, such as %s.",
			len(rule.named), name(rule.named[0]))
	}
	if len(rule.areas) > 0 {
		var areas []string
		for _, o := range rule.areas {
			areas = append(areas, name(o))
		}
		say("EVERY TENANT REACHES %s, so the service must check who is an admin of that tenant. To close such a path, "+
			"delete its line from x-customers.", enumerate(areas))
	}
	if len(rule.omitted) > 0 {
		say("The rule has no room for %d further operations, such as %s, so the segment admin is closed there, too.",
			len(rule.omitted), name(rule.omitted[0]))
	}
	return all
}

// paths lists the paths of routes in a sentence.
func (r *routes) paths(routes []route) string {
	var paths []string
	for _, rt := range routes {
		paths = append(paths, r.root+rt.path)
	}
	return enumerate(paths)
}

// enumerate joins one or more words as in "a, b and c".
func enumerate(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}
