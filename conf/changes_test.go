package conf_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/conf/conftest"
)

const beforeChanges = `
admin: {token: first-token-0123456789abcdef}
services: {app: {upstreams: ["http://10.0.0.1:80"]}}
auth: {api_keys: {}}
tiers: {standard: {requests: 1000}}
limits: {default_tier: standard}
waf: {ip: {deny: [10.1.0.0/16, 10.2.0.0/16, 10.3.0.0/16, 10.4.0.0/16, 10.5.0.0/16, 10.6.0.0/16, 10.7.0.0/16, 10.8.0.0/16, 10.9.0.0/16]}}
routes:
  - {path: /old/*, service: app, auth: none}
  - {name: admin, path: /api/admin/*, service: app, require: [admin], set_headers: {X-Internal: first-word}}
  - {name: hook, path: /hook, service: app, auth: none, methods: [POST]}
`

func changeLines(was, now *conf.Document) (lines []string) {
	for _, c := range conf.Changes(was, now) {
		lines = append(lines, fmt.Sprintf("%s: %s -> %s", c.Path, c.Old, c.New))
	}
	return lines
}

func TestChangesHaveOldAndNewValues(t *testing.T) {
	const lost = "  - {path: /old/*, service: app, auth: none}\n"
	was := conftest.Document(t, beforeChanges)
	for _, c := range []struct {
		old, new string
		want     []string
	}{
		{"routes:", "routes: # a comment", nil},
		{"1000", "5000", []string{"tiers.standard.requests: 1000 -> 5000"}},
		{"1000", "1000, per: 1m", []string{"tiers.standard.per: 1h -> 1m"}},
		{"/api/admin/*", "/api/admins/*", []string{"routes[admin].path: /api/admin/* -> /api/admins/*"}},
		{"require: [admin], ", "", []string{"routes[admin].require: [admin] -> "}},
		{"[POST]", "[POST, PUT]", []string{"routes[hook].methods: [POST] -> [POST, PUT]"}},
		{lost, "", []string{"routes[/old/*]: {path: /old/*, service: app, auth: none} -> "}},
		{"10.2.0.0/16, ", "", []string{"waf.ip.deny[10.2.0.0/16]: 10.2.0.0/16 -> "}},
		{"10.1.0.0/16, 10.2.0.0/16", "10.2.0.0/16, 10.1.0.0/16",
			[]string{"waf.ip.deny[10.2.0.0/16]: after waf.ip.deny[10.1.0.0/16] -> before waf.ip.deny[10.1.0.0/16]"}},
		{"services: {", "services: {new: {upstreams: ['http://10.0.0.2:80']}, ",
			[]string{"services.new:  -> {upstreams: [{url: 'http://10.0.0.2:80'}]}"}},
		{"first-token", "other-token", []string{"admin.token: '[redacted]' -> '[redacted]'"}},
		{"first-word", "other-word", []string{"routes[admin].set_headers.X-Internal: '[redacted]' -> '[redacted]'"}},
	} {
		got := changeLines(was, conftest.Document(t, strings.Replace(beforeChanges, c.old, c.new, 1)))
		if !slices.Equal(got, c.want) {
			t.Errorf("%q in place of %q:\n got %q\nwant %q", c.new, c.old, got, c.want)
		}
	}
}

func TestChangesShowNoSecretAndAreBounded(t *testing.T) {
	file := filepath.Join(t.TempDir(), "name")
	if err := os.WriteFile(file, []byte("hidden-name"), 0o600); err != nil {
		t.Fatal(err)
	}
	secrets := strings.NewReplacer("first-", "hidden-", "services: {", "services: {next: {upstreams: [http://b]}, ")
	with := conftest.Document(t, secrets.Replace(beforeChanges)+
		"  - {name: '${file:"+file+"}', path: /f, service: app, headers: {X-Api-Key: hidden-key}}\n"+
		"  - {path: '/hook/${file:"+file+"}', service: app, split: [{service: next, headers: {X-C: hidden-word}}]}\n"+
		"  - {path: /long, auth: none, respond: "+strings.Repeat("long", 1000)+"}\n"+
		"authorizers: {a: {service: app, path: '/a?key=hidden-key'}}\n")
	for _, without := range []string{"routes: []", beforeChanges} {
		other := conftest.Document(t, without)
		for _, line := range append(changeLines(other, with), changeLines(with, other)...) {
			if strings.Contains(line, "hidden") || len(line) > 500 {
				t.Errorf("a change shows too much: %s", line)
			}
		}
	}
}

func TestChangesNameTheVariablesOfTexts(t *testing.T) {
	const more = `
  - {path: "/in/${HOOK}/*", strip: "/in/${HOOK}", service: app, opens: ["/in/${HOOK}/api/admin/*"]}
  - {path: /bot, service: app, request: {path: "/bot${HOOK}/send"}}
  - {path: /a, host: "${HOOK}.example", service: app}
tests: [{request: "GET /in/${HOOK}/a", expect: {route: "/in/${HOOK}/*"}}]
`
	env := func(string) (string, bool) { return "hidden-word", true }
	with, problems := conf.LoadText("sluice.yaml", []byte(beforeChanges+more), env)
	if with == nil {
		t.Fatal(problems.Err())
	}
	without := conftest.Document(t, beforeChanges)
	lines := append(changeLines(without, with), changeLines(with, without)...)
	if len(lines) != 8 {
		t.Errorf("got %q, want 8 changes", lines)
	}
	for _, line := range lines {
		if strings.Contains(line, "hidden") || !strings.Contains(line, "${HOOK}") {
			t.Errorf("got %s, want the variable's name in place of its value", line)
		}
	}
}
