package apifile

import (
	"fmt"
	"slices"
	"strings"
)

// notes returns what a user must know about the file: whom it trusts, and what is open and closed.
func notes(c *content, s *Service, r *routes) []string {
	i := c.Issuer
	all := []string{fmt.Sprintf("The gateway trusts tokens of %s for %s. The claim %s names the tenant.",
		i.URL, i.Audience, i.TenantClaim)}
	all = append(all, i.notes...)
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	if s.URL == "" {
		say("The service is expected at %s.", c.Upstream)
	}
	if r.root != "" {
		say("The service has the root path %s. Call it below that path.", r.root)
	}
	switch {
	case s.Document == nil:
		say("No OpenAPI document was read, so every body is limited to 1 MiB, and admin paths are only guessed. " +
			"If you have a document, run init again with its URL or file.")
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
		say("If you have webhooks or public paths, open them in %s.", Name)
	}
	if len(r.admin) > 0 {
		say("Nobody reaches %s until the variable ADMIN_ORG has the %s of your staff. They also need the permission "+
			"platform:admin.", r.paths(r.admin), i.TenantClaim)
	}
	prefixes := slices.DeleteFunc(slices.Clone(r.staffOnly), func(rt route) bool { return rt.method != "" })
	if len(prefixes) > 0 {
		say("EVERY TENANT REACHES %s, so the service must check who is staff. If it does not, uncomment the admin "+
			"routes in %s.", r.paths(prefixes), Name)
	}
	say("init cannot see mounts and hidden routers. If they have admin paths elsewhere, copy the admin route for each.")
	return all
}

// paths lists the paths of routes in a sentence.
func (r *routes) paths(routes []route) string {
	var paths []string
	for _, rt := range routes {
		paths = append(paths, r.root+rt.path)
	}
	last := len(paths) - 1
	if last == 0 {
		return paths[0]
	}
	return strings.Join(paths[:last], ", ") + " and " + paths[last]
}
