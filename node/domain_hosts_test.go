package node

import (
	"testing"

	"sluice/conf/conftest"
	"sluice/tenant/auth"
)

func TestDomainsNeedAListenerThatNamesItsProxiesHeaders(t *testing.T) {
	for settings, want := range map[string]bool{
		"":                            false,
		"trusted_proxies: [10.0.0.1]": true,
		"trusted_proxies: [10.0.0.1], proxy_protocol: true":               false,
		"trusted_proxies: [10.0.0.1], trusted_headers: [X-Forwarded-For]": false,
	} {
		file := conftest.Document(t, `listeners: [{address: "127.0.0.1:8080", `+settings+"}]")
		var domains auth.Domains
		if err := domainHostTrouble(&domains, file); err != nil {
			t.Errorf("with %q and no domain: %v", settings, err)
		}
		domains.Change(map[string]string{"shop.test": "acme"}, nil)
		if err := domainHostTrouble(&domains, file); (err != nil) != want {
			t.Errorf("with %q: got %v, want a problem: %t", settings, err, want)
		}
	}
}
