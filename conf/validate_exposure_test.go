package conf

import "testing"

// Released versions accept all of these, so sluice check must not fail either: see [Problems.Strict].
func TestExposedSettingsAreOnlyWarnings(t *testing.T) {
	const (
		files  = "{cert: a.pem, key: a-key.pem}"
		secure = `listeners: [{address: ":8443", tls: {certificates: [` + files + `]}`
		behind = secure + ", trusted_proxies: [10.0.0.2]"
	)
	for settings, want := range map[string]string{
		behind + "}]":                                     "listeners[0].trusted_proxies",
		behind + ", proxy_protocol: true}]":               "",
		behind + ", trusted_headers: [X-Forwarded-For]}]": "",
		behind + ", trusted_hops: 1}]":                    "",
		secure + "}]":                                     "",

		`listeners: [{address: ":8080", trusted_proxies: [10.0.0.2]}]`: "",

		`admin: {address: "10.0.0.5:9090"}`:                              "admin.address",
		`admin: {address: "[fd00::5]:9090"}`:                             "admin.address",
		`admin: {address: "gw-1:9090"}`:                                  "admin.address",
		`admin: {address: "10.0.0.5:9090", tls: ` + files + `}`:          "",
		`admin: {address: "10.0.0.5:9090", trusted_proxies: [10.0.0.2]}`: "",
		`admin: {address: "127.0.0.2:9090"}`:                             "",
		`admin: {address: "localhost:9090"}`:                             "",
		`admin: {trusted_proxies: [0.0.0.0/0]}`:                          "admin.trusted_proxies[0]",

		`redis: {addresses: ["r:6379"], tls: {insecure_skip_verify: true}}` + "\nlimits: {key: kq3Vx8mZ7rT2wLp9Yc4N}": "redis.tls.insecure_skip_verify",
	} {
		_, problems := Parse("sluice.yaml", []byte(settings+"\nroutes: [{path: /, respond: hello}]"), nil)
		problems.Strict()
		got := ""
		for _, p := range problems {
			got += p.Path
		}
		if got != want || problems.Err() != nil {
			t.Errorf("%s: got %v, want only warnings at %q", settings, problems, want)
		}
	}
}
