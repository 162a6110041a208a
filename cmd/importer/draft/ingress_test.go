package draft_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/cmd/importer/ingress"
	"sluice/conf"
	"sluice/conf/conftest"
)

// anIngress returns an Ingress for a path of the host a.example, with annotations in YAML whose N/ is the prefix of
// ingress-nginx.
func anIngress(name, path, annotations string) string {
	return fmt.Sprintf(`---
kind: Ingress
metadata: {name: %s, namespace: shop, annotations: {%s}}
spec:
  rules:
    - host: a.example
      http: {paths: [{path: %q, pathType: Prefix, backend: {service: {name: app, port: {number: 80}}}}]}
`, name, strings.ReplaceAll(annotations, "N/", "nginx.ingress.kubernetes.io/"), path)
}

// importIngress returns the text of the draft for objects, and its routes by their paths.
func importIngress(t *testing.T, objects string) (string, map[string]conf.Route) {
	t.Helper()
	d, err := ingress.Read(write(t, "ingress.yaml", objects), nil)
	text := made(t, d, err)
	doc, problems := conf.LoadText("sluice.yaml", []byte(text), os.LookupEnv)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	routes := map[string]conf.Route{}
	for _, r := range doc.Routes {
		routes[r.Path] = r
	}
	return text, routes
}

func TestIngress(t *testing.T) {
	d, err := ingress.Read("../ingress/testdata/shop.yaml", nil)
	text := made(t, d, err)
	wants(t, text,
		`- {address: ':8443', tls: {certificates: [{cert: /etc/tls/shop/tls.crt, key: /etc/tls/shop/tls.key}]}}`,
		`items.shop.svc: {upstreams: ['http://items.shop.svc:80'], host: items.internal}`,
		`staff.shop.svc: {upstreams: ['https://staff.shop.svc:443'], tls: {insecure_skip_verify: true}}`,
		`web.shop.svc: {upstreams: ['http://web.shop.svc:8000'], sticky: pod, timeout: {request: 2m, idle: 2m}}`,
		`orders.shop.svc: {upstreams: ['http://orders.shop.svc:9000'], protocol: h2c}`,
		`- path: /items/*`, `strip: /items`, `set_headers: {X-Forwarded-Prefix: /items}`,
		`split: [{service: items-next.shop.svc, weight: 10%, headers: {X-Next: always}}]`,
		`limit: {requests: 36051, burst: {rate: 10/s, size: 51}, concurrent: 4, by: address}`,
		`cors: {origins: ['https://shop.example.com'], methods: [GET, POST], headers: [Authorization], credentials: true}`,
		`- path: /staff/*`, `- path: /status`, `ip: {deny: [0.0.0.0/0, '::/0'], allow: [10.0.0.0/8, 192.0.2.7/32]}`,
		`max_body: 8MiB`, `set_headers: {X-Shop: yes}`,
		`response: {headers: {set: {Strict-Transport-Security: max-age=31536000; includeSubDomains, X-Frame-Options: DENY}}}`,
		`- {path: /, host: shop.example.com, redirect: {to: /home, status: "302"}}`,
		`- {path: /*, host: www.shop.example.com, redirect: {to: 'https://shop.example.com{path}', status: "308"}}`,
		`- {path: /*, host: [old.example.com, older.example.com], redirect: {to: 'https://shop.example.com/', status: "301"}}`,
	)
	if strings.Contains(text, "- {path: /*, service:") || strings.Contains(text, "- {path: /*, redirect:") {
		t.Errorf("a host gets the requests of all others:\n%s", text)
	}
}

func TestIngressAsksItsAuthorizer(t *testing.T) {
	text, routes := importIngress(t, anIngress("staff", "/", `N/auth-url: "http://sso.auth.svc/oauth2/auth", `+
		`N/auth-signin: "https://login.example.com/start", N/auth-response-headers: "Remote-User,X-Email"`))
	doc := conftest.Document(t, text)
	a := doc.Authorizers[routes["/*"].Authorizer]
	got := fmt.Sprint(doc.Services[a.Service].Upstreams[0].URL, a.Path, a.CopyHeaders, a.Cookies, a.SignIn)
	want := "http://sso.auth.svc/oauth2/auth[Remote-User X-Email] [*]" +
		"https://login.example.com/start?rd={scheme}://{host}{uri}"
	if got != want || routes["/*"].Auth != "none" {
		t.Errorf("got %s, want %s, from\n%s", got, want, text)
	}
}

func TestIngressIgnoresHarmlessAnnotationsOfOtherControllers(t *testing.T) {
	const harbor = `ingress.kubernetes.io/ssl-redirect: "true", ingress.kubernetes.io/proxy-body-size: "0", ` +
		`N/ssl-redirect: "true", N/proxy-body-size: "0"`
	for annotations, remarked := range map[string]bool{harbor: false, `haproxy.org/timeout-server: 60s`: true} {
		text, routes := importIngress(t, anIngress("registry", "/", annotations))
		if routes["/*"].Auth != "none" || strings.Contains(text, "another controller") != remarked {
			t.Errorf("%s:\n%s", annotations, text)
		}
	}
}

func TestIngressClosesWhatItDoesNotUnderstand(t *testing.T) {
	open := anIngress("open", "/", "example.com/team: shop, cert-manager.io/issuer: x, N/proxy-buffering: 'on'")
	for annotation, wholeHost := range map[string]bool{
		`N/auth-type: basic, N/auth-secret: staff`:                             false,
		`N/auth-url: "https://$host/oauth2/auth"`:                              false,
		`N/enable-modsecurity: "true"`:                                         false,
		`N/modsecurity-snippet: SecRuleEngine On`:                              false,
		`N/of-next-year: "1"`:                                                  false,
		`N/denylist-source-range: office`:                                      false,
		`N/configuration-snippet: "access_by_lua_block { ngx.exit(403) }"`:     false,
		`N/configuration-snippet: "include /etc/nginx/staff.conf;"`:            false,
		`N/configuration-snippet: "deny all; }{"`:                              false,
		`traefik.ingress.kubernetes.io/router.middlewares: staff@kubernetes`:   false,
		`konghq.com/plugins: key-auth`:                                         false,
		`alb.ingress.kubernetes.io/auth-type: oidc`:                            false,
		`ingress.kubernetes.io/auth-url: "http://a", N/auth-realm: "http://a"`: false,
		`ingress.kubernetes.io/auth-type: basic`:                               false,
		`N/ssl-passthrough: "true"`:                                            true,
		`N/auth-tls-match-cn: CN=staff`:                                        true,
		`N/server-snippet: "auth_basic staff;"`:                                true,
	} {
		text, routes := importIngress(t, open+anIngress("staff", "/staff", annotation))
		staff, separate := routes["/staff/*"]
		if !separate {
			staff = routes["/*"]
		}
		if staff.Auth != "required" || (routes["/*"].Auth == "required") != wholeHost ||
			!strings.Contains(text, "PROTECTION: ingress.yaml:") {
			t.Errorf("%s:\n%s", annotation, text)
		}
	}
}

func TestIngressListensWhereTheControllerDid(t *testing.T) {
	const settings = "kind: ConfigMap\nmetadata: {name: ingress-nginx-controller}\ndata: {bind-address: '10.0.0.5, ::1,'}\n"
	text, _ := importIngress(t, settings+anIngress("a", "/a", ""))
	wants(t, text, "- {address: '10.0.0.5:8080'}", "- {address: '[::1]:8080'}")
}

func TestIngressTakesTheControllersSettings(t *testing.T) {
	const settings = "kind: ConfigMap\nmetadata: {name: ingress-nginx-controller}\ndata: {%s}\n"
	objects := anIngress("a", "/a", "") + anIngress("b", "/b", "N/proxy-body-size: 2m")
	text, routes := importIngress(t, fmt.Sprintf(settings, "proxy-body-size: 5m, whitelist-source-range: 10.0.0.0/8")+objects)
	if a, b := routes["/a/*"], routes["/b/*"]; a.MaxBody != 5<<20 || b.MaxBody != 2<<20 || len(b.IP.Allow) != 1 {
		t.Errorf("the ConfigMap is not the default:\n%s", text)
	}
	for _, setting := range []string{"global-auth-url: 'http://auth'", "block-cidrs: 10.0.0.0/8"} {
		if text, routes := importIngress(t, fmt.Sprintf(settings, setting)+objects); routes["/b/*"].Auth != "required" {
			t.Errorf("%s does not close the routes:\n%s", setting, text)
		}
	}
}

func TestIngressWithoutACertificateOrAPort(t *testing.T) {
	named := strings.Replace(anIngress("named", "/named", ""), "number: 80", "name: http", 1)
	text, routes := importIngress(t, anIngress("a", "/", `N/force-ssl-redirect: "true"`)+named)
	if r := routes["/*"]; !r.HTTPSOnly || r.Service == "" || !strings.Contains(text, "trusted_proxies") {
		t.Errorf("behind a load balancer with the certificate:\n%s", text)
	}
	if r := routes["/named/*"].Respond; r == nil || r.Status != http.StatusServiceUnavailable {
		t.Errorf("requests for a port without a number go elsewhere:\n%s", text)
	}
}

func TestIngressOfTwoWithOnePathTheOlderCounts(t *testing.T) {
	dated := func(year, annotations string) string {
		return strings.Replace(anIngress("of"+year, "/a", annotations), "metadata: {",
			"metadata: {creationTimestamp: '"+year+"-01-01T00:00:00Z', ", 1)
	}
	text, routes := importIngress(t, dated("2025", "")+dated("2024", "N/auth-type: basic"))
	if routes["/a/*"].Auth != "required" || !strings.Contains(text, "of2024 has the same path") {
		t.Error(text)
	}
}

func TestIngressKeepsClassesApart(t *testing.T) {
	folder := t.TempDir()
	for _, class := range []string{"public", "internal"} {
		list := `{"kind": "List", "items": [{"kind": "Ingress", "metadata": {"name": "a"}, "spec": {"ingressClassName": "` +
			class + `", "defaultBackend": {"service": {"name": "` + class + `", "port": {"number": 80}}}}}]}`
		if err := os.WriteFile(filepath.Join(folder, class+".json"), []byte(list), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, classes := range [][]string{nil, {"pubic"}} {
		if _, err := ingress.Read(folder, classes); err == nil || !strings.Contains(err.Error(), `["internal" "public"]`) {
			t.Errorf("%q: %v", classes, err)
		}
	}
	d, err := ingress.Read(folder, []string{"public"})
	text := made(t, d, err)
	wants(t, text, `- {path: /*, service: public, auth: none, max_body: 1MiB}`)
	if strings.Contains(text, "internal") {
		t.Error(text)
	}
}

func TestIngressSaysWhatIsWrongWithAFile(t *testing.T) {
	for text, want := range map[string][]string{
		"kind: Service\n": {"there is no Ingress", "kubectl get"},
		"{{- if .Values.ingress }}\nkind: Ingress\nmetadata: {{ include \"x\" . }}\n": {"helm template"},
		anIngress("a", "/", "") + "---\nkind: Ingress\nspec: 1\n\tx: 1\n":             {"ingress.yaml:11"},
	} {
		_, err := ingress.Read(write(t, "ingress.yaml", text), nil)
		if err == nil || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(err.Error(), w) }) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// The time for each Ingress must not depend on their number.
func BenchmarkIngresses(b *testing.B) {
	for _, n := range []int{300, 4800} {
		var objects strings.Builder
		for i := range n {
			name := "app-" + strconv.Itoa(i)
			fmt.Fprintf(&objects, "---\nkind: Ingress\nmetadata: {name: %s}\nspec: {rules: [{host: %[1]s.example.com, "+
				"http: {paths: [{path: /, backend: {service: {name: %[1]s, port: {number: 80}}}}]}}]}\n", name)
		}
		file := filepath.Join(b.TempDir(), "ingresses.yaml")
		if err := os.WriteFile(file, []byte(objects.String()), 0o600); err != nil {
			b.Fatal(err)
		}
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			for b.Loop() {
				if d, err := ingress.Read(file, nil); err != nil || len(d.Services) != n {
					b.Fatalf("the import has the error %v, or not %d services", err, n)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/ingress")
		})
	}
}

func TestAGRPCIngressTakesItsSettingsFromSnippetsAndAnnotations(t *testing.T) {
	for annotations, want := range map[string]string{
		`N/configuration-snippet: "grpc_next_upstream off;"`:                                       "attempts: 1",
		`N/configuration-snippet: "grpc_next_upstream_tries 5;"`:                                   "attempts: 5",
		`N/proxy-next-upstream-tries: "4"`:                                                         "attempts: 4",
		`N/proxy-next-upstream-tries: "4", N/proxy-next-upstream: "off"`:                           "attempts: 1",
		`N/proxy-next-upstream-tries: "4", N/configuration-snippet: "grpc_next_upstream_tries 5;"`: "attempts: 5",
		`N/server-snippet: "grpc_read_timeout 2m;"`:                                                "request: 2m",
		`N/proxy-read-timeout: "3600", N/server-snippet: "grpc_read_timeout 2m;"`:                  "request: 1h",
	} {
		for _, protocol := range []string{"GRPC", "GRPCS"} {
			text, _ := importIngress(t, anIngress("a", "/", "N/backend-protocol: "+protocol+", "+annotations))
			if !strings.Contains(text, want) {
				t.Errorf("%s with %s: want %q in\n%s", protocol, annotations, want, text)
			}
		}
	}
}
