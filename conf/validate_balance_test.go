package conf

import "testing"

func TestALimitByAHeaderThatSluiceRemovesGetsAWarning(t *testing.T) {
	const keys, ownHeader = `api_keys: {}`, `api_keys: {header: X-Key}`
	const tokens = `issuers: [{issuer: "https://id.example/", audience: api}]`
	for _, c := range []struct {
		auth, mode, by string
		warns          bool
	}{
		{keys, "required", "header:X-API-Key", true},
		{keys, "none", "header:x_api_key", true},
		{keys, "required", "header:Authorization", true},
		{ownHeader, "required", "header:X-Key", true},
		{tokens, "required", "header:X-Tenant-ID", true},
		{tokens, "required", "header:X-Auth-Subject", true},

		{keys, "none", "header:Authorization", false},
		{tokens, "required", "header:Authorization", false},
		{tokens, "required", "header:X-API-Key", false},
		{ownHeader, "required", "header:X-API-Key", false},
		{keys, "required", "cookie:X-API-Key", false},
		{keys, "required", "header:X-User", false},
	} {
		text := "auth: {" + c.auth + `}
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /a, service: app, auth: ` + c.mode + `, limit: {requests: 1, by: "` + c.by + `"}}]`
		d, problems := LoadText("sluice.yaml", []byte(text), func(string) (string, bool) { return "", false })
		warns := false
		for _, p := range problems {
			warns = warns || (p.Path == "routes[0].limit.by" && p.Advisory)
		}
		if d == nil || warns != c.warns {
			t.Errorf("%+v: %v", c, problems)
		}
	}
}
