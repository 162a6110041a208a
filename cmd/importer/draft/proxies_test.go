package draft_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"sluice/cmd/importer/nginx"
	"sluice/cmd/importer/traefik"
	"sluice/conf"
)

// trustedHeaders loads an imported file, and returns the trusted_headers of each listener that trusts proxies.
func trustedHeaders(t *testing.T, text string) string {
	t.Helper()
	doc, problems := conf.LoadText("sluice.yaml", []byte(text), os.LookupEnv)
	isShop := func(r conf.Route) bool { return r.Hosts.First() == "shop.example" && r.Service != "" }
	if doc == nil || !slices.ContainsFunc(doc.Routes, isShop) {
		t.Fatalf("got %v, want a route for shop.example in\n%s", problems, text)
	}
	var lists []string
	for _, l := range doc.Listeners {
		if len(l.TrustedProxies) > 0 {
			lists = append(lists, l.Address+" "+strings.Join(l.TrustedHeaders, ","))
		}
	}
	return strings.Join(lists, "; ")
}

func TestAnImportOfTraefikNamesTheHeadersOfItsProxies(t *testing.T) {
	d, err := traefik.Read(write(t, "traefik.yml", `
entryPoints: {web: {address: ":80", forwardedHeaders: {trustedIPs: [10.0.0.0/8]}}}
http:
  routers: {shop: {rule: 'Host("shop.example")', service: app}}
  services: {app: {loadBalancer: {servers: [{url: "http://10.0.0.1"}]}}}
`), nil)
	const want = ":80 X-Forwarded-For,X-Forwarded-Proto"
	if got := trustedHeaders(t, made(t, d, err)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnImportOfNginxNamesTheHeadersOfItsProxies(t *testing.T) {
	for directives, want := range map[string]string{
		"listen 80;": ":80 X-Real-IP",
		"listen 80 proxy_protocol; real_ip_header proxy_protocol;": ":80 ",
		"listen 80; real_ip_header proxy_protocol;":                ":80 X-Forwarded-Proto",
	} {
		d, err := nginx.Read(write(t, "nginx.conf", `server { listen 80 default_server; return 404; }
			server { set_real_ip_from 10.0.0.0/8; `+directives+`
				server_name shop.example; location / { proxy_pass http://10.0.0.1; } }`), "")
		if got := trustedHeaders(t, made(t, d, err)); got != want {
			t.Errorf("%s: got %q, want %q", directives, got, want)
		}
	}
}
