package conf

import (
	"regexp"
	"strings"
	"testing"
)

// hostSettings are the settings by which the host decides something, with the name that the error gives each. Each
// continues the list of listeners.
var hostSettings = map[string]string{
	"routes: [{path: /, respond: a}, {host: a.example, path: /, respond: b}]": "routes[1]",
	`routes: [{host: "*.a.example", path: /, respond: a}]`:                    "routes[0]",
	"self_service: {host: a.example}":                                         "self_service",
	"self_service: {domains: {reserved: [a.example]}}":                        "self_service",
	`  - {address: ":443", tls: {acme: {domains: [example.com]}}}`:            "listeners[1].tls.acme",
	"kubernetes: {pods: {app: sluice}}":                                       "kubernetes",
}

// errorsBehindProxy returns the errors of a file whose first listener has some more keys.
func errorsBehindProxy(keys, settings string) (found Problems) {
	text := "auth: {api_keys: {}}\nlisteners:\n  - {address: \":8080\", " + keys + "}\n" + settings
	_, problems := Parse("sluice.yaml", []byte(text), nil)
	for _, p := range problems {
		if p.Severity == SeverityError {
			found = append(found, p)
		}
	}
	return found
}

func TestRoutingByHostBehindAProxyNeedsTrustedHeaders(t *testing.T) {
	const proxy = "trusted_proxies: [10.0.0.2]"
	advice := regexp.MustCompile(`trusted_headers: \[X-Forwarded-For, X-Forwarded-Proto.*?]|proxy_protocol: true`)
	for settings, name := range hostSettings {
		for _, keys := range []string{proxy, proxy + ", trusted_hops: 1", proxy + ", trusted_headers: []"} {
			found := errorsBehindProxy(keys, settings)
			if len(found) != 1 || found[0].Line != 3 || !strings.HasPrefix(found[0].Message, name+" ") {
				t.Fatalf("%s, %s: got %v, want one error in line 3 that names %s", keys, settings, found, name)
			}
			lines := advice.FindAllString(found[0].Hint, -1)
			if len(lines) != 3 {
				t.Errorf("the hint has the lines %q, want two lists and proxy_protocol", lines)
			}
			for _, line := range lines {
				if found := errorsBehindProxy(proxy+", "+line, settings); found != nil {
					t.Errorf("%s, with the advice %s: %v", settings, line, found)
				}
			}
		}
		if found := errorsBehindProxy("trusted_proxies: []", settings); found != nil {
			t.Errorf("%s, without a proxy: %v", settings, found)
		}
	}
}

func TestAFileThatIgnoresTheHostNeedsNoTrustedHeaders(t *testing.T) {
	for _, settings := range []string{
		"routes: [{path: /, respond: a}]",
		`routes: [{host: "*", path: /, respond: a}]`,
		"self_service: {path: /account}",
	} {
		if found := errorsBehindProxy("trusted_proxies: [10.0.0.2]", settings); found != nil {
			t.Errorf("%s: %v", settings, found)
		}
	}
}
