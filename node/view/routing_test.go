package view

import (
	"encoding/json"
	"testing"

	"sluice/conf/conftest"
	"sluice/node/admin/configapi"
)

// Operators see what a route does beside passing requests on.
func TestARouteSaysWhatItDoes(t *testing.T) {
	doc := conftest.Document(t, `
compress: on
services: {shop: {upstreams: ["http://127.0.0.1:1"]}}
routes:
  - {path: /old/*, redirect: "/new/{path.*}", compress: off}
  - {path: /gone, respond: {status: 410, text: gone}}
  - {path: /down, service: shop, maintenance: 30m}
  - path: /shop
    service: shop
    set_headers: {X-A: b}
    request: {path: /v2, body: {remove: [a]}}
    response: {status: {200: 202}, cookies: {path: /}}
  - {path: /plain, service: shop, compress: {types: [text/csv]}}
`)
	for i, want := range []string{
		`"answer":{"kind":"redirect","status":307,"to":"/new/{path.*}"}}`,
		`"answer":{"kind":"respond","status":410},"compress":true}`,
		`"answer":{"kind":"maintenance","status":503,"retry_after_seconds":1800},"compress":true}`,
		`"request_changes":["body","headers","path"],"response_changes":["cookies","status"],"compress":true}`,
		`"compress":true}`,
	} {
		r := routeOf(doc, i)
		text, err := json.Marshal(struct {
			Answer   *configapi.DirectResponse `json:"answer,omitempty"`
			Request  []string                  `json:"request_changes,omitempty"`
			Response []string                  `json:"response_changes,omitempty"`
			Compress bool                      `json:"compress,omitempty"`
		}{r.Answer, r.RequestChanges, r.ResponseChanges, r.Compress})
		if err != nil || string(text) != "{"+want {
			t.Errorf("%s: %s, %v, want %s", r.Name, text, err, want)
		}
	}
}
