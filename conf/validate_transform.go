package conf

import (
	"errors"
	"net/http"
	"net/textproto"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sluice/internal/jsonedit"
	"sluice/internal/placeholder"
	"sluice/internal/regex"
)

// GatewayFields are the request headers by which a service learns from sluice alone who calls, from where, and for
// what. A client's own are never passed on.
var GatewayFields = append([]string{
	"X-Request-Id",
	"X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Forwarded-Port", "X-Forwarded-Prefix",
	"Forwarded", "X-Real-Ip", "Traceparent", "X-Sluice-Explain",
	"X-Original-Url", "X-Rewrite-Url", // with these, some frameworks replace the path
}, identityFields...)

// identityFields are those that name the caller, besides the tenant header.
var identityFields = []string{"X-Tenant-Tier", "X-Auth-Subject", "X-Auth-Permissions"}

// ownResponseFields are the response headers that sluice writes to every response, or the beginnings of their names.
var ownResponseFields = []string{"X-Request-Id", "X-Ratelimit-", "Ratelimit", "X-Sluice-Explain"}

// changes checks how a route changes its requests and responses.
func (v *validator) changes(path string, rt *Route) {
	if c, at := rt.Request, path+".request"; c != nil && !v.broken(at) {
		v.newPath(at+".path", c.Path, rt)
		v.newMethod(at+".method", c.Method)
		v.newHost(at+".host", c.Host, rt)
		v.requestHeaders(at+".headers", c.Headers, rt)
		if c.Query != nil { // a name may be any text
			v.values(at+".query", c.Query, rt)
		}
		v.body(at+".body", c.Body, rt)
	}
	if c, at := rt.Response, path+".response"; c != nil && !v.broken(at) {
		v.newStatus(at+".status", c.Status)
		v.rewrite(at+".location", c.Location, rt)
		v.rewrite(at+".cookies.path", c.Cookies.Path, rt)
		v.rewrite(at+".cookies.domain", c.Cookies.Domain, rt)
		v.responseHeaders(at+".headers", c.Headers, rt)
		v.body(at+".body", c.Body, rt)
	}
}

// newMethod checks the method for a service.
func (v *validator) newMethod(path, method string) {
	switch method {
	case "":
	case http.MethodHead, http.MethodConnect, http.MethodTrace:
		v.errorf(path, "write another method", "a response to %s has no content for the client", method)
	default:
		v.method(path, method)
	}
}

func (v *validator) newHost(path, host string, rt *Route) {
	if sample, ok := v.sample(path, host, rt, nil); ok && !validHost(sample) {
		if _, _, err := hostPort(sample); err != nil {
			v.invalid(path, host, "is not a host", "write a host name, with a port if need be, such as api.internal")
		}
	}
}

const smallerPattern = "write + or * in place of large counts in braces"

// rewrite checks a replacement, and returns its text with samples in place of the placeholders.
func (v *validator) rewrite(path string, r *Rewrite, rt *Route) (sample string, ok bool) {
	if r == nil || v.broken(path) {
		return "", false
	}
	var groups *regexp.Regexp
	if r.Match != "" && !v.broken(path+".match") {
		var err error
		groups, err = v.patterns.Compile(r.Match)
		if errors.Is(err, regex.ErrTooLarge) {
			v.errorf(path+".match", smallerPattern, "%v", err)
			return "", false
		}
		if err != nil {
			v.invalid(path+".match", r.Match, "is not a regular expression",
				"write it as RE2 does: https://github.com/google/re2/wiki/Syntax")
			return "", false
		}
		if old := groupReference.FindString(r.To); old != "" {
			v.errorf(path+".to", "write {match."+strings.Trim(old, `$\`)+"}", "%s is not a group here", old)
			return "", false
		}
	}
	if r.To == "" {
		return "", false
	}
	return v.sample(path+".to", r.To, rt, groups)
}

// groupReference is how other programs name a group.
var groupReference = regexp.MustCompile(`[$\\][0-9]`)

func (v *validator) newPath(path string, r *Rewrite, rt *Route) {
	sample, ok := v.rewrite(path, r, rt)
	if r == nil {
		return
	}
	at := path + ".to"
	if rt.Strip != "" {
		v.errorf(path, "remove strip", "the new path replaces the whole path, so strip has no effect")
	}
	if !ok {
		return
	}
	rest := strings.Index(r.To, "{path.*")
	switch {
	case strings.ContainsAny(sample, "?#"):
		v.invalid(at, r.To, "holds a query or a fragment", "write query: {set: …} for parameters")
	case rest >= 0 &&
		(!strings.HasSuffix(r.To[:rest], "/") || strings.IndexByte(r.To[rest:], '}') != len(r.To[rest:])-1):
		v.errorf(at, "write it as /new/{path.*}", "{path.*} is not the last segment")
	default:
		v.syntax(at, r.To, pathPattern(sample))
	}
}

// values checks the texts in changes to headers or parameters.
func (v *validator) values(path string, c *FieldChanges, rt *Route) {
	for at, name := range members(path+".set", c.Set) {
		v.template(at, c.Set[name], rt, nil)
	}
	for at, name := range members(path+".add", c.Add) {
		if p := firstOf(v.template(at, c.Add[name], rt, nil), placeholder.Caller); p != nil {
			v.errorf(at, "write it under set", "a client could send its own %s, and %s would not be added", name, p)
		}
	}
	for at, name := range members(path+".append", c.Append) {
		if p := firstOf(v.template(at, c.Append[name], rt, nil), placeholder.Caller); p != nil {
			v.warnf(at, "write it under set, unless the service expects a list",
				"a client can send other values of %s beside %s", name, p)
		}
	}
}

func (v *validator) requestHeaders(path string, c *FieldChanges, rt *Route) {
	if c == nil || v.broken(path) {
		return
	}
	v.headerChanges(path, c, rt, requestFraming)
	tenant := textproto.CanonicalMIMEHeaderKey(v.doc.Auth.TenantHeader.Name)
	written := func(at, name string) (canonical string) {
		canonical = textproto.CanonicalMIMEHeaderKey(name)
		if canonical == tenant || slices.Contains(identityFields, canonical) {
			v.keyErrorf(at, "use another name",
				"the header tells services who calls, and is set from the credential alone")
		}
		return canonical
	}
	for at, name := range members(path+".rename", c.Rename) {
		if to := written(at, c.Rename[name]); slices.Contains(GatewayFields, to) {
			v.errorf(at, "use another name", "%s is a header that sluice sets itself", to)
		}
	}
	for key, texts := range map[string]map[string]string{".set": c.Set, ".add": c.Add, ".append": c.Append} {
		for at, name := range members(path+key, texts) {
			canonical := written(at, name)
			parts, _ := placeholder.Parse(texts[name]) // an error is reported
			switch p := firstOf(parts, placeholder.Free); {
			case p == nil:
			case slices.Contains(GatewayFields, canonical):
				v.errorf(at, "use another name, or what sluice knows, such as {client_ip}",
					"services trust %s to come from sluice, but the client decides about %s", name, p)
			case canonical == "Authorization" && rt.Auth != "none":
				v.warnf(at, "write auth: none, or token_from if sluice should check it",
					"the service gets a credential that sluice has not checked")
			}
		}
	}
}

func (v *validator) responseHeaders(path string, c *FieldChanges, rt *Route) {
	if c == nil || v.broken(path) {
		return
	}
	v.headerChanges(path, c, rt, responseFraming)
	own := func(at, name string) {
		canonical := textproto.CanonicalMIMEHeaderKey(name)
		if slices.ContainsFunc(ownResponseFields, func(own string) bool { return strings.HasPrefix(canonical, own) }) {
			v.keyErrorf(at, "remove it", "sluice writes %s to every response itself", canonical)
		}
	}
	for i, name := range c.Remove {
		own(indexPath(path+".remove", i), name)
	}
	for at, name := range members(path+".rename", c.Rename) {
		own(at, name)
		own(at, c.Rename[name])
	}
	for key, texts := range map[string]map[string]string{".set": c.Set, ".add": c.Add, ".append": c.Append} {
		for at, name := range members(path+key, texts) {
			own(at, name)
			if strings.HasPrefix(textproto.CanonicalMIMEHeaderKey(name), "Access-Control-") {
				v.keyErrorf(at, "write cors, at the top or in the route",
					"the header would be told to every origin, whatever cors says")
			}
		}
	}
}

// headerChanges checks what holds for changes to the headers of requests and of responses. The rules for names are
// those of set_headers.
func (v *validator) headerChanges(path string, c *FieldChanges, rt *Route, framing []string) {
	changeable := func(at, name string) {
		v.headerName(at, name)
		if slices.Contains(framing, textproto.CanonicalMIMEHeaderKey(name)) {
			v.errorf(at, "remove it",
				"the header %s says where a message ends or goes, or belongs to one connection", name)
		}
	}
	for i, name := range c.Remove {
		changeable(indexPath(path+".remove", i), name)
	}
	for at, name := range members(path+".rename", c.Rename) {
		changeable(at, name)
		changeable(at, c.Rename[name])
	}
	v.setHeaders(path+".set", c.Set, framing)
	v.setHeaders(path+".add", c.Add, framing)
	v.setHeaders(path+".append", c.Append, framing)
	v.values(path, c, rt)
}

// body checks changes to a JSON body.
func (v *validator) body(path string, c *BodyChanges, rt *Route) {
	if c == nil || v.broken(path) {
		return
	}
	for at, name := range members(path+".set", c.Set) {
		if text, ok := c.Set[name].Text(); ok {
			v.template(at, text, rt, nil)
		}
	}
	changes := c.Changes()
	if _, i, err := jsonedit.New(changes); err != nil {
		at := indexPath(path+".remove", i) // these come first
		switch changes[i].Kind {
		case jsonedit.Rename:
			at = keyPath(path+".rename", changes[i].Path)
		case jsonedit.Set:
			at = keyPath(path+".set", changes[i].Path)
		}
		v.keyErrorf(at, `write member, member.member or *.member; a\.b is a name with a dot`, "%v", err)
	}
	if len(changes) == 0 {
		v.errorf(path, "add remove, rename or set", "nothing is changed")
	}
}

// Changes returns what is changed, first remove, then rename and set, each by name. The value of a change is its place
// in the sorted names of Set.
func (c *BodyChanges) Changes() (changes []jsonedit.Change) {
	for _, name := range c.Remove {
		changes = append(changes, jsonedit.Change{Path: name, Kind: jsonedit.Remove})
	}
	for _, name := range sortedKeys(c.Rename) {
		changes = append(changes, jsonedit.Change{Path: name, Kind: jsonedit.Rename, Name: c.Rename[name]})
	}
	for i, name := range sortedKeys(c.Set) {
		changes = append(changes, jsonedit.Change{Path: name, Kind: jsonedit.Set, Value: i})
	}
	return changes
}

var statusPattern = regexp.MustCompile(`^[2-5]([0-9][0-9]|xx)$`)

// newStatus checks that no new status changes whether a response has content: then its end would be elsewhere.
func (v *validator) newStatus(path string, table map[string]int) {
	for at, from := range members(path, table) {
		switch to := table[from]; {
		case !statusPattern.MatchString(from):
			v.keyErrorf(at, "write a number from 200 to 599, or 2xx to 5xx", "%s is not a status", strconv.Quote(from))
		case from == "206" || from == "304":
			v.keyErrorf(at, "remove it", "a client that gets %s has a part of the response already", from)
		case to < 200 || to > 599:
			v.errorf(at, "write a number from 200 to 599", "%d is not the status of a response", to)
		case to == http.StatusNoContent || to == http.StatusResetContent || to == http.StatusPartialContent ||
			to == http.StatusNotModified:
			v.errorf(at, "write another status", "a response with status %d has no content, or only a part of it", to)
		}
	}
}
