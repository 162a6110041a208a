package conf

import (
	"fmt"
	"strings"
	"testing"
)

func TestSideLimitsHaveOnlyTheSettingsOfTheirKind(t *testing.T) {
	const services = "services: {s: {upstreams: ['http://127.0.0.1:8000']}}\n"
	const chat = "routes: [{name: chat, path: /*, service: s, auth: none, cost: {from: usage, quota: false}}]\n"
	first := func(limits string) string { return chat + "tiers:\n  standard: {limits: [" + limits + "]}" }
	second := func(settings string) string { return first("{requests: 9}, {name: a, " + settings + "}") }
	route := func(settings string) string { return "routes: [{path: /a, service: s, auth: none, " + settings + "}]" }
	const otherTier = "\n  z: {limits: [{requests: 9}, {name: a, requests: 5, per: 1m}]}"
	for _, c := range []struct{ text, want string }{
		{second("requests: 3, mode: shadow"), ""},
		{second("budget: 3, unit: tokens, routes: [chat], mode: shadow"), ""},
		{second("requests: 3, by: subject, concurrent: 2}, {name: b, requests: 2, by: subject, mode: shadow"), ""},
		{first("{requests: 3, mode: shadow}"), "the first limit"},
		{first("{requests: 3, by: subject}"), "the first limit"},
		{second("requests: 3, mode: enforce"), "two limits count the requests of all routes"},
		{second("requests: 3, by: subject}, {name: b, requests: 2, by: subject"), "requests of each user"},
		{second("requests: 3, mode: shadow, concurrent: 2"), "in flight"},
		{second("requests: 3, mode: shadow, overage: 2"), "no overage"},
		{second("requests: 0, by: subject"), "no credits"},
		{second("requests: 3, by: subject, routes: [chat]"), "counts all routes"},
		{second("budget: 3, unit: tokens, by: subject"), "counts requests"},
		{second("requests: 3, by: subject") + otherTier, "only one of the two"},
		{route("limit: {requests: 3, mode: shadow}"), ""},
		{route("limit: {requests: 3, mode: shadow, concurrent: 1}"), "in flight"},
		{route("limit: {budget: 3, mode: shadow, cost: {from: usage}}"), "usage would count it"},
		{route("mcp: {limit: {requests: 3, mode: shadow}}"), "only the limits of tiers and routes"},
	} {
		_, problems := LoadText("sluice.yaml", []byte(services+c.text), func(string) (string, bool) { return "", false })
		err := problems.Err()
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s\ngives %v, want %q", c.text, err, c.want)
		}
	}
}
