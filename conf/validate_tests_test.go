package conf

import (
	"reflect"
	"strings"
	"testing"
)

func TestTestsChangeTheDocumentButNotItsHash(t *testing.T) {
	const routes = "services: {a: {upstreams: [http://a]}}\nroutes: [{path: /a, service: a, auth: none}]\n"
	without, _ := LoadText("sluice.yaml", []byte(routes), nil)
	with, problems := LoadText("sluice.yaml", []byte(routes+`
tests: [{request: GET /a, expect: 200, as: {claims: {sub: "7", level: 2.5, mfa: true, aud: [a, b], org: {id: 7}}}}]`), nil)
	if with == nil {
		t.Fatal(problems)
	}
	if with.Hash() != without.Hash() || with.Same(without) {
		t.Errorf("the hashes are %s and %s; the same: %v", with.Hash(), without.Hash(), with.Same(without))
	}
	want := map[string]any{"sub": "7", "level": 2.5, "mfa": true, "aud": []any{"a", "b"}, "org": map[string]any{"id": 7.0}}
	if got := with.Tests[0].As.Claims; !reflect.DeepEqual(got, want) {
		t.Errorf("the claims are %#v, want %#v", got, want)
	}
	text, _ := Effective(with)
	if again, problems := LoadText("sluice.yaml", text, nil); again == nil || !reflect.DeepEqual(again.Tests, with.Tests) {
		t.Errorf("the effective configuration has other tests: %v\n%s", problems, text)
	}
}

func TestAMalformedTestIsOneError(t *testing.T) {
	for test, want := range map[string]string{
		`{request: /a, expect: 200}`:                                          "is not a request",
		`{request: GET a, expect: 200}`:                                       "is not a request",
		`{request: GET /a HTTP/1.1, expect: 200}`:                             "is not a request",
		`{request: "GET ftp://a/b", expect: 200}`:                             "is not a request",
		`{expect: 200}`:                                                       "request: is missing",
		`{request: GET /a}`:                                                   "expect: is missing",
		`{request: GET /a, expect: {}}`:                                       "expects nothing",
		`{request: GET /a, expect: ok}`:                                       "whole number",
		`{request: GET /a, expect: 200, as: {tier: gold}}`:                    "only a tenant has a tier",
		`{request: GET /a, expect: 200, as: {tenant: a, claims: {sub: ada}}}`: "claims replace",
		`{request: GET /a, expect: 200, as: {claims: {sub: }}}`:               "has no value",
	} {
		_, problems := LoadText("sluice.yaml", []byte("routes: [{path: /a, respond: hello}]\ntests: ["+test+"]"), nil)
		if len(problems) != 1 || !strings.Contains(problems[0].Error(), want) {
			t.Errorf("%s: %v, want one error with %q", test, problems, want)
		}
	}
}
