package cli

import (
	"testing"

	"sluice/conf"
)

func TestALinkToAListenerWithTLSUsesHTTPS(t *testing.T) {
	cert := new(conf.Certificate)
	for want, a := range map[string]conf.Admin{
		"":                        {Address: ":9090", URL: "https://ui.example"},
		"https://192.0.2.1:9090":  {Address: "192.0.2.1:9090", TLS: cert},
		"https://gw.example:9090": {Address: ":9090", TLS: cert, Hosts: []string{"*.example", "gw.example"}},
		"https://ui.example":      {Address: ":9090", TLS: cert, Hosts: []string{"gw.example"}, URL: "https://ui.example/"},
	} {
		if got := tlsURL(&a); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
