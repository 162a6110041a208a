// Package kong makes a draft from a declarative configuration of Kong: versions 1.1 to 3.0 of the format, as decK and
// Kong without a database read it.
package kong

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	"sluice/conf/draft"
)

// migration has the state of one import.
type migration struct {
	draft     *draft.Draft
	root      draft.Value
	regexes   bool // a path is an expression when it looks like one, as before version 3.0
	upstreams map[string]draft.Value
	routes    []candidate
	source    draft.Source          // of the plugin that is carried over
	used      map[draft.Source]bool // plugins that a route has, and upstreams that a service has
}

// element is a route in the making.
type element = draft.Route

// candidate is a route with what decides when several match a request: the greatest list wins.
type candidate struct {
	*element
	priority []int64
}

// Read returns a draft for the services and routes in the file.
func Read(file string) (*draft.Draft, error) {
	root, err := draft.ReadFile(file, nil)
	if err != nil {
		return nil, err
	}
	variables := draft.NewVariables(file, reference)
	for _, part := range []string{"services", "routes", "upstreams", "targets", "plugins", "_plugin_configs"} {
		variables.ExpandAll(root.Get(part)) // credentials need no values
	}
	if !root.Get("_format_version").Exists() && !root.Get("services").Exists() && !root.Get("routes").Exists() {
		return nil, errors.New(file + " is not a declarative configuration of Kong: it has neither _format_version " +
			"nor services")
	}
	m := &migration{draft: &draft.Draft{Folder: filepath.Dir(file), Remarks: variables.Remarks(file)}, root: root,
		upstreams: map[string]draft.Value{}, used: map[draft.Source]bool{}}
	version, _ := strconv.ParseFloat(root.Get("_format_version").Text(), 64) // 0 without one
	m.regexes = version < 3
	for _, u := range root.Get("upstreams").List() {
		m.upstreams[u.Get("name").Text()] = u
	}
	m.draft.Listeners = []*draft.Element[conf.Listener]{{Value: conf.Listener{Address: ":8000"},
		Heading: "Kong's default port for clients"}}
	loose := root.Get("routes").List()
	for _, s := range root.Get("services").List() {
		routes := s.Get("routes").List()
		for _, r := range loose {
			if of := r.Get("service"); refers(of, s) {
				routes = append(routes, r)
			}
		}
		m.service(s, routes)
	}
	for _, r := range loose {
		if !slices.ContainsFunc(root.Get("services").List(), func(s draft.Value) bool {
			return refers(r.Get("service"), s)
		}) {
			m.route(r, draft.Value{}, "")
		}
	}
	slices.SortStableFunc(m.routes, func(a, b candidate) int { return slices.Compare(b.priority, a.priority) })
	ordered := make([]*element, len(m.routes))
	for i, r := range m.routes {
		ordered[i] = r.element
	}
	ordered = m.draft.Guard(ordered)
	for _, e := range ordered { // only now, because Guard asks which service a refusal protects
		if e.Value.Respond != nil || e.Value.Redirect != nil {
			draft.AnswerAlone(&e.Value)
		}
	}
	routes, remarks := draft.Arrange(ordered)
	m.draft.Routes, m.draft.Remarks = routes, append(m.draft.Remarks, remarks...)
	m.lostPlugins()
	for _, c := range append(root.Get("consumers").List(), root.Get("consumer_groups").List()...) {
		m.consumer(c)
	}
	for _, u := range root.Get("upstreams").List() {
		if !m.used[u.Source()] {
			m.draft.Remark(u.Get("name").Lost(reasons["upstreams"])...)
			u.Done()
		}
	}
	root.Get("acls").Done() // sluice key import reads them
	if auth := m.draft.Settings.Auth; auth.APIKeys != nil && len(auth.Issuers) > 0 || len(auth.Issuers) > 1 {
		m.draft.Remark(draft.Remark{Protects: true,
			Why: "routes of sluice admit API keys and the tokens of all issuers alike; tell them apart by require"})
	}
	m.draft.Remark(root.Unread(reasons)...)
	m.draft.Finish()
	return m.draft, nil
}

// consumer says what is lost with a consumer: its credentials, and plugins that hold for it alone.
func (m *migration) consumer(c draft.Value) {
	why, protects := "callers of this name are not known to sluice", false
	for _, member := range c.Members() {
		if name := member.Key(); strings.HasSuffix(name, "credentials") || strings.HasSuffix(name, "secrets") ||
			name == "plugins" {
			protects = protects || len(member.List()) > 0
			if len(member.List()) > 0 && why != keys {
				why = cmp.Or(map[string]string{"keyauth_credentials": keys}[name], newKeys)
			}
		}
	}
	name := c.Get("username", "custom_id", "name")
	if name.Exists() && protects {
		m.draft.Remark(draft.Remark{Source: name.Source(), Why: why, Protects: true})
	}
	c.Done()
}

// keys says what becomes of API keys, which sluice keeps in its database.
const keys = "its keys work after you have started sluice and run, with this file: sluice key import FILE"

// newKeys says what becomes of the credentials of callers.
const newKeys = "make a key for each caller: sluice key create --tenant NAME --name NAME; tenants have limits of " +
	"their own"

// reference matches a variable of decK, ${{ env "DECK_HOST" }}, and those that people have replaced before Kong reads
// the file: $HOST and ${HOST}.
var reference = regexp.MustCompile(`\$\{\{\s*env\s+["'](?<name>\w+)["']\s*\}\}|\$(?<name2>[A-Z][A-Z0-9_]+)\b|` +
	`\$\{(?<name3>[A-Z][A-Z0-9_]+)\}`)

// refers reports whether of, which is a name, an id or a mapping with one of them, means the object.
func refers(of, object draft.Value) bool {
	name, id := object.Get("name").Text(), object.Get("id").Text()
	for _, text := range []string{of.Text(), of.Get("name").Text(), of.Get("id").Text()} {
		if text != "" && (text == name || text == id) {
			return true
		}
	}
	return false
}

// reasons says why members are not carried over; "" when nothing is lost.
var reasons = map[string]string{
	"_format_version": "", "_info": "", "_transform": "", "_comment": "", "_konnect": "", "_workspace": "",
	"_plugin_configs": "", "_ignore": "",
	"id": "", "name": "", "tags": "", "created_at": "", "updated_at": "", "path_handling": "", "request_buffering": "",
	"response_buffering": "",
	"enabled":            "", "protocols": "", "algorithm": "", "instance_name": "", "ordering": "", "slots": "",
	"run_on":        "",
	"write_timeout": "", "ws_id": "",
	"keyauth_credentials": keys, "basicauth_credentials": newKeys, "hmacauth_credentials": newKeys,
	"jwt_secrets":        "name the issuer of the tokens in auth.issuers",
	"oauth2_credentials": "name the issuer of the tokens in auth.issuers",

	"certificates":               "write the certificate and its key into files, and name them in listeners[].tls",
	"snis":                       "a listener chooses the certificate by its names",
	"ca_certificates":            "write them into a file, and name it in services.NAME.tls.ca",
	"client_certificate":         "write the certificate and its key into files, and name them in services.NAME.tls",
	"vaults":                     "use variables: ${NAME}",
	"https_redirect_status_code": "",
	"upstreams":                  "no service uses it",
	"plugins":                    "sluice has no settings for single callers here; see sluice tenant",
	"sources":                    "see ip",
	"destinations":               "sluice forwards HTTP only",

	"expression": "write host, path, methods and headers of the route",
	"priority":   "write the routes so that the most specific one applies",
}

// service carries over a service with its routes.
func (m *migration) service(v draft.Value, routes []draft.Value) {
	name := v.Get("name").Text()
	if !v.Get("enabled").Bool(true) {
		m.draft.Remark(v.Get("name").Lost("the service is not enabled")...)
		v.Done()
		return
	}
	scheme, host, port, path := v.Get("protocol").Text(), v.Get("host").Text(), v.Get("port").Text(), v.Get("path").Text()
	if u, err := url.Parse(v.Get("url").Text()); err == nil && u.Host != "" {
		scheme, host, port, path = u.Scheme, u.Hostname(), u.Port(), u.Path
	}
	var s conf.Service
	switch scheme {
	case "grpc":
		scheme, s.Protocol = "http", "h2c"
	case "grpcs", "wss":
		scheme = "https"
	case "", "ws":
		scheme = "http"
	case "tcp", "tls", "udp", "tls_passthrough":
		m.draft.Remark(v.Get("protocol", "url").Lost("sluice forwards HTTP only")...)
		v.Done()
		return
	}
	remarks := m.targets(scheme, host, port, strings.TrimRight(path, "/"), &s)
	s.Timeout.Request = cmp.Or(v.Get("read_timeout").Duration(time.Millisecond), conf.Duration(time.Minute))
	s.Timeout.Connect = min(v.Get("connect_timeout").Duration(time.Millisecond), s.Timeout.Request)
	if tries := v.Get("retries"); tries.Exists() {
		s.Retry.Attempts = int(min(max(tries.Int(), 0)+1, 10))
	}
	if scheme == "https" && !v.Get("tls_verify").Bool(false) {
		s.TLS = &conf.UpstreamTLS{InsecureSkipVerify: true}
	}
	s.Host = m.host(host, s.Upstreams, v, &remarks)
	for _, r := range routes {
		chosen := s
		if r.Get("preserve_host").Bool(false) {
			chosen.Host = ""
		}
		m.route(r, v, m.draft.Service(cmp.Or(name, host), chosen, remarks...))
		remarks = nil // with the first one
	}
	if len(routes) == 0 {
		v.Get("plugins").Done()
		m.draft.Service(cmp.Or(name, host), s,
			append(remarks, draft.Remark{Source: v.Get("name").Source(), Why: "no route uses this service"})...)
	}
}

// host returns the Host that Kong sends to a service: the one in the settings of its upstream, or the address of the
// target that gets the request.
func (m *migration) host(name string, upstreams []conf.Upstream, service draft.Value, remarks *[]draft.Remark) string {
	if u, ok := m.upstreams[name]; ok && u.Get("host_header").Text() != "" {
		return u.Get("host_header").Text()
	}
	host := ""
	for _, up := range upstreams {
		switch u, err := url.Parse(up.URL); {
		case err != nil:
		case host == "":
			host = u.Host
		case host != u.Host:
			*remarks = append(*remarks, draft.Remark{Source: service.Get("host", "url").Source(),
				Why: "every target gets the Host " + host + ", and not its own name"})
			return host
		}
	}
	return host
}

// usualWeight is Kong's default for targets.
const usualWeight = 100

// targets sets the upstreams of a service, whose host may be the name of an upstream with targets.
func (m *migration) targets(scheme, host, port, base string, s *conf.Service) (remarks []draft.Remark) {
	standard := map[string]string{"http": "80", "https": "443"}[scheme]
	address := func(host, port string) string {
		if port = cmp.Or(port, standard); port != standard {
			return scheme + "://" + net.JoinHostPort(host, port) + base
		}
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}
		return scheme + "://" + host + base
	}
	u, ok := m.upstreams[host]
	if !ok {
		s.Upstreams = []conf.Upstream{{URL: address(host, port)}}
		return nil
	}
	m.used[u.Source()] = true
	affinity(u, s)
	targets := u.Get("targets").List()
	for _, t := range m.root.Get("targets").List() {
		if refers(t.Get("upstream"), u) {
			targets = append(targets, t)
		}
	}
	s.Upstreams = nil
	for _, t := range targets {
		host, port, err := net.SplitHostPort(t.Get("target").Text())
		if err != nil {
			host, port = t.Get("target").Text(), "8000" // Kong's default
		}
		weight := t.Get("weight")
		if weight.Exists() && weight.Int() == 0 {
			remarks = append(remarks, t.Get("target").Lost("its weight is 0, so it gets no requests")...)
			continue
		}
		s.Upstreams = append(s.Upstreams, conf.Upstream{URL: address(host, port),
			Weight: cmp.Or(int(weight.Int()), usualWeight), Backup: t.Get("failover").Bool(false)})
	}
	if !slices.ContainsFunc(s.Upstreams, func(u conf.Upstream) bool { return u.Weight != usualWeight }) {
		for i := range s.Upstreams {
			s.Upstreams[i].Weight = 0
		}
	}
	m.health(u, s)
	return remarks
}

// affinity carries over what keeps a client at one target.
func affinity(u draft.Value, s *conf.Service) {
	if name := u.Get("sticky_sessions_cookie").Text(); name != "" && u.Get("algorithm").Text() == "sticky-sessions" {
		s.Sticky = &conf.Sticky{Cookie: name, Path: u.Get("sticky_sessions_cookie_path").Text()}
	}
	for _, setting := range []string{"hash_on", "hash_fallback"} {
		key := map[string]string{"consumer": "tenant", "ip": "address", "path": "path"}[u.Get(setting).Text()]
		switch u.Get(setting).Text() {
		case "header":
			key = "header:" + u.Get(setting+"_header").Text()
		case "query_arg":
			key = "query:" + u.Get(setting+"_query_arg").Text()
		case "uri_capture":
			key = "path"
		case "cookie": // Kong sets it when the client has none
			name := u.Get("hash_on_cookie").Text()
			if key = "cookie:" + name; setting == "hash_on" {
				// Under the same name, it would replace a cookie that the service may have set.
				s.Sticky = &conf.Sticky{Cookie: name + "-upstream", Path: u.Get("hash_on_cookie_path").Text()}
			}
		}
		if key != "" {
			s.Balance, s.HashOn = "hash", append(s.HashOn, key)
		}
	}
	u.Get("hash_on_cookie_path").Done() // dumps have it in any case
}

// health carries over checks over HTTP, and after how many errors of clients an upstream is left out.
func (m *migration) health(u draft.Value, s *conf.Service) {
	checks := u.Get("healthchecks")
	active, passive := checks.Get("active"), checks.Get("passive").Get("unhealthy")
	healthy, unhealthy := active.Get("healthy"), active.Get("unhealthy")
	interval := max(healthy.Get("interval").Duration(time.Second), unhealthy.Get("interval").Duration(time.Second))
	if kind := cmp.Or(active.Get("type").Text(), "http"); interval > 0 && strings.HasPrefix(kind, "http") {
		s.Health = &conf.Health{
			Path: cmp.Or(active.Get("http_path").Text(), "/"), Interval: interval,
			Timeout:   active.Get("timeout").Duration(time.Second),
			Healthy:   int(min(healthy.Get("successes").Int(), 255)),
			Unhealthy: int(min(unhealthy.Get("http_failures").Int(), 255)),
		}
	}
	for _, kind := range []string{"http_failures", "tcp_failures", "timeouts"} {
		if n := passive.Get(kind).Int(); n > 0 && (s.Eject == nil || int(n) < s.Eject.Errors) {
			s.Eject = &conf.Eject{Errors: int(min(n, 255))}
		}
	}
	checks.Done()
}
