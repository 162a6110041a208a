package ingress

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/cmd/importer/nginx"
)

// plain has the annotations whose words are the arguments of a directive.
var plain = map[string]string{
	"limit-rate":                "limit_rate",
	"proxy-body-size":           "client_max_body_size",
	"proxy-connect-timeout":     "proxy_connect_timeout",
	"proxy-cookie-domain":       "proxy_cookie_domain",
	"proxy-cookie-path":         "proxy_cookie_path",
	"proxy-next-upstream":       "proxy_next_upstream",
	"proxy-next-upstream-tries": "proxy_next_upstream_tries",
	"proxy-read-timeout":        "proxy_read_timeout",
	"proxy-ssl-name":            "proxy_ssl_name",
	"proxy-ssl-verify":          "proxy_ssl_verify",
	"satisfy":                   "satisfy",
}

// lost says why annotations that refuse nobody are not carried over.
var lost = map[string]string{
	"custom-http-errors":       "services' errors are passed on; for those of sluice, see error_pages",
	"default-backend":          "add the Service to the upstreams, with backup: true",
	"custom-headers":           "write the headers in response.headers",
	"mirror-target":            "name the service that gets the copies in mirror",
	"limit-whitelist":          "these addresses have the limit, too",
	"limit-allowlist":          "these addresses have the limit, too",
	"canary-by-cookie":         "split goes by weights and headers",
	"canary-by-header-pattern": "split compares whole values of headers",
}

// carried matches the other annotations that are carried over, or close their routes.
var carried = regexp.MustCompile(`^(?:` + strings.Join([]string{
	`rewrite-target|use-regex|(?:force-)?ssl-redirect|backend-protocol|upstream-(?:vhost|hash-by)|x-forwarded-prefix`,
	`(?:whitelist|allowlist|denylist)-source-range|limit-(?:rps|rpm|connections|burst-multiplier)`,
	`(?:permanent|temporal)-redirect(?:-code)?|app-root|from-to-www-redirect|server-alias|proxy-ssl-secret`,
	`(?:configuration|server)-snippet|proxy-redirect-(?:from|to)|ssl-passthrough|enable-(?:cors|modsecurity)`,
	`cors-(?:allow-(?:origin|methods|headers|credentials)|expose-headers|max-age)|canary.*`,
	`auth-(?:url|type|response-headers|signin(?:-redirect-param)?|tls-(?:secret|verify-client|match-cn))`,
	`affinity|session-cookie-(?:name|path|domain|samesite|max-age|expires|secure)`,
}, "|") + `)$`)

// harmless matches further annotations that reject nobody.
var harmless = regexp.MustCompile(`^(?:` + strings.Join([]string{
	`(?:cors-|mirror-|affinity|session-cookie-|upstream-hash-by|proxy-ssl-|opentelemetry-).*|limit-rate-after`,
	`auth-(?:secret|secret-type|realm|cache-.*|keepalive.*|tls-.*)|modsecurity-transaction-id|websocket-services`,
	`proxy-(?:send-timeout|next-upstream-timeout|http-version|.*buffer.*|max-temp-file-size)|use-port-in-redirects`,
	`client-body-buffer-size|ssl-ciphers|ssl-prefer-server-ciphers|connection-proxy-header|http2-push-preload`,
	`enable-(?:.*-log|opentelemetry|opentracing|owasp-core-rules|global-auth)|preserve-trailing-slash`,
	`load-balance|service-upstream`,
}, "|") + `)$`)

// tuning matches the names, without their prefix, of other controllers' annotations for sizes, timeouts and buffers.
var tuning = regexp.MustCompile(`^(?:` + strings.Join([]string{
	`(?:proxy|client-max)-body-size|proxy-(?:connect|read|send)-timeout|(?:proxy|client-body)-[a-z-]*buffer[a-z-]*`,
	`timeout-(?:connect|server|tunnel|queue)|(?:connect|read|write|response)-timeout|websocket-(?:services|routes)`,
}, "|") + `)$`)

// unknown is the name of a directive that nginx has not, and that therefore closes its routes.
const unknown = "annotation"

// block collects directives for the annotations of an Ingress.
type block struct {
	in   *ingress
	list crossplane.Directives
}

// add adds a directive if the Ingress has the annotation.
func (b *block) add(annotation, name string, args ...string) {
	if b.in.text(annotation) != "" {
		b.list = append(b.list, directive(b.in.get(annotation), name, args...))
	}
}

// when adds an if with one directive.
func (b *block) when(from draft.Value, condition string, name string, args ...string) {
	d := directive(from, "if", strings.Fields(condition)...)
	d.Block = crossplane.Directives{directive(from, name, args...)}
	b.list = append(b.list, d)
}

// snippet adds the directives in an annotation.
func (b *block) snippet(annotation string) {
	from := b.in.get(annotation).Source()
	directives, err := nginx.Snippet(b.in.get(annotation).Text(), from.File, from.Line)
	b.list = append(b.list, directives...)
	if err != nil {
		d := directive(b.in.get(annotation), unknown)
		d.Comment = &annotation // the text may have secrets
		b.list = append(b.list, d)
	}
}

// forServer returns the directives for annotations that hold for the whole host.
func (m *migration) forServer(in *ingress) crossplane.Directives {
	b := block{in: in}
	b.add("server-alias", "server_name", in.list("server-alias")...)
	if root := in.text("app-root"); root != "" {
		b.when(in.get("app-root"), "$uri = /", "return", "302", root)
	}
	if name := in.text("auth-tls-secret"); name != "" {
		b.add("auth-tls-secret", "ssl_client_certificate", m.secret(in, name)+"ca.crt")
		b.add("auth-tls-secret", "ssl_verify_client", cmp.Or(in.text("auth-tls-verify-client"), "on"))
	}
	b.add("auth-tls-match-cn", unknown)
	if in.is("ssl-passthrough", false) { // the service may ask for certificates of clients
		b.add("ssl-passthrough", unknown)
	}
	b.snippet("server-snippet")
	return b.list
}

// forLocation returns the directives of a location.
func (m *migration) forLocation(h *host, l *location) crossplane.Directives {
	in := l.in
	b := block{in: in}
	hasTLS := h.certificate != ""
	if in.is("force-ssl-redirect", false) || (hasTLS && in.is("ssl-redirect", true)) {
		b.when(l.from, "$scheme = http", "return", "308", "https://$host$request_uri")
	}
	for _, name := range slices.Sorted(maps.Keys(in.annotations)) {
		switch {
		case plain[name] != "":
			b.add(name, plain[name], strings.Fields(in.text(name))...)
		case lost[name] != "":
			m.remark(in.get(name), lost[name])
		case carried.MatchString(name):
		case harmless.MatchString(name):
			m.remarks = append(m.remarks, in.get(name).Omit(name))
		default:
			b.add(name, unknown)
		}
	}
	for _, a := range in.foreign {
		m.foreign(&b, a)
	}
	m.access(&b)
	m.limits(&b)
	b.snippet("configuration-snippet")
	b.add("temporal-redirect", "return", cmp.Or(in.text("temporal-redirect-code"), "302"), in.text("temporal-redirect"))
	b.add("permanent-redirect", "return", cmp.Or(in.text("permanent-redirect-code"), "301"),
		in.text("permanent-redirect"))
	if in.text("temporal-redirect")+in.text("permanent-redirect") != "" {
		return b.list
	}
	if l.rewrites() {
		b.add("rewrite-target", "rewrite", "(?i)"+l.path, in.text("rewrite-target"), "break")
	}
	m.forward(&b, l)
	return b.list
}

// foreign closes the routes of an annotation for another controller, unless it cannot protect anything.
func (m *migration) foreign(b *block, a draft.Value) {
	_, name, _ := strings.Cut(a.Key(), "/")
	own := b.in.get(name)
	switch {
	case own.Exists() && own.Text() == a.Text(): // charts repeat an annotation for each controller that they support
	case tuning.MatchString(name):
		m.remark(a, "this is for another controller")
	default:
		b.list = append(b.list, directive(a, unknown))
	}
}

// access adds who may call.
func (m *migration) access(b *block) {
	in := b.in
	for _, network := range in.list("denylist-source-range") {
		b.add("denylist-source-range", "deny", network)
	}
	name := "allowlist-source-range"
	if in.text(name) == "" {
		name = "whitelist-source-range"
	}
	for _, network := range in.list(name) {
		b.add(name, "allow", network)
	}
	b.add(name, "deny", "all")
	b.add("auth-type", "auth_basic", "on")
	if in.is("enable-modsecurity", false) {
		b.add("enable-modsecurity", "modsecurity", "on")
	}
	if in.text("auth-url") != "" {
		b.authorizer()
	}
}

// authorizer adds the service that decides about requests.
func (b *block) authorizer() {
	in := b.in
	b.add("auth-url", "auth_request", in.text("auth-url"))
	b.add("auth-url", "auth_request_set", "$auth_cookie", "$upstream_http_set_cookie")
	b.add("auth-url", "add_header", "Set-Cookie", "$auth_cookie")
	for i, name := range in.list("auth-response-headers") {
		variable := "$auth_header_" + strconv.Itoa(i)
		b.add("auth-response-headers", "auth_request_set", variable,
			"$upstream_http_"+strings.ReplaceAll(name, "-", "_"))
		b.add("auth-response-headers", "proxy_set_header", name, variable)
	}
	b.add("auth-signin", "error_page", "401", signInURL(in))
}

// signInURL returns the address in auth-signin, with the parameter that leads back to the request.
func signInURL(in *ingress) string {
	standardVariables := strings.NewReplacer("$escaped_request_uri", "$request_uri", "$pass_access_scheme", "$scheme")
	to := standardVariables.Replace(in.text("auth-signin"))
	parameter := cmp.Or(in.text("auth-signin-redirect-param"), "rd") + "="
	const back = "$scheme://$host$request_uri"
	switch {
	case !strings.Contains(to, "?"):
		return to + "?" + parameter + back
	case strings.Contains(to, "?"+parameter), strings.Contains(to, "&"+parameter):
		return to
	}
	return to + "&" + parameter + back
}

// limits adds the limits, which count each address for all paths of an Ingress.
func (m *migration) limits(b *block) {
	in := b.in
	for _, annotation := range []string{"limit-connections", "limit-rps", "limit-rpm"} {
		most, err := strconv.Atoi(in.text(annotation))
		if err != nil || most <= 0 {
			continue
		}
		zone := in.fullName() + "/" + annotation
		from := in.get(annotation)
		if annotation == "limit-connections" {
			m.http = append(m.http, directive(from, "limit_conn_zone", "$binary_remote_addr", "zone="+zone))
			b.add(annotation, "limit_conn", zone, strconv.Itoa(most))
			continue
		}
		rate := "rate=" + strconv.Itoa(most) + "r/" + annotation[len(annotation)-1:]
		m.http = append(m.http, directive(from, "limit_req_zone", "$binary_remote_addr", "zone="+zone, rate))
		times := cmp.Or(max(in.get("limit-burst-multiplier").Int(), 0), 5)
		b.add(annotation, "limit_req", "zone="+zone, "burst="+strconv.FormatInt(int64(most)*times, 10))
	}
}

// forward adds where requests go, and how.
func (m *migration) forward(b *block, l *location) {
	in := b.in
	address, ok := m.address(in, l.backend)
	if !ok {
		m.remark(l.backend, "import the Service, too, so that the number of its port is known")
		address = "$unknown"
	}
	if in.text("upstream-vhost") == "" {
		b.list = append(b.list, directive(l.from, "proxy_set_header", "Host", "$host"))
	}
	b.add("upstream-vhost", "proxy_set_header", "Host", in.text("upstream-vhost"))
	b.add("x-forwarded-prefix", "proxy_set_header", "X-Forwarded-Prefix", in.text("x-forwarded-prefix"))
	redirect := strings.Fields(in.text("proxy-redirect-from") + " " + in.text("proxy-redirect-to"))
	b.add("proxy-redirect-from", "proxy_redirect", redirect...)
	if name := in.text("proxy-ssl-secret"); name != "" {
		folder := m.secret(in, name)
		b.add("proxy-ssl-secret", "proxy_ssl_trusted_certificate", folder+"ca.crt")
		b.add("proxy-ssl-secret", "proxy_ssl_certificate", folder+"tls.crt")
		b.add("proxy-ssl-secret", "proxy_ssl_certificate_key", folder+"tls.key")
	}
	address = m.balance(l, address)
	switch protocol := strings.ToLower(in.text("backend-protocol")); protocol {
	case "fcgi":
		b.add("backend-protocol", "fastcgi_pass", address)
	case "grpc", "grpcs", "https":
		b.add("backend-protocol", "proxy_pass", protocol+"://"+address)
	default:
		b.list = append(b.list, directive(l.backend, "proxy_pass", "http://"+address))
	}
}

// balance writes an upstream block where clients stay at one pod. It returns its name, or else the address.
func (m *migration) balance(l *location, address string) string {
	in := l.in
	b := block{in: in}
	cookie := []string{
		"cookie", cmp.Or(in.text("session-cookie-name"), "INGRESSCOOKIE"),
		"path=" + in.text("session-cookie-path"),
		"domain=" + in.text("session-cookie-domain"),
		"samesite=" + in.text("session-cookie-samesite"),
		"expires=" + cmp.Or(in.text("session-cookie-max-age"), in.text("session-cookie-expires")),
	}
	if in.is("session-cookie-secure", false) {
		cookie = append(cookie, "secure")
	}
	annotation := "upstream-hash-by"
	if in.text("affinity") == "cookie" {
		annotation = "affinity"
		b.add(annotation, "sticky", cookie...)
	} else {
		b.add(annotation, "hash", in.text(annotation))
	}
	if len(b.list) == 0 || strings.HasPrefix(address, "$") {
		return address
	}
	m.remark(in.get(annotation), "clients stay at one pod only if the upstream is a headless Service, with the "+
		"port of its pods")
	name, _, _ := strings.Cut(address, ":")
	m.upstreams[name]++
	if m.upstreams[name] > 1 {
		name += "-" + strconv.Itoa(m.upstreams[name])
	}
	upstream := directive(in.get(annotation), "upstream", name)
	upstream.Block = append(b.list, directive(l.backend, "server", address))
	m.http = append(m.http, upstream)
	return name
}

// guarding matches the settings of the controller that may refuse callers.
var guarding = regexp.MustCompile(`auth-url|^block-|snippet|^plugins$`)

// settings reads the controller's ConfigMap. What is an annotation, too, is the default of all Ingresses. It returns
// the directives for all servers.
func (m *migration) settings() (all crossplane.Directives) {
	if !m.controller.Exists() {
		m.remarks = append(m.remarks, draft.Remark{Why: "the ConfigMap ingress-nginx-controller is not here; it " +
			"may have lists of addresses and authentication for all Ingresses, or turn off HSTS, which hosts with TLS " +
			"now send for a year and for their subdomains"})
	}
	for _, v := range m.controller.Get("data").Members() {
		switch name := v.Key(); {
		case v.Text() == "", name == "allow-snippet-annotations", slices.Contains(hstsSettings, name):
		case name == bindAddress:
		case guarding.MatchString(name):
			d := directive(v, unknown)
			d.Comment = &name
			all = append(all, d)
		case plain[name] != "" || carried.MatchString(name) || harmless.MatchString(name):
			for _, in := range m.ingresses {
				in.annotations[name] = cmp.Or(in.get(name), v)
			}
		default:
			m.remark(v, "settings of the controller are not carried over")
		}
	}
	return all
}
