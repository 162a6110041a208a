package draft_test

import (
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"sluice/internal/testkit/long"

	"go.yaml.in/yaml/v3"

	"sluice/cmd/importer/draft"
	"sluice/cmd/importer/kong"
	"sluice/cmd/importer/nginx"
	"sluice/cmd/importer/openapi"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/proxy/router"
)

// nothing finds no problems. The test of the command uses the real check.
func nothing(*conf.Document) conf.Problems { return nil }

// write writes a file and returns its path.
func write(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// made returns the text of a draft.
func made(t *testing.T, d *draft.Draft, err error) string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	text, err := d.Text(filepath.Join(t.TempDir(), "sluice.yaml"), nothing)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// wants checks that text has all lines, whatever their indentation.
func wants(t *testing.T, text string, lines ...string) {
	t.Helper()
	var have []string
	for line := range strings.Lines(text) {
		have = append(have, strings.TrimSpace(line))
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return slices.Contains(have, line) })
	if len(lines) > 0 {
		t.Errorf("missing:\n%s\n\nin\n%s", strings.Join(lines, "\n"), text)
	}
}

// protection lists the remarks about protection, without the names of files.
func protection(d *draft.Draft) (lost []string) {
	_, _, remarks := d.Count()
	for _, r := range remarks {
		if r.Protects {
			lost = append(lost, r.Text)
		}
	}
	return lost
}

func TestKong(t *testing.T) {
	file := write(t, "kong.yaml", `_format_version: "3.0"
services:
- name: items
  url: http://pool/v1
  read_timeout: 5000
  routes:
  - name: api
    paths: [/api]
    hosts: [api.example.com]
    methods: [get]
  - name: users
    paths: ["~/users/(?<id>[^/]+)$"]
    strip_path: false
    preserve_host: true
    plugins:
    - name: request-transformer
      config: {replace: {uri: "/people/$(uri_captures.id)"}, add: {headers: ["X-Via:kong", "X-User:$(headers.x_user)"]}, remove: {querystring: [debug]}}
  plugins:
  - {name: key-auth, config: {key_names: [apikey]}}
  - {name: rate-limiting, config: {minute: 20, hour: 500, policy: local}}
  - {name: acl, config: {allow: [staff]}}
- name: open
  host: open.internal
  port: 8080
  protocol: http
  plugins:
  - {name: canary, config: {percentage: 10, upstream_host: next.internal}}
  - {name: request-size-limiting, config: {allowed_payload_size: 2}}
routes:
- name: open
  service: {name: open}
  paths: [/open/]
- name: closed
  service: {name: open}
  paths: [/open/closed]
  plugins: [{name: request-termination, config: {status_code: 403, message: "No"}}]
- name: exact
  service: {name: open}
  paths: [/open/closed/but]
  headers: {x-beta: ["1"]}
upstreams:
- name: pool
  targets: [{target: "10.0.0.1:8000", weight: 100}, {target: "10.0.0.2:8000", weight: 300}]
  healthchecks: {active: {http_path: /up, healthy: {interval: 3, successes: 2}}, passive: {unhealthy: {http_failures: 4}}}
consumers:
- username: ann
  keyauth_credentials: [{key: do-not-print-this}]
plugins:
- {name: ip-restriction, config: {allow: [10.0.0.0/8]}}
- {name: rate-limiting, consumer: ann, config: {minute: 1}}
`)
	d, err := kong.Read(file)
	text := made(t, d, err)
	wants(t, text,
		"auth: {api_keys: {header: apikey}}",
		"upstreams: [{url: 'http://10.0.0.1:8000/v1', weight: 100}, {url: 'http://10.0.0.2:8000/v1', weight: 300}]",
		"health: {path: /up, interval: 3s, healthy: 2}", "eject: {errors: 4}",
		"- path: /api/*", "host: api.example.com", "methods: [GET]", "strip: /api", "require: [staff]",
		"limit: {requests: 500, per: 1h, burst: {rate: 20/m, size: 20}}",
		"- path: '/users/{id}'", "path: '/people/{path.id}'", "query: {remove: [debug]}", "headers: {add: {X-User: '{header.x-user}', X-Via: kong}}",
		"split: [{service: open-canary, weight: 10%}]", "max_body: 2MiB", "open-canary: {upstreams: ['http://next.internal:8080'], host: next.internal}",
		`respond: {status: 403, text: '{"message":"No"}', type: application/json}`,
	)
	if strings.Contains(text, "see cors") {
		t.Errorf("a remark about a header that cors has:\n%s", text)
	}
	if strings.Contains(text, "do-not-print-this") {
		t.Errorf("a credential is in\n%s", text)
	}
	want := []string{"", "", "plugin rate-limiting", "username: ann"} // "": each route of items counts by itself; /open/closed-old
	if got := protection(d); !slices.Equal(got, want) {
		t.Errorf("protection that is lost: %q, want %q, in\n%s", got, want, text)
	}
}

// TestKongAsPeopleWriteIt has variables for envsubst, plugins with their defaults, and tokens of an identity provider.
func TestKongAsPeopleWriteIt(t *testing.T) {
	file := write(t, "kong.yml", `_format_version: "2.1"
services:
- {name: verify, url: "http://$AUTH_HOST:$AUTH_PORT/verify", routes: [{paths: [/verify]}], plugins: [{name: key-auth}]}
- name: pool
  host: pool
  routes: [{paths: [/pool], strip_path: false}]
  plugins: [{name: jwt}]
upstreams: [{name: pool, targets: [{target: "blue:3000"}, {target: "green:3000"}]}]
consumers: [{username: ann, jwt_secrets: [{key: "https://acme.eu.auth0.com/", algorithm: RS256}], keyauth_credentials: [{key: $ANN_KEY}]}]
`)
	d, err := kong.Read(file)
	text := made(t, d, err)
	wants(t, text,
		"auth: {api_keys: {header: apikey}}",
		"verify: {upstreams: ['http://auth-host.invalid/verify'], host: auth-host.invalid}",
		"pool: {upstreams: ['http://blue:3000', 'http://green:3000'], host: 'blue:3000'}",
		"- path: /verify/*", "service: verify", "strip: /verify", "auth: required", "token_from: ['query:apikey']",
		"# PROTECTION: kong.yml:7: plugin jwt: name https://acme.eu.auth0.com/ and the audience in auth.issuers; without it,",
	)
	if !strings.Contains(text, "AUTH_HOST, AUTH_PORT:") || strings.Contains(text, "ANN_KEY") {
		t.Errorf("the variables without a value are not those of services:\n%s", text)
	}
}

func TestTraefik(t *testing.T) {
	yaml := write(t, "dynamic.yml", strings.ReplaceAll(`http:
  routers:
    plain: {entryPoints: [web], rule: "PathPrefix('/')", middlewares: [https], service: items}
    items:
      entryPoints: [websecure]
      rule: Host('api.example.com') && (PathPrefix('/api') || Path('/health')) && !Method('TRACE')
      service: split
      middlewares: [limits, breaker]
      tls: {}
    staff: {entryPoints: [websecure], rule: "Host('staff.example.com')", middlewares: [password, strip, secure], service: items@file, tls: {}}
    old: {entryPoints: [websecure], rule: "Host('old.example.com')", middlewares: [moved], service: noop@internal, tls: {}}
    first: {entryPoints: [websecure], rule: "PathPrefix('/ping')", priority: 1000, service: next, tls: {}}
  middlewares:
    https: {redirectScheme: {scheme: https}}
    password: {basicAuth: {users: ["ann:do-not-print-this"]}}
    strip: {stripPrefix: {prefixes: [/v1]}}
    secure: {headers: {frameDeny: true, stsSeconds: 600, customResponseHeaders: {Server: ""}, accessControlAllowOriginList: ["https://app.example.com"]}}
    limits: {chain: {middlewares: [rate, flight]}}
    rate: {rateLimit: {average: 10, burst: 20}}
    flight: {inFlightReq: {amount: 5, sourceCriterion: {ipStrategy: {depth: 1}}}}
    breaker: {circuitBreaker: {expression: "NetworkErrorRatio() > 0.30"}}
    moved: {redirectRegex: {regex: "^https://old.example.com/(.*)", replacement: "https://new.example.com/$1", permanent: true}}
  services:
    split: {weighted: {services: [{name: items, weight: 3}, {name: next, weight: 1}]}}
    items: {loadBalancer: {servers: [{url: "http://10.0.0.1:8000/"}], healthCheck: {path: /health, interval: 10s}}}
    next: {loadBalancer: {servers: [{url: "http://10.0.0.2:8000/"}]}}
`, "'", "`"))
	d, err := readTraefik(yaml)
	text := made(t, d, err)
	wants(t, text,
		"- {address: ':80', redirect: https}",
		"health: {path: /health, interval: 10s, timeout: 5s}",
		"split: [{service: next-2, weight: 25%}]", "breaker: {failures: 30%}",
		"limit: {requests: 36020, burst: {rate: 10/s, size: 20}, concurrent: 5, by: address}",
		"- {path: /api/*, host: api.example.com, methods: [TRACE], respond: {status: 404}}",        // no other router has it
		"- {path: /ping/*, host: [staff.example.com, old.example.com], service: next, auth: none}", // by its priority
		"- {path: /*, host: old.example.com, redirect: {to: 'https://new.example.com/{path.*}', status: \"301\"}, auth: none}",
		"- path: /v1/*", "strip: /v1", "auth: required", "response: {headers: {remove: [Server], set: {Strict-Transport-Security: max-age=600, X-Frame-Options: DENY}}}",
		"cors: {origins: ['https://app.example.com']}",
	)
	if strings.Contains(text, "do-not-print-this") {
		t.Errorf("a credential is in\n%s", text)
	}
	if got := protection(d); !slices.Contains(got, "basicAuth") {
		t.Errorf("basicAuth is not in %q", got)
	}

	toml := write(t, "dynamic.toml", `[http.routers.items]
  rule = "Host(`+"`a.example.com`, `b.example.com`"+`)"
  service = "items"
[[http.services.items.loadBalancer.servers]]
  url = "http://10.0.0.1:8000"
[[http.services.items.loadBalancer.servers]]
  url = "http://10.0.0.2:8000"
[tcp.routers.database]
  rule = "HostSNI(`+"`*`"+`)"
`)
	d, err = readTraefik(toml)
	wants(t, made(t, d, err),
		"items: {upstreams: ['http://10.0.0.1:8000', 'http://10.0.0.2:8000'], timeout: {request: 1h, idle: 1d}}",
		"- {path: /*, host: [a.example.com, b.example.com], service: items, auth: none}",
		"# dynamic.toml:8: tcp: sluice forwards HTTP only",
	)

	t.Setenv("SHOP", "shop.example.com")
	d, err = readTraefik(write(t, "template.yml", `http:
  routers: {shop: {rule: "Host(`+"`{{ env \"SHOP\" }}`"+`)", service: shop}}
  services: {shop: {loadBalancer: {preservePath: true, servers: [{url: "http://{{env "SHOP_ADDRESS"}}:8000/v1"}]}}}
`))
	wants(t, made(t, d, err), "shop: {upstreams: ['http://shop-address.invalid:8000/v1'], timeout: {request: 1h, idle: 1d}}", "- {path: /*, host: shop.example.com, service: shop, auth: none}")

	compose := write(t, "compose.yaml", `services:
  traefik: {image: traefik, command: ["--entrypoints.web.address=:8888"]}
  shop:
    image: shop
    labels:
      - "traefik.http.routers.shop.rule=Host(`+"`shop.${SHOP_DOMAIN}`"+`)"
      - "traefik.http.services.shop.loadbalancer.server.port=3000"
  hidden: {labels: {traefik.enable: "false", traefik.http.routers.hidden.rule: "Host(`+"`hidden`"+`)"}}
`)
	if err := os.WriteFile(filepath.Join(filepath.Dir(compose), ".env"), []byte("SHOP_DOMAIN='example.com'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err = readTraefik(compose)
	wants(t, made(t, d, err),
		"- {address: ':8888'}",
		"shop: {upstreams: ['http://shop:3000'], timeout: {request: 1h, idle: 1d}}",
		"- {path: /*, host: shop.example.com, service: shop, auth: none}")
}

func TestTraefikObjects(t *testing.T) {
	file := write(t, "routes.yaml", strings.ReplaceAll(`apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata: {name: limits}
spec: {rateLimit: {average: 10}}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: shop, namespace: web}
spec:
  entryPoints: [web]
  routes:
    - {kind: Rule, match: "Host('shop.example.com')", services: [{name: shop, port: 8080, namespace: web}], middlewares: [{name: limits}]}
    - kind: Rule
      match: Host('shop.example.com') && PathPrefix('/api')
      services: [{name: api, port: 80, weight: 9}, {name: next, port: 80, weight: 1}]
`, "'", "`"))
	d, err := readTraefik(file)
	wants(t, made(t, d, err),
		"shop-8080: {upstreams: ['http://shop.web.svc:8080'], timeout: {request: 1h, idle: 1d}}",
		"limit: {requests: 36001, burst: {rate: 10/s, size: 1}, by: address}",
		"- {path: /api/*, host: shop.example.com, service: api-80, split: [{service: next-80, weight: 10%}], auth: none}")
}

func TestTraefikObjectsWithAnAnchorInItself(t *testing.T) {
	file := write(t, "routes.yaml", "apiVersion: traefik.io/v1alpha1\nkind: IngressRoute\nmetadata: {name: shop}\n"+
		"spec: {routes: [{match: 'Path(`/`)'}], tls: &a {again: *a}}\n")
	if _, err := readTraefik(file); err == nil || !strings.Contains(err.Error(), "contains itself") {
		t.Errorf("%v, want an error about the anchor", err)
	}
}

// TestNginx has what the comparison with a running nginx does not: what is not carried over, and protection that must
// not be lost.
func TestNginx(t *testing.T) {
	file := write(t, "nginx.conf", `events {}
http {
	sendfile on; gzip on;
	limit_req_zone $binary_remote_addr zone=slow:10m rate=5r/s;
	limit_req_zone $http_x_user zone=users:10m rate=5r/s;
	server { listen 80; server_name a.example.com; return 301 https://$host$request_uri; }
	server {
		listen 443 ssl; server_name a.example.com;
		ssl_certificate missing.crt; ssl_certificate_key missing.key;
		ssl_client_certificate ca.pem; ssl_crl ca.crl; ssl_verify_client optional;
		location / { proxy_pass http://10.0.0.1:8000; limit_req zone=slow burst=10 nodelay; }
		location /staff/ { proxy_pass http://10.0.0.1:8000; auth_basic "Staff"; sub_filter a b; }
		location /partners/ { if ($ssl_client_verify != SUCCESS) { return 403; } proxy_pass https://10.0.0.2; proxy_ssl_certificate gw.pem; proxy_ssl_certificate_key gw.key; }
		location /users/ { proxy_pass http://10.0.0.1:8000; limit_req zone=users; }
		location /files/ { alias /srv/files/; auth_basic "Files"; }
		location /staff { return 301 $scheme://$host/staff/; }
		location ~ \.php$ { fastcgi_pass 127.0.0.1:9000; }
		location ~ /\.git { deny all; }
		location /hooks/ { if ($arg_token != do-not-print-this) { return 403; } proxy_pass http://10.0.0.3; }
		location /api/store/ { proxy_pass http://10.0.0.3; }
		location /item/ { rewrite ^/item/(.*)$ /item?id=$1 break; proxy_pass http://10.0.0.3; }
		location /fields/ {
			proxy_set_header X-Real-IP $remote_addr; proxy_set_header X-Forwarded-Port $server_port; proxy_pass http://10.0.0.3;
			expires 1h;
			if ($request_method = OPTIONS) { add_header Access-Control-Allow-Origin https://app.example.com; return 204; }
			add_header Access-Control-Allow-Origin https://app.example.com always;
		}
		location ~ ^/api/[1-9]\d*/ { proxy_pass http://10.0.0.4; }
		location /tools/ { include conf.d/missing.conf; proxy_pass http://10.0.0.3; }
	}
	server { listen 127.0.0.1:8081; location / { proxy_pass http://10.0.0.9; } }
}
`)
	d, err := nginx.Read(file, "")
	text := made(t, d, err)
	wants(t, text,
		"compress: {mode: on, types: [text/html]}", // once, because all routes have it
		"- {address: ':80', redirect: https}", "client: {ca: ca.pem, crl: ca.crl, mode: optional, subject: common_name}",
		"# nginx.conf:15: location /files/ {...}: sluice serves no files",
		"- {path: /staff/*, service: 10.0.0.1-8000, auth: required, require: ['import:review'], max_body: 1MiB}",
		"- {path: /partners/*, service: 10.0.0.2, auth: required, max_body: 1MiB}", "# nginx.conf:12: sub_filter a b: sluice does not change texts in bodies; for JSON see response.body",
		"tls: {cert: gw.pem, key: gw.key, insecure_skip_verify: true}",
		"- {path: /staff, redirect: {to: /staff/, status: \"301\"}}", "- {path: /files/*, respond: {status: 404}}",
		"limit: {requests: 18011, burst: {rate: 5/s, size: 11}, by: address}",
		"- {path: /api/store/*, service: 10.0.0.3, auth: none, max_body: 1MiB}", // its name is no number
		`set_headers: {X-Forwarded-Port: "443"}`,
		"request: {path: /item, query: {set: {id: '{path.*}'}}}",
		"# nginx.conf:24: expires 1h: errors of the service get this, too, so clients may cache them",
		"- {path: '/api/{part2}/*', service: 10.0.0.4, auth: none, max_body: 1MiB}",
	)
	want := []string{"auth_basic Staff", "if $arg_token …", "include conf.d/missing.conf", "limit_req zone=users", "location ~ /\\.git {...}"}
	got := protection(d)
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("protection that is lost: %q, want %q, in\n%s", got, want, text)
	}
	if strings.Contains(text, "do-not-print-this") {
		t.Errorf("a credential is in\n%s", text)
	}
	if strings.Contains(text, "10.0.0.9") {
		t.Errorf("a server for this machine alone would serve everybody:\n%s", text)
	}
	shared := write(t, "nginx.conf", `limit_req_zone $binary_remote_addr zone=all:1m rate=2r/s;
		server { limit_req zone=all; location / { proxy_pass http://10.0.0.1; } location /a/ { proxy_pass http://10.0.0.2; } }`)
	d, err = nginx.Read(shared, "")
	wants(t, made(t, d, err), "limits: {anonymous: {requests: 1000000000}, address: {requests: 7201, burst: {rate: 2/s, size: 1}}}", "- {path: /a/*, service: 10.0.0.2, auth: none, max_body: 1MiB}")

	for trusted, want := range map[string]string{
		"": "- {address: ':80'}",
		"set_real_ip_from 10.0.0.0/8; real_ip_header X-Forwarded-For;": "- {address: ':80', trusted_proxies: [10.0.0.0/8], trusted_headers: [X-Forwarded-For, X-Forwarded-Proto]}",
	} {
		d, err = nginx.Read(write(t, "nginx.conf", trusted+`server { location / { proxy_set_header X-Forwarded-Proto $http_x_forwarded_proto; proxy_pass http://10.0.0.1; } }`), "")
		text := made(t, d, err)
		wants(t, text, want)
		if remark := strings.Contains(text, "the networks of your load balancer"); remark != (trusted == "") {
			t.Errorf("%q: a remark about the load balancer: %v\n%s", trusted, remark, text)
		}
	}

	d, err = nginx.Read(file, "8081")
	wants(t, made(t, d, err), "- {address: '127.0.0.1:8081'}", "10.0.0.9: {upstreams: ['http://10.0.0.9'], host: 10.0.0.9}")
	for name, text := range map[string]string{"open": "server {", "closed": "}", "empty": "", "deep": strings.Repeat("a {", 5000), "if": "server { if () { } }"} {
		if d, err := nginx.Read(write(t, name, text), ""); err == nil {
			made(t, d, err)
		}
	}
}

// TestFilesAsPeopleSaveThem imports the same configuration from files that differ in encoding and ends of lines.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	windows := func(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }
	utf16le := func(text string) string {
		out := "\xff\xfe"
		for _, unit := range utf16.Encode([]rune(text)) {
			out += string([]byte{byte(unit), byte(unit >> 8)})
		}
		return out
	}
	for product, c := range map[string]struct {
		text string // with a comment that is not ASCII
		read func(file string) (*draft.Draft, error)
	}{
		"nginx.conf": {"# gr\u00fc\u00dfe\nserver {\n\tlisten 80;\n\tlocation / { proxy_pass http://10.0.0.1; }\n}\n", func(file string) (*draft.Draft, error) { return nginx.Read(file, "") }},
		"kong.yaml":  {"# gr\u00fc\u00dfe\n_format_version: \"3.0\"\nservices:\n- url: http://10.0.0.1\n  routes: [{paths: [/]}]\n", kong.Read},
		"d.toml":     {"# gr\u00fc\u00dfe\n[http.routers.a]\nrule = \"PathPrefix(`/`)\"\nservice = \"s\"\n[[http.services.s.loadBalancer.servers]]\nurl = \"http://10.0.0.1\"\n", readTraefik},
	} {
		for name, text := range map[string]string{
			"plain": c.text, "with a mark": "\ufeff" + c.text, "from Windows": windows(c.text), "UTF-16": utf16le(windows(c.text)),
			"without a last line feed": strings.TrimSuffix(c.text, "\n"),
		} {
			d, err := c.read(write(t, product, text))
			if err != nil {
				t.Errorf("%s, %s: %v", product, name, err)
				continue
			}
			if services, routes, remarks := d.Count(); services != 1 || routes != 1 || len(remarks) > 0 {
				t.Errorf("%s, %s: %d services, %d routes, %v", product, name, services, routes, remarks)
			}
		}
		for name, text := range map[string]string{
			"UTF-16 without a mark": utf16le(c.text)[2:], "Windows-1252": strings.ReplaceAll(c.text, "\u00fc", "\xfc"),
		} {
			_, err := c.read(write(t, product, text))
			wantEncodingError(t, name, err, product)
		}
		file := write(t, product, c.text)
		writeBeside(t, file, ".env", "HOST=b\xfcro\n")
		_, err := c.read(file)
		wantEncodingError(t, "beside "+product, err, ".env")
	}
}

func TestAnIncludedFileInAWrongEncodingEndsTheImport(t *testing.T) {
	for _, include := range []string{"staff.inc", "*.inc"} {
		file := write(t, "nginx.conf", "server { location / { include "+include+"; proxy_pass http://10.0.0.1; } }\n")
		writeBeside(t, file, "staff.inc", "allow 192.0.2.1; # B\xfcro\ndeny all;\n")
		_, err := nginx.Read(file, "")
		wantEncodingError(t, include, err, "staff.inc")
	}
}

func writeBeside(t *testing.T, file, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func wantEncodingError(t *testing.T, name string, err error, file string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), file+": line 1: ") || !strings.Contains(err.Error(), "as UTF-8") {
		t.Errorf("%s: got %v, want the first line of %s, and how to save it", name, err, file)
	}
}

// TestDamagedFiles imports files with mistakes. There is an error or a configuration that loads.
func TestDamagedFiles(t *testing.T) {
	long.Test(t)
	random := rand.New(rand.NewPCG(5, 6))
	for product, c := range map[string]struct {
		text string
		read func(file string) (*draft.Draft, error)
	}{
		"nginx.conf": {`map $http_x $v { default a; "~b" b; } split_clients $remote_addr $w { 10% a; * b; }
			limit_req_zone $remote_addr zone=z:1m rate=1r/s; upstream a { server h:1 weight=2 max_fails=1; server unix:/x backup; }
			server { listen 80 default_server; server_name a.x ~^b; error_page 404 /e.html; if ($host = b) { return 301 https://c$request_uri; } rewrite ^/r/(.*)$ /$1 last;
			location = /e.html { root /x; } location ~ ^/(a|b)/(\d+)$ { proxy_pass http://$w/$2; } location /l/ { limit_req zone=z burst=1; limit_except GET { deny all; } proxy_pass http://$v; }
			location /t/ { try_files $uri @n; if ($v) { set $a $1; rewrite ^/t/(.+) /l/$1?a=b last; } mirror /l/; location ~ /x { deny all; } } location @n { error_page 418 = @n; return 418; }
			location / { expires 1h; gzip on; gzip_types *; add_header A b always; add_header Access-Control-Allow-Origin *; proxy_redirect http://a/ /; proxy_pass http://a; allow 10.0.0.0/8; deny all; } }`,
			func(file string) (*draft.Draft, error) { return nginx.Read(file, "") }},
		"kong.yaml": {`{_format_version: "1.1", services: [{name: a, url: "http://u/x", retries: 1, routes: [{name: r, hosts: ["a.x", "*.b"], paths: [/a, "/b/\\d+"], methods: [GET], headers: {x: [y]}}],
			plugins: [{name: canary, config: {percentage: 5, upstream_host: c}}, {name: cors, config: {origins: ["https?://a.x$"], credentials: true}}, {name: rate-limiting, config: {minute: 5, hour: 6, day: 7}},
			{name: request-transformer, config: {replace: {uri: "/$(uri_captures.a)"}, add: {body: ["a:b"]}}}, {name: request-termination, config: {message: "\u0007"}}]}],
			upstreams: [{name: u, targets: [{target: "h:1", weight: 5}, {target: h}], healthchecks: {active: {healthy: {interval: 1}}}}], consumers: [{username: a, plugins: [{name: acl}]}]}`, kong.Read},
		"d.yaml": {"{http: {routers: {a: {rule: \"Host(`a.x`) && !(PathPrefix(`/a`) || Method(`GET`))\", service: w, middlewares: [m, s], priority: 5, tls: {certResolver: le}}}, " +
			"middlewares: {m: {headers: {stsSeconds: 5, customRequestHeaders: {A: b}}}, s: {stripPrefixRegex: {regex: [\"/a/[0-9]+\"]}, inFlightReq: {amount: 5}, redirectRegex: {regex: \"^http://a.x/(.*)\", replacement: \"https://b/$1\"}}}, " +
			"services: {w: {weighted: {services: [{name: l, weight: 3}, {name: l2}]}}, l: {loadBalancer: {servers: [{url: \"http://h\"}]}}, l2: {mirroring: {service: l}}}}}", readTraefik},
	} {
		file := write(t, product, c.text)
		if d, err := c.read(file); err != nil {
			t.Errorf("%s without a mistake: %v", product, err)
		} else {
			made(t, d, err)
		}
		for range 60 {
			text := []byte(c.text)
			for range 1 + random.IntN(3) {
				i := random.IntN(len(text) - 20)
				if random.IntN(2) == 0 {
					text = slices.Delete(text, i, i+1+random.IntN(12))
				} else {
					text[i] = " {}[]();:,\"'$/*~=\x07"[random.IntN(18)]
				}
			}
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			d, err := c.read(file)
			if err != nil {
				continue
			}
			if _, err := d.Text(file+".yaml", nothing); err != nil {
				t.Errorf("%s: %v, from\n%s", product, err, text)
			}
		}
	}
}

// TestArrange compares the choice of sluice's router with that of the first route that matches, for random routes.
func TestArrange(t *testing.T) {
	long.Test(t)
	random := rand.New(rand.NewPCG(3, 4))
	one := func(of ...string) string { return of[random.IntN(len(of))] }
	for range 500 {
		var elements []*draft.Element[conf.Route]
		var first []conf.Route
		for i := range 2 + random.IntN(4) {
			e := &draft.Element[conf.Route]{Value: conf.Route{Hosts: conf.OneHost(one("", "", "a.x", "*.x")), Path: one("/*", "/a/*", "/a", "/{p}", "/{p}/b", "/a/b/*", "/{p}/*"), Name: strconv.Itoa(i)}}
			if random.IntN(4) == 0 {
				e.Value.Methods = []string{one("PUT", "POST")}
			}
			if random.IntN(4) == 0 {
				e.Value.Headers = map[string]string{one("X-A", "X-B"): one("1", "*")}
			}
			elements = append(elements, e)
			first = append(first, e.Value)
		}
		arranged, _ := draft.Arrange(elements)
		var specs []conf.Route
		for _, e := range arranged {
			specs = append(specs, e.Value)
		}
		var file conf.Document
		for _, r := range specs {
			r.Name, r.Respond = "", &conf.Respond{Status: 204}
			file.Routes = append(file.Routes, r)
		}
		if _, problems := conf.LoadText("f", must.Get(yaml.Marshal(conf.Part(file))), nil); problems.Err() != nil {
			t.Fatalf("%v, from %v", problems.Err(), first)
		}
		chosen := router.Compile(specs)
		for range 20 {
			host, path, method := one("a.x", "b.x", "other"), one("/", "/a", "/a/b", "/c", "/c/b", "/a/b/c"), one("GET", "PUT", "POST")
			h := http.Header{}
			for _, name := range []string{"X-A", "X-B"} {
				if random.IntN(2) == 0 {
					h.Set(name, one("1", "2"))
				}
			}
			want := ""
			for i, s := range first {
				if router.Compile([]conf.Route{s}).Match(host, path, method, h, new(router.Match)) == router.Found {
					want = strconv.Itoa(i)
					break
				}
			}
			got := ""
			var m router.Match
			if chosen.Match(host, path, method, h, &m) == router.Found {
				got = arranged[m.Candidates()[0]].Value.Name
			}
			if got != want {
				t.Fatalf("%s %s%s %v: route %q, want %q\nof %+v\narranged %+v", method, host, path, h, got, want, first, specs)
			}
		}
	}
}

func TestOpenAPI(t *testing.T) {
	document := "\ufeff" + `{"openapi": "3.1.0", "info": {"title": "Items \ud83d\ude00", "version": "1"}, "servers": [{"url": "/api"}],
	 "paths": {"/items/{item_id}": {"get": {"security": [{"bearer": []}], "responses": {}}, "delete": {"security": [{"bearer": []}], "responses": {}}},
	           "/health": {"get": {"responses": {}}}, "/files/{file_path}": {"get": {"responses": {}}}}}`
	probed := openapi.Probed{HealthChecks: []string{"/livez"}}
	d, _, err := openapi.Read("http://127.0.0.1:8000/openapi.json", []byte(document), probed)
	wants(t, made(t, d, err),
		"Items: {upstreams: ['http://127.0.0.1:8000'], openapi: {url: auto, undocumented: pass}}",
		"- {path: '/api/items/{item_id}', service: Items, auth: none}",
		"- {path: /api/health, service: Items, auth: none, max_body: 1B, cost: 0}",
		"- {path: /api/health/, service: Items, auth: none, max_body: 1B, cost: 0}",
		"- {path: /livez, service: Items, auth: none, max_body: 1B, cost: 0}",
		"- {path: /api/files/*, service: Items, auth: none}",
		"- {path: /*, service: Items, auth: none}")

	// Nothing says that the service of a file checks credentials itself.
	file := filepath.Join(t.TempDir(), "openapi.json")
	if err := os.WriteFile(file, []byte(document), 0o600); err != nil {
		t.Fatal(err)
	}
	d, _, err = openapi.Read(file, []byte(document), openapi.Probed{})
	wants(t, made(t, d, err), "- {path: '/api/items/{item_id}', service: Items}", "- {path: /*, service: Items}")

	if _, _, err := openapi.Read("old.json", []byte(`{"swagger": "2.0"}`), openapi.Probed{}); err == nil || !strings.Contains(err.Error(), "Swagger 2.0") {
		t.Errorf("a Swagger document: %v", err)
	}
}

func TestPathsOfExpressions(t *testing.T) {
	for expression, want := range map[string]string{
		`^/api/`: "/api/*", `^/api(/|$)`: "/api/*", `^/(a|b)/x$`: "/a/x /b/x", `^/users/[^/]+$`: "/users/{part2}", `^/v[12]/.*`: "/v1/* /v2/*",
		`^/`: "/*", `^/users/(?<id>[^/]+)$`: "/users/{id}", `^/\d+/x$`: "/{part1}/x", `\.php$`: "", `/api`: "/api/*", `^/a.*b$`: "", `^/(docs|openapi.json)$`: "/docs /openapi.json", `^/\.`: "", `^/img-[0-9]+`: "", `(`: "",
	} {
		patterns, _, ok := draft.Paths(expression)
		if !ok {
			patterns = nil
		}
		if got := strings.Join(patterns, " "); got != want {
			t.Errorf("%s: %q, want %q", expression, got, want)
		}
	}
}

// TestIPLists compares the lists with the rules that they are made from: the first rule that has an address decides.
func TestIPLists(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	address := func() netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(random.IntN(256))}) }
	within := func(list []conf.Prefix, a netip.Addr) bool {
		return slices.ContainsFunc(list, func(p conf.Prefix) bool { return p.Contains(a) })
	}
	for range 500 {
		var rules []draft.AccessRule
		for range random.IntN(6) {
			rules = append(rules, draft.AccessRule{Allow: random.IntN(2) == 0, Network: netip.PrefixFrom(address(), 24+random.IntN(9)).Masked()})
		}
		if random.IntN(2) == 0 {
			rules = append(rules, draft.Nobody...)
		}
		var route conf.Route
		draft.Restrict(&route, rules)
		draft.Restrict(&route, nil) // changes nothing
		lists := route.IP
		for range 50 {
			a := address()
			want := true
			if i := slices.IndexFunc(rules, func(r draft.AccessRule) bool { return r.Network.Contains(a) }); i >= 0 {
				want = rules[i].Allow
			}
			if got := !within(lists.Deny, a) || within(lists.Allow, a); got != want {
				t.Fatalf("%v: admitted %v, want %v; rules %v, lists %v", a, got, want, rules, lists)
			}
		}
	}
}

func TestAFileAlwaysGivesTheSameRemarks(t *testing.T) {
	for _, text := range []string{
		`server { location / { rewrite ^ /x?a=$p&b=$q&c=$r break; proxy_pass http://app; } }`,
		kongApp + `  routes: [{paths: [/]}]
  plugins:
  - name: response-transformer
    config: {add: {headers: ["Access-Control-A:1", "Access-Control-B:2", "Access-Control-C:3"]}}`,
	} {
		orders := map[string]bool{}
		for range 30 {
			d, err := imported(t, text)
			if err != nil {
				t.Fatal(err)
			}
			var reasons []string
			for _, r := range d.Routes[0].Remarks {
				reasons = append(reasons, r.Why)
			}
			orders[strings.Join(reasons, "\n")] = true
		}
		if len(orders) != 1 || orders[""] {
			t.Errorf("%s\nhas these remarks, want some in one order: %v", text, orders)
		}
	}
}
