package draft

import "regexp"

// Format is a kind of file that people have for their gateway.
type Format struct {
	Name    string // with its article
	Command string // the word after sluice config import, or "" when it cannot be imported
	Advice  string // for one that cannot

	words, marks *regexp.Regexp // its names on the command line, and what only its files have
}

// anew is the advice for most formats.
const anew = "write its routes anew, beginning with: sluice init"

// formats has those first whose marks could be taken for those of a later one.
var formats = []Format{
	format("a Kubernetes Ingress", "ingress", "", `ingress-nginx|k8s|kubernetes`,
		`^\s*-?\s*"?kind"?:\s*["']?Ingress\b`),
	format("an nginx configuration", "nginx", "", `openresty|angie|tengine`,
		`^\s*(?:(?:http|server)\s*\{|location\s[^{]*\{|proxy_pass\s)`),
	format("a Traefik configuration", "traefik", "", `compose|docker`,
		`traefik\.http\.routers\.|^\s+routers:|\[http\.routers|kind:\s*["']?IngressRoute`),
	format("a Traefik 1 configuration", "", "convert it with traefik-migration-tool first", `traefik1`,
		`traefik\.frontend\.|^\[frontends`),
	format("a Kong configuration", "kong", "", `deck`, `_format_version`),
	format("an HTTPRoute", "", "sluice serves it as it is, with the chart's value gatewayAPI.enabled",
		`gateway-api|httproute`, `^\s*-?\s*"?kind"?:\s*["']?HTTPRoute\b`),
	format("an APISIX configuration", "", anew, `apisix`,
		`^#END\s*$|^\s*-?\s*"?(?:uris?|upstream_id)"?:\s*["'\[/\d]|^apisix:|kind:\s*Apisix`),
	format("an Envoy configuration", "", anew, `envoy|istio`, `^\s*"?static_resources"?:|kind:\s*VirtualService`),
	format("a Tyk definition", "", anew, `tyk`, `"listen_path"|x-tyk-api-gateway`),
	format("a KrakenD configuration", "", anew, `krakend`, `"url_pattern"`),
	format("an OpenAPI document", "", "sluice init FILE writes a route for each of its paths", `openapi|swagger`,
		`^\s*\{?\s*"?(?:openapi|swagger)"?:\s*["'\d]`),
	format("a HAProxy configuration", "", anew, `haproxy`, `^(?:frontend|backend)[ \t]+[\w.:-]+\s*$|^defaults\s*$`),
	format("a Caddyfile", "", anew, `caddy(?:file)?`,
		`^\s*(?:reverse_proxy|file_server|php_fastcgi)\b|"handler":\s*"reverse_proxy"`),
	format("an Apache configuration", "", anew, `apache2?|httpd`, `^\s*(?:<VirtualHost|ProxyPass\s)`),
}

func format(name, command, advice, words, marks string) Format {
	return Format{
		Name:    name,
		Command: command,
		Advice:  advice,
		words:   regexp.MustCompile(`(?i)^(?:` + words + `)$`),
		marks:   regexp.MustCompile("(?m)" + marks),
	}
}

// FormatOf returns the format that a word names, or else that of the file with this name.
func FormatOf(word string) (_ Format, known bool) {
	for _, f := range formats {
		if f.words.MatchString(word) {
			return f, true
		}
	}
	text, _ := ReadText(word) // without a file, no mark is found
	for _, f := range formats {
		if f.marks.Match(text) {
			return f, true
		}
	}
	return Format{}, false
}
