package telemetry

import (
	"strings"
	"testing"

	"sluice/telemetry/redact"
)

func TestVerifiedIdentifiersAreNotJudgedByTheirEntropy(t *testing.T) {
	const random = "Qm3vTz8kLp2WnYd6Hs9RbX4cJf7GaE1u"
	e := newEncoder("", 0, redact.Default())
	line := func(r Record) string { return string(e.append(nil, &r)) }
	logged := func(key, value string) string {
		var out strings.Builder
		NewLogger(LogOptions{}, &out).Info("message", key, value)
		return out.String()
	}
	for id, stays := range map[string]bool{
		random + "@clients": true, random: true, "acme/" + random: true, "oidc|okta|" + random: true,
		"org_W3kT9zLp2Xn8Yd6H": true,
		"ada@example.com":      false, "samlp|acme|" + random + "@example.com": false, "sk_live_" + random: false,
		"eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhZGEifQ." + random: false,
	} {
		for _, text := range []string{
			line(Record{Subject: id}),
			line(Record{Error: "banned: subject=" + id + ": abuse"}),
			logged(KeyTenant, id),
			logged("target", "route=export and tenant="+id),
		} {
			if strings.Contains(text, id) != stays {
				t.Errorf("%s is to stay: %v, but the line is %s", id, stays, text)
			}
		}
		for _, text := range []string{
			line(Record{UserAgent: id}),
			line(Record{UserAgent: "app tenant=acme," + id}),
			line(Record{Error: "GET /a?subject=" + id}),
			line(Record{Error: "tenant=acme&state=" + id}),
			line(Record{Error: "banned: tenant=acme: leaked " + id}),
			logged(KeyError, id),
		} {
			if strings.Contains(text, id) {
				t.Errorf("%s stays where it names no caller: %s", id, text)
			}
		}
	}
}
