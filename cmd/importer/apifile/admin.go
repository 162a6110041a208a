package apifile

import (
	"regexp"
	"slices"
	"strings"
)

// adminPrefix matches a pattern up to its first segment admin.
var adminPrefix = regexp.MustCompile(`(?i)^(.*?/admin)(/|$)`)

// adminPrefixes returns the patterns of the admin areas. A closed one has an operation that names no credential, so the
// service may not check who calls it. The usual places are closed even if the document has nothing there, because it
// lacks mounted applications, hidden routers and next week's paths. In a secured one, every operation has security.
func adminPrefixes(operations []operation, guess reading) (closed, secured []string) {
	for _, o := range operations {
		switch found := adminPrefix.FindStringSubmatch(o.pattern); {
		case found == nil:
		case o.Secured:
			secured = append(secured, found[1]+"/*")
		default:
			closed = append(closed, found[1]+"/*")
		}
	}
	for _, base := range usualBases(operations) {
		usual := adminPrefix.FindStringSubmatch(base + "/admin")[1] + "/*"
		if !slices.Contains(secured, usual) {
			closed = append(closed, usual)
		}
	}
	closed, secured = guess.withOther(closed), guess.withOther(secured)
	isClosed := func(prefix string) bool {
		return slices.ContainsFunc(closed, func(wide string) bool { return covers(wide, prefix) })
	}
	return closed, slices.DeleteFunc(secured, isClosed)
}

// reading is the guess about a document whose operations begin with the path in its servers. The zero value stands for
// any other document.
type reading struct {
	prefix   string // the path in servers
	repeated bool   // the service has it only once
}

// withOther adds the paths that admin prefixes have if the guess is wrong, so that a wrong guess does not open them.
func (r reading) withOther(prefixes []string) []string {
	all := slices.Clone(prefixes)
	for _, p := range prefixes {
		switch {
		case r.repeated:
			all = append(all, r.prefix+p)
		case r.prefix != "" && strings.HasPrefix(p, r.prefix+"/"):
			all = append(all, strings.TrimPrefix(p, r.prefix))
		}
	}
	return all
}

// apiPrefix matches a path up to its last segment that is api or a version.
var apiPrefix = regexp.MustCompile(`^(.*/(?:api|v\d+))(/|$)`)

// maxAPIPrefixes limits the routes that a document can cause for paths that it lacks.
const maxAPIPrefixes = 20

// usualBases returns the paths below which a service is likely to have /admin.
func usualBases(operations []operation) []string {
	var bases []string
	for _, o := range operations {
		found := apiPrefix.FindStringSubmatch(o.pattern)
		if found != nil && len(bases) < maxAPIPrefixes && !slices.Contains(bases, found[1]) {
			bases = append(bases, found[1])
		}
	}
	return slices.Concat([]string{""}, bases, []string{sharedPrefix(operations)})
}

// sharedPrefix returns the path below which all operations are, such as /api/v1, or "". Health checks and / do not
// count.
func sharedPrefix(operations []operation) string {
	var paths []string
	for _, o := range operations {
		if o.pattern != "/" && !healthPath.MatchString(o.pattern) {
			literal, _, _ := strings.Cut(o.pattern, "/{")
			paths = append(paths, strings.TrimSuffix(literal, "/"))
		}
	}
	if len(paths) == 0 {
		return ""
	}
	parent := func(path string) string { return path[:max(0, strings.LastIndex(path, "/"))] }
	prefix := paths[0]
	for slices.ContainsFunc(paths, func(path string) bool { return !strings.HasPrefix(path+"/", prefix+"/") }) {
		prefix = parent(prefix)
	}
	if found := apiPrefix.FindStringSubmatch(prefix); found != nil {
		return found[1]
	}
	if slices.Max(paths) == prefix {
		return parent(prefix) // it names the only resource, as /items does in /items/{id}
	}
	return prefix
}
