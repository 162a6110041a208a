package nginx

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
	"sluice/internal/regex"
)

// maxCases limits the entries of a map that become routes, and maxDivisions the conditions of a server that do.
const (
	maxCases     = 200
	maxDivisions = 2000
)

// condition is what an if, or an entry of a map, asks of a text.
type condition struct {
	subject, operator, value string // without an operator: the subject is neither empty nor 0
	not                      bool
}

func parseCondition(args []string) (c condition) {
	switch len(args) {
	case 1:
		c.subject = args[0]
	case 2: // about a file
		c.operator, c.subject = args[0], args[1]
	case 3:
		c = condition{subject: args[0], operator: args[1], value: args[2]}
	default:
		c.operator = "?"
	}
	c.operator, c.not = strings.CutPrefix(c.operator, "!")
	if c.operator == "~*" {
		c.operator = "~"
		c.value = "(?i)" + c.value
	}
	return c
}

// testsEmptiness reports whether the condition only tells an empty subject from others.
func (c condition) testsEmptiness() bool {
	return c.operator == "" || (c.operator == "=" && c.value == "")
}

// holds evaluates the condition, without its not, for a text. ok is false when it cannot be read.
func (c condition) holds(r request, text string) (v division, ok bool) {
	switch c.operator {
	case "":
		return either(r, text != "" && text != "0"), true
	case "=":
		return either(r, text == c.value), true
	case "~":
		if expression, err := regex.Compile(c.value); err == nil {
			return either(r.capture(expression, text)), true
		}
	}
	return v, false
}

// methods are those that a condition is tried with.
var methods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "CONNECT", "PROPFIND",
	"PROPPATCH", "MKCOL", "COPY", "MOVE", "LOCK", "UNLOCK", "REPORT", "PURGE", "TRACK"}

// test divides requests by a condition, without its not. ok is false when sluice has no condition like it.
func (m *migration) test(r request, c condition) (v division, ok bool) {
	if r.isTainted(c.subject + " " + c.value) {
		return v, false
	}
	if strings.HasPrefix(c.operator, "-") { // about a file
		return v, !m.dependsOnCaller(&r, c.subject, 0)
	}
	text := m.resolve(&r, c.subject)
	if c.operator == "=" {
		c.value = m.facts(&r, m.resolve(&r, c.value))
		if !constant(c.value) {
			return v, false
		}
	}
	severalHosts := r.host == "" || r.host[0] == '*'
	if isHost(text) && c.operator == "~" && severalHosts {
		if _, exact, _ := draft.Hosts(c.value); !exact { // then the hosts that it matches have no routes of their own
			m.dependsOnHost = true
			return v, false
		}
	}
	if text == "$server_port" && c.differsByPort(r) {
		r.server.tellsPortsApart = true
	}
	text = m.facts(&r, text)
	neverEmpty := strings.Contains(text, "/") // whatever its variables are
	if constant(text) || (c.testsEmptiness() && neverEmpty) {
		return c.holds(r, text)
	}
	m.divisions++
	if m.divisions > maxDivisions {
		return v, false
	}
	header, isHeader := strings.CutPrefix(text, "$http_")
	switch {
	case text == "$request_method":
		return c.byMethod(r)
	case isHeader && variable.FindString(text) == text:
		return c.byHeader(r, headerName(header))
	case text == r.path, text == "$request_uri" && r.path == r.original():
		return c.byPath(r)
	}
	return v, false
}

// differsByPort reports whether the condition holds for only some of the server's most public ports with the request's
// scheme. Routes cannot tell these apart.
func (c condition) differsByPort(r request) bool {
	secure := r.scheme == "https"
	sockets := slices.DeleteFunc(slices.Clone(r.server.sockets), func(s socket) bool { return s.tls != secure })
	holds := func(s socket) bool {
		v, _ := c.holds(r, s.port)
		return v.all
	}
	return slices.ContainsFunc(sockets, func(s socket) bool {
		return draft.ReachOf(s.host) == draft.ReachOf(sockets[0].host) && holds(s) != holds(sockets[0])
	})
}

func isHost(text string) bool {
	return text == "$host" || text == "$http_host" || text == "$ssl_server_name"
}

// facts replaces the variables that say at which server, and how, a request has arrived.
func (m *migration) facts(r *request, text string) string {
	secure := r.scheme == "https"
	return variable.ReplaceAllStringFunc(text, func(v string) string {
		switch name := nameOf(v); {
		case isHost("$" + name):
			m.dependsOnHost = true
			return strings.Replace(cmp.Or(r.host, "unknown.invalid"), "*", "unknown", 1)
		case name == "server_name" && len(r.server.names) > 0:
			return r.server.names[0]
		case name == "server_port" && r.server.port(secure) != "":
			return r.server.port(secure)
		case name == "scheme":
			return r.scheme
		case (name == "https" || strings.HasPrefix(name, "ssl_")) && !secure:
			return ""
		case name == "https":
			return "on"
		case name == "ssl_protocol":
			return "TLSv1.3"
		}
		return v
	})
}

// byPath divides requests by their path. Routes cannot match a query.
func (c condition) byPath(r request) (v division, ok bool) {
	switch {
	case c.operator == "=" && !strings.Contains(c.value, "?"):
		return r.matching("^" + regexp.QuoteMeta(c.value) + "$")
	case c.operator == "~" && !strings.Contains(c.value, `\?`):
		return r.matching(c.value)
	}
	return v, false
}

func (c condition) byMethod(r request) (v division, ok bool) {
	possible := r.route.Methods
	if len(possible) == 0 {
		possible = methods
	}
	if c.operator == "=" && len(r.route.Methods) == 0 {
		possible = []string{c.value}
	}
	var meeting []string
	for _, method := range possible {
		one, ok := c.holds(r, method)
		if !ok {
			return v, false
		}
		if one.all {
			meeting = append(meeting, method)
		}
	}
	if len(meeting) == 0 {
		return v, true
	}
	v.all = len(meeting) == len(r.route.Methods)
	r.route.Methods = meeting
	v.meet = []request{r}
	return v, true
}

func (c condition) byHeader(r request, name string) (v division, ok bool) {
	known := r.route.Headers[name]
	if known != "" && (known != "*" || c.operator == "") {
		return c.holds(r, known)
	}
	values := []string{cmp.Or(c.value, "*")}
	if c.operator == "~" {
		values, ok = draft.Words(c.value)
		if !ok || slices.Contains(values, "") {
			return v, false
		}
	} else if c.operator != "" && c.value == "" {
		return v, false // routes cannot ask for the absence of a header
	}
	for _, value := range values {
		part := r
		part.route.Headers = draft.With(r.route.Headers, name, value)
		v.meet = append(v.meet, part)
	}
	return v, true
}

// cases divides requests by the entries of the map that sets a variable. The last case has all others. ok is false when
// there is no such map, or sluice has no conditions like its entries.
func (m *migration) cases(r request, name string) (all []request, ok bool) {
	d := m.variables[name]
	if _, set := r.variables[name]; set {
		return nil, false
	}
	if d == nil || d.Directive != "map" || len(d.Args) != 2 || keyHeader(d) != "" {
		return nil, false
	}
	set := func(r request, value string) request {
		r.variables = draft.With(r.variables, name, "") // for a map that refers to itself
		r.variables[name] = m.resolve(&r, value)
		return r
	}
	conditions, values, otherwise := entriesOf(d)
	for i, c := range conditions {
		v, ok := m.test(r, c)
		if !ok || len(all) > maxCases || v.fit.Anywhere {
			return nil, false
		}
		for _, part := range v.meet {
			all = append(all, set(part, values[i]))
		}
		if v.all {
			return all, true
		}
	}
	return append(all, set(r, otherwise)), true
}

// entriesOf returns the conditions of a map in the order in which nginx tries them, with their values.
func entriesOf(d *crossplane.Directive) (conditions []condition, values []string, otherwise string) {
	hostnames := slices.ContainsFunc(d.Block, func(e *crossplane.Directive) bool { return e.Directive == "hostnames" })
	rank := func(e *crossplane.Directive) int {
		return strings.IndexByte("*.~", (e.Directive + " ")[0]) // -1 for plain texts
	}
	ordered := slices.Clone(d.Block)
	slices.SortStableFunc(ordered, func(a, b *crossplane.Directive) int { return rank(a) - rank(b) })
	for _, e := range ordered {
		c := condition{subject: d.Args[0], operator: "=", value: strings.TrimPrefix(e.Directive, `\`)}
		switch key := e.Directive; {
		case len(e.Args) != 1:
			continue
		case key == "default":
			otherwise = e.Args[0]
			continue
		case key == "include": // of a file that is not here
			c.operator = "?"
		case strings.HasPrefix(key, "~*"):
			c.operator, c.value = "~", "(?i)"+key[2:]
		case strings.HasPrefix(key, "~"):
			c.operator, c.value = "~", key[1:]
		case hostnames && strings.HasPrefix(key, "."):
			c.operator, c.value = "~", `^(?:.*\.)?`+regexp.QuoteMeta(key[1:])+"$"
		case hostnames && strings.Contains(key, "*"):
			c.operator, c.value = "~", "^"+strings.ReplaceAll(regexp.QuoteMeta(key), `\*`, ".*")+"$"
		case isHost(c.subject):
			c.value = strings.ToLower(c.value)
		}
		conditions = append(conditions, c)
		values = append(values, e.Args[0])
	}
	return conditions, values, otherwise
}

// eachCase returns the routes that then makes of requests, after it has divided them by the maps in a text.
func (m *migration) eachCase(r request, text string, then func(request) []*draft.Route) []*draft.Route {
	for _, v := range variable.FindAllString(m.resolve(&r, text), -1) {
		cases, ok := m.cases(r, nameOf(v))
		if !ok || len(cases) < 2 {
			continue
		}
		m.useAll(m.variables[nameOf(v)])
		next := func(r request) []*draft.Route { return m.eachCase(r, text, then) }
		last := len(cases) - 1
		return divide(division{meet: cases[:last]}, next, func() []*draft.Route { return next(cases[last]) })
	}
	return then(r)
}

// isTainted reports whether a text has a variable that an unknown condition may have set.
func (r *request) isTainted(text string) bool {
	return slices.ContainsFunc(variable.FindAllString(text, -1), func(v string) bool {
		_, found := r.tainted[nameOf(v)]
		return found
	})
}

// isTaintedByCaller is isTainted for unknown conditions that depend on the caller.
func (r *request) isTaintedByCaller(text string) bool {
	return slices.ContainsFunc(variable.FindAllString(text, -1), func(v string) bool { return r.tainted[nameOf(v)] })
}

// aboutCaller matches the names of variables that may tell callers apart.
var aboutCaller = regexp.MustCompile(`(?i)auth|token|key|secret|sess|jwt|sid$|user$|login|logged|passw|sign|` +
	`remote_addr|forwarded_for|_ip$|ssl_client|secure_link|geoip|referer`)

// dependsOnCaller reports whether a text may depend on a credential or on the address of the caller.
func (m *migration) dependsOnCaller(r *request, text string, depth int) bool {
	if r.isTaintedByCaller(text) {
		return true
	}
	for _, v := range variable.FindAllString(text+" "+m.resolve(r, text), -1) {
		name := nameOf(v)
		d := m.variables[name]
		switch {
		case aboutCaller.MatchString(name):
			return true
		case d == nil:
		case d.Directive == "geo":
			return true
		case d.Directive == "map" && depth < 8 && m.dependsOnCaller(r, d.Args[0], depth+1):
			return true
		}
	}
	return false
}

// byCaller returns r without the callers that meet a condition about their address or their certificate. ok is false
// when the condition is another one.
func (m *migration) byCaller(r request, c condition) (_ request, ok bool) {
	if r.isTainted(c.subject) {
		return r, false
	}
	subject := m.resolve(&r, c.subject)
	unverified := subject == "$ssl_client_verify" && c.not && c.operator == "=" && c.value == "SUCCESS"
	if unverified && r.scheme == "https" {
		r.credential = true
		return r, true
	}
	values, ok := m.valuesByNetwork(subject, c)
	if !ok {
		return r, false
	}
	var rules []draft.AccessRule
	for network, value := range values {
		v, ok := c.holds(r, value)
		if !ok || !constant(value) {
			return r, false
		}
		rejected := v.all != c.not
		rules = append(rules, draft.AccessRule{Allow: !rejected, Network: network})
	}
	slices.SortFunc(rules, func(a, b draft.AccessRule) int { return b.Network.Bits() - a.Network.Bits() })
	draft.Restrict(&r.route, rules)
	return r, true
}

// valuesByNetwork returns the value that the resolved subject of a condition has for the clients in each network. ok is
// false when it depends on anything but their address.
func (m *migration) valuesByNetwork(subject string, c condition) (values map[netip.Prefix]string, ok bool) {
	values = map[netip.Prefix]string{}
	setDefault := func(value string) {
		for _, network := range draft.Everybody {
			values[network] = value
		}
	}
	setDefault("")
	if subject == "$remote_addr" && c.operator == "=" {
		p, err := conf.ParsePrefix(c.value)
		if err != nil {
			return nil, false
		}
		values[p.Prefix] = c.value
		return values, true
	}
	d := m.variables[nameOf(subject)]
	if d == nil || !mapsAddress(d) {
		return nil, false
	}
	for _, entry := range d.Block {
		if len(entry.Args) != 1 {
			return nil, false
		}
		if entry.Directive == "default" {
			setDefault(entry.Args[0])
			continue
		}
		p, err := conf.ParsePrefix(entry.Directive)
		if err != nil {
			return nil, false
		}
		values[p.Prefix] = entry.Args[0]
	}
	m.useAll(d)
	return values, true
}

// mapsAddress reports whether a directive that sets a variable looks up the address of the client.
func mapsAddress(d *crossplane.Directive) bool {
	if d.Directive == "geo" && len(d.Args) == 1 {
		return true
	}
	return d.Directive != "split_clients" && d.Args[0] == "$remote_addr"
}

// byKey returns r for the callers with an API key, where a condition is met by those whose key a map does not have. ok
// is false when the condition is another one, or about a second list of keys.
func (m *migration) byKey(r request, c condition) (_ request, ok bool) {
	d := m.variables[nameOf(m.resolve(&r, c.subject))]
	if r.isTainted(c.subject) || d == nil || d.Directive != "map" || keyHeader(d) == "" {
		return r, false
	}
	if m.keys != nil && m.keys != d {
		return r, false
	}
	refused := func(value string) bool {
		v, ok := c.holds(r, value)
		return !ok || !constant(value) || v.all != c.not
	}
	keys, values, otherwise := entriesOf(d)
	hasExpressions := slices.ContainsFunc(keys, func(key condition) bool { return key.operator == "~" })
	if hasExpressions || !refused(otherwise) || slices.ContainsFunc(values, refused) {
		return r, false
	}
	m.useAll(d)
	m.keys = d
	m.draft.Settings.Auth.APIKeys = new(conf.APIKeys)
	if header := keyHeader(d); header != "Authorization" {
		m.draft.Settings.Auth.APIKeys.Header = header
	}
	const why = "everybody gets 401 until these keys are in a CSV file with the columns tenant and key, and you run: " +
		"sluice key import FILE"
	r.remarks = append(slices.Clip(r.remarks), draft.Remark{Source: source(d), Why: why, Protects: true})
	r.credential = true
	return r, true
}

// keyHeader returns the header whose values a map knows as credentials, or "". These must not be conditions of routes,
// which every operator can read.
func keyHeader(d *crossplane.Directive) string {
	if name, ok := strings.CutPrefix(d.Args[0], "$http_"); ok && draft.Secret(name) {
		return headerName(name)
	}
	return ""
}
