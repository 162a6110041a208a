package apifile

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"sluice/internal/testkit"
)

// This file has the manual's rule for paths with the segment admin, and the requests that try it.

func isAdmin(segment string) bool { return strings.EqualFold(segment, "admin") }

// afterPath matches the end by which a document tells the operations of one path apart.
var afterPath = regexp.MustCompile(`[?#][^/]*$`)

func (o operation) segments() []string {
	return strings.Split(afterPath.ReplaceAllString(o.path, ""), "/")
}

func (o operation) isAdmin() bool { return slices.ContainsFunc(o.segments(), isAdmin) }

// hasID reports whether the operation has a parameter in this place that follows a literal other than api or a version.
func (o operation) hasID(place int) bool {
	segments := o.segments()
	if place < 2 || parameter.FindString(segments[place]) != segments[place] || segments[place] == "" {
		return false
	}
	before := segments[place-1]
	return !parameter.MatchString(before) && before != "api" && before != "v2"
}

// isOwnArea reports whether an operation is documented, has security, and has an id before its segment admin.
func (s scenario) isOwnArea(o operation) bool {
	for place := range max(0, slices.IndexFunc(o.segments(), isAdmin)) {
		if o.hasID(place) {
			return s.isSecured(o) && !o.hidden
		}
	}
	return false
}

func (s scenario) isForStaff(o operation) bool { return o.isAdmin() && !s.isOwnArea(o) }

// matches reports whether the operation has a path. With anyCase, the segment admin may be in another letter case.
func (o operation) matches(path []string, anyCase bool) bool {
	return slices.EqualFunc(o.segments(), path, func(want, got string) bool {
		return (anyCase && isAdmin(want) && isAdmin(got)) || pathPattern(want).MatchString(got)
	})
}

// mayPass reports whether a customer may send a request for a path below the root that has the segment admin.
func (s scenario) mayPass(method string, path []string) bool {
	passes := false
	for _, o := range s.operations {
		switch {
		case o.hidden || o.method != method:
		case s.isForStaff(o) && o.matches(path, true):
			return false
		case o.matches(path, false):
			passes = passes || s.explainsAdmin(o, path)
		}
	}
	return passes
}

// explainsAdmin reports whether each segment admin of a path is an id of the operation, or names its own area.
func (s scenario) explainsAdmin(o operation, path []string) bool {
	for place, segment := range path {
		namesArea := s.isOwnArea(o) && isAdmin(o.segments()[place])
		if isAdmin(segment) && !namesArea && !o.hasID(place) {
			return false
		}
	}
	return true
}

// mayBeStaffs reports whether a documented operation for the staff has admin in the same place as a path.
func (s scenario) mayBeStaffs(path []string) bool {
	return slices.ContainsFunc(s.operations, func(o operation) bool {
		place := slices.IndexFunc(o.segments(), isAdmin)
		return !o.hidden && s.isForStaff(o) && place < len(path) && isAdmin(path[place])
	})
}

// adminPath returns a path near that of an operation. It may have a root that init could not see, and admin anywhere.
func (j *judge) adminPath(o operation) []string {
	pick := func(from ...string) string { return from[j.random.IntN(len(from))] }
	filled := parameter.ReplaceAllStringFunc(o.path, func(string) string { return pick("7", "7", "admin", "ADMIN") })
	path := strings.Split(filled, "/")
	place := 1 + j.random.IntN(len(path)-1)
	switch j.random.IntN(8) {
	case 0:
		path = slices.Insert(path, 1, pick("api", "prod", "v1"))
	case 1:
		path = slices.Insert(path, place, pick("admin", "Admin"))
	case 2:
		path = append(strings.Split(strings.TrimSuffix(filled, "/"), "/"), "admin")
	case 3:
		path[place] = pick("admin", "aDmin")
	}
	return path
}

// spellings are those that FastAPI reads as /admin.
var spellings = []string{"/admin", "/admin", "/%61dmin", "%2Fadmin", "%2f%61dmi%6E"}

// adminPaths checks which paths with the segment admin reach the service, whether or not it has a handler for them.
// isCustomer says that the options have a customer's token.
func (j *judge) adminPaths(client *testkit.Client, isCustomer bool, options ...testkit.Option) {
	root := (&url.URL{Path: j.root}).EscapedPath()
	for _, o := range j.operations {
		for range 8 {
			path := j.adminPath(o)
			if !slices.ContainsFunc(path, isAdmin) {
				continue
			}
			method := o.method
			if j.random.IntN(6) == 0 {
				method = http.MethodPut // no operation has it
			}
			plain := (&url.URL{Path: strings.Join(path, "/")}).EscapedPath()
			spelled := plain[:1] + strings.ReplaceAll(plain[1:], "/admin", spellings[j.random.IntN(len(spellings))])
			response := client.Do(method, root+spelled, options...)

			mayPass := j.mayPass(method, path)
			if method == http.MethodHead && !isCustomer { // an open route for GET also serves HEAD
				mayPass = mayPass || j.mayPass(http.MethodGet, path)
			}
			mustPass := mayPass && isCustomer && j.plain && spelled == plain && !j.mayBeStaffs(path)
			switch reached := response.Header["Tenant"] != nil; {
			case reached && !mayPass:
				j.t.Errorf("%s %s reaches the service (from a customer: %t)", method, root+spelled, isCustomer)
			case !reached && mustPass:
				j.t.Errorf("a customer's %s %s gets %d", method, root+spelled, response.Status)
			case reached && o.isAdmin():
				j.seen.ownAreas++
			case reached:
				j.seen.adminAsID++
			}
		}
	}
}
