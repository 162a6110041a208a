package commands

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/sidebyside"
)

// received is what a service got of a request.
type received struct {
	Service, Method, Host, Path string
	Set                         http.Header // the fields that the configuration sets
}

// services start a service for each name, which returns what it received.
func services(t *testing.T, names ...string) map[string]string {
	addresses := map[string]string{}
	for _, name := range names {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			set := http.Header{}
			for name, values := range r.Header {
				// nginx sends X-Real-IP where it is told to, and sluice always.
				if strings.HasPrefix(name, "X-Set-") || name == "X-Real-Ip" && r.Header["X-Set-Client"] != nil {
					set[name] = values
				}
			}
			w.Header().Set("X-Seen-Own", "1")
			if location := r.Header.Get("X-Location"); location != "" {
				w.Header().Set("Location", location)
				w.WriteHeader(http.StatusFound)
			}
			json.NewEncoder(w).Encode(received{name, r.Method, r.Host, r.URL.RequestURI(), set})
		}))
		t.Cleanup(s.Close)
		addresses[name] = strings.TrimPrefix(s.URL, "http://")
	}
	return addresses
}

// nginxSites has the ways in which people write locations.
const nginxSites = `
upstream pool { server {{.pool}} weight=3 max_fails=3 fail_timeout=10s; }
limit_req_zone $binary_remote_addr zone=slow:1m rate=1r/m;
map $http_x_version $versioned { default {{.site}}; beta {{.v2}}; }
map $host $by_name { default {{.site}}; www.example.com {{.v2}}; one.apps.example.com {{.pool}}; }
upstream spared { server {{.Dead}}; server {{.pool}} backup; }
upstream unspared { server {{.site}}; server {{.pool}} backup; }
server {
	listen {{.Listen}} default_server;
	server_name api.example.com old.example.com;
	if ($host = old.example.com) { return 301 https://api.example.com$request_uri; }
	rewrite ^/moved/(.*)$ /new/$1 permanent;
	rewrite ^/renamed$ /users/renamed last;
	location / { proxy_pass http://{{.site}}; proxy_set_header Host $host; }
	location /api/ { proxy_pass http://pool/; proxy_set_header X-Set-By gateway; }
	location /api/v2/ { proxy_pass http://{{.v2}}/version2/; proxy_set_header Host $http_host; }
	location /kept/ { proxy_pass http://{{.pool}}; }
	location = /health { proxy_pass http://{{.site}}/health; }
	location = /api/exact { proxy_pass http://{{.v2}}; }
	location /whole { proxy_pass http://{{.site}}/other; }
	location ~ ^/users/([^/]+)/photos/ { proxy_pass http://{{.v2}}; }
	location /users/ { proxy_pass http://{{.pool}}; }
	location ^~ /static/ { proxy_pass http://{{.site}}; }
	location ~ ^/static/special/ { proxy_pass http://{{.v2}}; }
	location /static/large/ { proxy_pass http://{{.pool}}; }
	location /old/ { rewrite ^/old/(.*)$ /new/$1 break; proxy_pass http://{{.pool}}; }
	location /private/ { deny all; proxy_pass http://{{.pool}}; }
	location /local/ { allow 127.0.0.0/8; deny all; proxy_pass http://{{.pool}}; }
	location /real/ { proxy_pass http://{{.pool}}; proxy_set_header X-Set-Client "$remote_addr $scheme"; proxy_set_header X-Real-IP $remote_addr; }
	location /healthz { proxy_pass http://{{.pool}}; }
	location /slash/ { return 301 /slash; }
	location /text { return 200 "{\"Service\":\n\"text\"}\n"; }
	location /private-page { return 302 https://login.example.com/start?next=$scheme://$http_host$request_uri; }
	location ~ ^/(docs|redoc|openapi.json) { proxy_pass http://{{.v2}}; }
	location /gone { return 410 "moved away"; }
	location /files/ { root /nonexistent; }
	location /small/ { client_max_body_size 1k; proxy_pass http://{{.pool}}; }
	location /users/admin/ { proxy_pass http://{{.site}}; }
	location ~ ^/id/(\d+)$ { proxy_pass http://{{.v2}}/items/$1; }
	location /documents/ { rewrite ^/documents/(\d+)-(.*)$ /d/$1/$2 break; proxy_pass http://{{.pool}}; }
	location /jump/ { rewrite ^/jump/(.*)$ /users/$1 last; }
	location /read/ { limit_except GET { deny all; } proxy_pass http://{{.pool}}; }
	location /verbs/ { if ($request_method !~ ^(GET|HEAD|POST)$) { return 405; } proxy_pass http://{{.pool}}; }
	location /keyed/ { if ($http_x_key != abc) { return 403; } proxy_pass http://{{.pool}}; }
	location /inner/ { internal; proxy_pass http://{{.pool}}; }
	location /fields/ {
		add_header X-Seen-A "b {c}"; proxy_hide_header X-Seen-Own; expires 1h;
		proxy_set_header X-Set-Uri $request_uri; proxy_set_header X-Set-Mixed "a-$http_x_b-c"; proxy_pass http://{{.pool}};
	}
	location /versioned/ { proxy_pass http://$versioned; }
	location /slow/ { limit_req zone=slow burst=1 nodelay; limit_req_status 429; proxy_pass http://{{.pool}}; }
	location /spared/ { proxy_pass http://spared; proxy_set_header Host $host; }
	location /unspared/ { proxy_pass http://unspared; proxy_set_header Host $host; }
	location /named/ { proxy_pass http://$by_name; }
	location /addresses/ { proxy_redirect http://internal/ /shown/; proxy_pass http://{{.pool}}; }
	location ~ /\.git { deny all; }
}
server {
	listen {{.Listen}};
	server_name www.example.com *.apps.example.com;
	if ($http_x_forwarded_proto = http) { return 301 https://$host$request_uri; }
	location / { proxy_pass http://{{.v2}}; proxy_set_header Host fixed.internal; }
	location /named/ { proxy_pass http://$by_name; proxy_set_header X-Set-Name $by_name; }
}
`

// TestImportFromNginx_MeansTheSame sends the same requests to nginx and to sluice with the configuration that was made
// from that of nginx. The same service must get the same request, or the client the same refusal.
func TestImportFromNginx_MeansTheSame(t *testing.T) {
	dir := t.TempDir()
	vars := map[string]any{"Listen": testkit.FreeAddr(t), "Dead": testkit.FreeAddr(t)}
	for name, address := range services(t, "site", "pool", "v2") {
		vars[name] = address
	}
	testkit.WriteTemplate(t, dir+"/sites.conf", nginxSites, vars)
	testkit.WriteTemplate(t, dir+"/nginx.conf", "daemon off; pid nginx.pid; error_log stderr; events {}\n"+
		"http { access_log off; "+sidebyside.NginxTempPaths+"include *.conf.d; include sites.conf; }\n", nil)
	testkit.Start(t, testkit.Command{Path: "nginx", Args: []string{"-e", "stderr", "-p", dir, "-c", "nginx.conf"}})
	nginx := "http://" + vars["Listen"].(string)

	// sluice has no expression that finds /.git anywhere in a path.
	gateway, config := importAndStart(t, "nginx", dir+"/nginx.conf", vars["Listen"].(string), `location ~ /\.git`)
	testkit.Eventually(t, testkit.Timeout, func() error {
		r, err := http.Get(nginx)
		if err == nil {
			r.Body.Close()
		}
		return err
	})

	same := func(method, host, path string, fields ...string) {
		t.Helper()
		if want, got := answerOf(t, nginx, method, host, path, "", fields...), answerOf(t, gateway.URL, method, host, path, "", fields...); got != want {
			t.Errorf("%s %s%s %s\nnginx:  %s\nsluice: %s", method, host, path, fields, want, got)
		}
	}
	for _, host := range []string{"api.example.com", "www.example.com", "one.apps.example.com", "unknown.example.org"} {
		for _, path := range []string{
			"/", "/index.html?a=b&c=%2F", "/api/", "/api/items/7?q=x%20y", "/api/v2/items", "/api/exact", "/api/exact/more", "/kept/a", "/health", "/health/x",
			"/whole", "/whole/", "/whole/part", "/users/7", "/users/7/photos/1", "/users/admin/1", "/users/admin/photos/1", "/static/a.css", "/static/special/b.css", "/static/large/c.css", "/old/page", "/private/x",
			"/local/x", "/real/x", "/gone", "/files/x", "/a%20b/c", "/moved/x/y?q=1", "/renamed?q=1", "/id/7", "/documents/12-a.pdf?x=1", "/documents/other", "/jump/7",
			"/inner/x", "/.git/config", "/slash", "/slash/", "/text", "/private-page?a=b&c=d", "/spared/x", "/unspared/x", "/named/x", "/docs", "/openapi.json",
		} {
			same("GET", host, path)
		}
	}
	const api = "api.example.com"
	same("GET", "old.example.com", "/a/b?c=d")
	for _, method := range []string{"GET", "HEAD", "POST", "DELETE"} {
		same(method, api, "/read/x")
		same(method, api, "/verbs/x")
	}
	same("GET", api, "/healthz") // sluice would answer it itself
	same("GET", api, "/real/x", "X-Real-IP=192.0.2.1")
	same("GET", "old.example.com", "/slash")
	same("GET", "www.example.com", "/a?b=c", "X-Forwarded-Proto=http")
	same("GET", "www.example.com", "/a?b=c", "X-Forwarded-Proto=https")
	same("GET", api, "/keyed/x")
	same("GET", api, "/keyed/x", "X-Key=abc")
	same("GET", api, "/fields/x?a=b", "X-B=1")
	same("GET", api, "/fields/x")
	same("GET", api, "/versioned/x")
	same("GET", api, "/versioned/x", "X-Version=beta")
	same("GET", api, "/addresses/x", "X-Location=http://internal/y")
	for range 3 { // the last one is above the limit
		same("GET", api, "/slow/x")
	}
	for _, size := range []int{1024, 1025} {
		body := strings.Repeat("x", size)
		if want, got := answerOf(t, nginx, "POST", "api.example.com", "/small/", body), answerOf(t, gateway.URL, "POST", "api.example.com", "/small/", body); got != want {
			t.Errorf("POST of %d bytes\nnginx:  %s\nsluice: %s", size, want, got)
		}
	}
	if t.Failed() {
		t.Logf("the configuration:\n%s", config)
	}
}

// TestImportFromKong_MeansTheSame has routes whose order and paths follow from the sources of Kong's router.
func TestImportFromKong_MeansTheSame(t *testing.T) {
	t.Parallel()
	meansTheSame(t, "kong", "kong.yml", ":8000", `_format_version: "3.0"
services:
- name: users
  url: http://{{.pool}}/v1
  routes:
  - {name: users, paths: [/users]}
  - {name: kept, paths: [/kept], strip_path: false, preserve_host: true}
  - name: photo
    paths: ["~/users/(?<id>\\d+)/photo$"]
    plugins: [{name: request-transformer, config: {replace: {uri: "/photos/$(uri_captures.id)"}}}]
- name: site
  host: pool
  routes:
  - {name: any, paths: [/]}
  - {name: hosted, hosts: [app.example.com]}
  - {name: beta, paths: [/beta], headers: {X-Beta: ["1", "2"]}}
  - {name: new, paths: [/users/new], methods: [POST], strip_path: false}
- name: v2
  url: http://{{.v2}}
  routes:
  - {name: several, paths: [/a, /a/b/c, "~/n/[0-9]+"]}
  - {name: closed, paths: [/closed], plugins: [{name: request-termination, config: {status_code: 403}}]}
  - {name: keys, paths: [/keys], plugins: [{name: key-auth}]}
upstreams: [{name: pool, targets: [{target: "{{.site}}"}]}]
`, map[string]string{
		"GET x /users": "pool /v1", "GET x /users/": "pool /v1/", "GET x /users/7?a=b": "pool /v1/7?a=b", "GET x /users/12/photo": "pool /photos/12",
		"GET x /kept/1": "pool /v1/kept/1 at x", "GET x /other": "site /other", "GET x /": "site /", "GET x /beta/1": "site /beta/1", "GET x /beta/1 X-Beta=2": "site /1",
		"GET x /users/new": "pool /v1/new", "POST x /users/new": "site /users/new",
		"GET x /a": "v2 /", "GET x /a/1": "v2 /1", "GET x /a/b/c/d": "v2 /d", "GET x /n/12/z": "v2 /z", "GET x /closed/1": "status 403", "GET x /keys/1": "status 401",
	})
}

// TestImportFromTraefik_MeansTheSame has what the rules and middlewares of Traefik 3.7 answered.
func TestImportFromTraefik_MeansTheSame(t *testing.T) {
	t.Parallel()
	meansTheSame(t, "traefik", "dynamic.yml", ":80", strings.ReplaceAll(`http:
  routers:
    site: {rule: "Host('a.test')", service: site, middlewares: [old, page]}
    api: {rule: "Host('a.test') && PathPrefix('/api')", service: pool, middlewares: [api]}
    v2: {rule: "Host('a.test') && PathPrefix('/api/v2')", service: v2, middlewares: [api]}
    docs: {rule: "PathPrefix('/docs')", priority: 200, service: v2}
    write: {rule: "Host('a.test') && PathPrefix('/write') && (Method('POST') || Method('PUT'))", service: pool}
    other: {rule: "Host('b.test') && !PathPrefix('/admin')", service: own}
    versions: {rule: "Host('c.test')", service: site, middlewares: [versions]}
    below: {rule: "HostRegexp('^.+\\.d\\.test$')", service: pool, middlewares: [tenant]}
  middlewares:
    api: {stripPrefix: {prefixes: [/api]}}
    old: {replacePathRegex: {regex: "^/old/(.*)", replacement: "/new/$1"}}
    page: {redirectRegex: {regex: "^https?://a.test/page$", replacement: "https://a.test/sheet"}}
    versions: {stripPrefixRegex: {regex: ["/v[0-9]+"]}}
    tenant: {addPrefix: {prefix: /tenant}}
  services:
    site: {loadBalancer: {servers: [{url: "http://{{.site}}/ignored"}]}}
    pool: {loadBalancer: {servers: [{url: "http://{{.pool}}"}]}}
    own: {loadBalancer: {passHostHeader: false, servers: [{url: "http://{{.pool}}"}]}}
    v2: {loadBalancer: {servers: [{url: "http://{{.v2}}"}]}}
`, "'", "`"), map[string]string{
		"GET a.test /x?a=b": "site /x?a=b at a.test", "GET a.test /old/x/y": "site /new/x/y at a.test", "GET a.test /page": "status 302 to /sheet", "GET a.test /pages": "site /pages at a.test",
		"GET a.test /api": "pool / at a.test", "GET a.test /api/x": "pool /x at a.test", "GET a.test /api/v2/x": "v2 /v2/x at a.test", "GET a.test /docs/x": "v2 /docs/x at a.test",
		"GET a.test /write/x": "site /write/x at a.test", "POST a.test /write/x": "pool /write/x at a.test", "GET b.test /x": "pool /x", "GET b.test /admin/x": "status 404",
		"GET c.test /v12/x": "site /x at c.test", "GET c.test /x": "site /x at c.test", "GET one.d.test /x": "pool /tenant/x at one.d.test", "GET e.test /x": "status 404",
	})
}

// meansTheSame sends requests to a gateway with the configuration that is made from a file. want has the service and
// what it received, and its own address as the host unless it says another.
func meansTheSame(t *testing.T, product, name, listen, text string, want map[string]string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	vars := map[string]any{}
	addresses := services(t, "site", "pool", "v2")
	for name, address := range addresses {
		vars[name] = address
	}
	testkit.WriteTemplate(t, file, text, vars)
	gateway, config := importAndStart(t, product, file, listen)
	for request, want := range want {
		parts := strings.Fields(request)
		if service, path, found := strings.Cut(want, " /"); found && service != "status 302 to" {
			path, host, named := strings.Cut(path, " at ")
			if !named {
				host = addresses[service]
			}
			want = fmt.Sprintf("{Service:%s Method:%s Host:%s Path:/%s ", service, parts[0], host, path)
		}
		if got := answerOf(t, gateway.URL, parts[0], parts[1], parts[2], "", parts[3:]...); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", request, got, want)
		}
	}
	if t.Failed() {
		t.Logf("the configuration:\n%s", config)
	}
}

// importAndStart starts a gateway with the configuration that is made from a file of another one, which names the
// address listen. lost are the texts of the parts of the file that protect something and are missing.
func importAndStart(t *testing.T, product, file, listen string, lost ...string) (*testkit.Gateway, string) {
	t.Helper()
	made := filepath.Join(t.TempDir(), "sluice.yaml")
	out, code := cli.Combined(t, "config", "import", product, file, "--config", made)
	_, listed, _ := strings.Cut(out, "Look for PROTECTION")
	unlisted := slices.ContainsFunc(lost, func(text string) bool { return !strings.Contains(listed, text) })
	if code != min(len(lost), 1) || strings.Count(listed, "\n  ") != len(lost) || unlisted {
		t.Fatalf("import: exit code %d, want %d lines about protection that is missing: %q\n%s", code, len(lost), lost, out)
	}
	if out, code := cli.Combined(t, "check", made); code != 0 {
		t.Fatalf("check: %s", out)
	}
	text, err := os.ReadFile(made)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), listen) {
		t.Fatalf("no listener on %s:\n%s", listen, text)
	}
	// Another port, because the other gateway has this one, and the settings that a test needs.
	plain := strings.ReplaceAll(string(text), "{{", `{{"{{"}}`) // StartGateway reads a template
	config := strings.Replace(plain, listen, "{{.Listen}}", 1) + "\nadmin: {address: \"{{.Admin}}\"}\nnode: {data_dir: \"{{.Dir}}/data\"}\n"
	return testkit.StartGateway(t, config, nil), config
}

// answerOf sends a request and returns what the service received, or the status of another answer.
func answerOf(t *testing.T, base, method, host, path, body string, fields ...string) string {
	t.Helper()
	r, err := http.NewRequest(method, base+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Host = host
	for _, f := range fields {
		name, value, _ := strings.Cut(f, "=")
		r.Header.Set(name, value)
	}
	resp, err := (&http.Client{Timeout: 10 * time.Second, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}).Do(r)
	if err != nil {
		t.Fatalf("%s%s: %v", base, path, err)
	}
	defer resp.Body.Close()
	if location := resp.Header.Get("Location"); location != "" {
		to, err := r.URL.Parse(location)
		if err != nil {
			t.Fatalf("%s%s: %v", base, path, err)
		}
		return fmt.Sprint("status ", resp.StatusCode, " to ", to.RequestURI())
	}
	if resp.StatusCode != http.StatusOK || method == http.MethodHead {
		return fmt.Sprint("status ", resp.StatusCode)
	}
	var got received
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil {
		t.Fatal(err)
	}
	seen := resp.Header.Get("Cache-Control")
	for _, name := range []string{"X-Seen-A", "X-Seen-Own"} {
		seen += " " + resp.Header.Get(name)
	}
	return fmt.Sprintf("%+v %s", got, seen)
}

func TestImportCountsTheRoutesThatItLeavesOut(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "kong.yaml")
	testkit.WriteTemplate(t, file, `_format_version: "3.0"
services: [{url: "http://127.0.0.1:1", routes: [{paths: [/a]}, {paths: ["~/b/.*/c"]}]}]
routes: [{paths: [/without-service]}]
`, nil)
	out, code := cli.Combined(t, "config", "import", "kong", file, "--config", "-")
	if code != 0 || !strings.Contains(out, "left out 2 routes") {
		t.Errorf("exit code %d, want 0 and two routes that are left out\n%s", code, out)
	}
}

func TestImportNamesWhatItReads(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, c := range map[string]struct{ text, want string }{
		"Caddyfile":      {"example.com {\n\treverse_proxy /api/* app:8000\n}\n", "is a Caddyfile, which cannot be imported"},
		"haproxy.cfg":    {"defaults\n  mode http\nfrontend web\n  bind :80\nbackend app\n  server a app:8000\n", "is a HAProxy configuration"},
		"httproute.yaml": {"kind: HTTPRoute\nmetadata: {name: a}\nspec: {rules: []}\n", "is an HTTPRoute"},
		"apisix.yaml":    {"routes:\n  - uri: /a/*\n    upstream: {nodes: {'app:80': 1}}\n#END\n", "is an APISIX configuration"},
	} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, product := range [][]string{{}, {"nginx"}, {"kong"}, {"traefik"}, {strings.TrimSuffix(name, filepath.Ext(name))}} {
			out, code := cli.Combined(t, slices.Concat([]string{"config", "import"}, product, []string{file})...)
			if code == 0 || !strings.Contains(out, c.want) || !strings.Contains(out, "sluice config import kong FILE") {
				t.Errorf("import %s %s: exit code %d\n%s", product, name, code, out)
			}
		}
	}
	file := filepath.Join(dir, "gateway.yaml")
	if err := os.WriteFile(file, []byte("_format_version: '3.0'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, code := cli.Combined(t, "config", "import", "traefik", file); code != 1 || !strings.Contains(out, "write: sluice config import kong "+file) {
		t.Errorf("a file of Kong for Traefik: exit code %d\n%s", code, out)
	}
}
