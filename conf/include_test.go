package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSeveralFilesMeanTheSameAsOne(t *testing.T) {
	one, problems := Load(files(t, map[string]string{"sluice.yaml": `
services: {a: {upstreams: ["http://a"]}, b: {upstreams: ["http://b"]}}
routes: [{path: /a, service: a}, {path: /b, service: b}, {path: /c, service: b}]
waf: {mode: block, ip: {deny: [10.0.0.0/8, 192.0.2.0/24]}}
`}))
	if one == nil {
		t.Fatal(problems)
	}
	for _, include := range []string{
		"conf.d", "conf.d/", "[conf.d/*.yaml, conf.d/*.json]", "[conf.d/2-b.yaml, '${D:-conf.d}', '*.yaml', conf.d/*.none]",
	} {
		several, problems := Load(files(t, map[string]string{
			"sluice.yaml":     "include: " + include + "\nwaf: {mode: block}\nroutes: [{path: /a, service: a}]\nservices:\n",
			"conf.d/2-b.yaml": "\ufeffx-a: &a {service: b}\r\nroutes: [{<<: *a, path: /b}]\r\nwaf: {ip: {deny: [10.0.0.0/8]}}\r\ninclude: ../more/s.yml\r\n",
			"conf.d/3-c.json": "{\n\t// a comment\n\t\"routes\": [{\"path\": \"/c\", \"service\": \"b\"},],\n\t\"waf\": {\"ip\": {\"deny\": [\"192.0.2.0/24\"]}}\n}",
			"more/s.yml":      "x-a: 1\ninclude: ../sluice.yaml\nservices: {a: {upstreams: ['http://a']}, b: {upstreams: ['http://b']}}",
			// What editors, packages and Kubernetes leave in the folder:
			"conf.d/.#2-b.yaml": "[", "conf.d/2-b.yaml~": "[", "conf.d/2-b.yaml.dpkg-old": "[", "conf.d/..data/2-b.yaml": "[",
			"conf.d/old.yaml/x": "[", "conf.d/empty.yaml": "",
		}))
		if several == nil || several.Hash() != one.Hash() {
			t.Errorf("include: %s: another configuration: %v", include, problems)
			continue
		}
		if text, _ := Effective(several); !strings.Contains(string(text), "conf.d/3-c.json\n  - name: /c") {
			t.Errorf("include: %s: the file of a route is not named:\n%s", include, text)
		}
	}
}

func TestProblemsNameTheirFile(t *testing.T) {
	const main = "include: d/*.yaml\nservices: {s: {upstreams: ['http://a']}}\nroutes: [{path: /, service: s, auth: none}, {path: /a, service: s, auth: none}]\nlogs: {level: warn}\n"
	for _, c := range []struct{ text, want string }{
		{"\nroutes:\n- {path: /b, service: t}", `d/a.yaml:3:23: error: routes[2].service: there is no service "t"` + "\n  3 | - {path: /b, service: t}"},
		{"routes: [{path: /a, service: s, auth: none}]", "d/a.yaml:1:17: error: routes[2].path: matches the same requests as routes[1] in sluice.yaml:3"},
		{"services:\n  s: {retry: {attempts: 1}}", "d/a.yaml:2:3: error: services.s: is given twice"},
		{"logs: {level: info}", "d/a.yaml:1:15: error: logs.level: is given twice\n  1 | logs: {level: info}\n    |               ^^^^ remove this one, or the one in sluice.yaml:4"},
		{"logs: {levl: info}", "d/a.yaml:1:8: error: logs.levl: unknown key"},
		{"\n\nadmin: {token: " + canary + "\n", "d/a.yaml:3:8: error: this is not YAML"},
		{"admin: {token: 'x${NONE}" + canary + "'}", "d/a.yaml:1:18: error: admin.token: the environment variable NONE is not set"},
		{"- {path: /b}", "d/a.yaml:1:1: error: the file holds a list"},
		{"include: b.yml", "d/a.yaml:1:10: error: include: there is no file d/b.yml"},
		{"include: none/*.yaml", "d/a.yaml:1:10: error: include: the folder cannot be read"},
		{"include: '*/a.yaml'", "d/a.yaml:1:10: error: include: this is no pattern"},
		{"include: /dev/zero", "a pipe or a device"},
		{"include: {path: a}", "d/a.yaml:1:10: error: include: must be text"},
		{"include:", "include: has no value"},
	} {
		t.Chdir(filepath.Dir(files(t, map[string]string{"sluice.yaml": main, "d/a.yaml": c.text})))
		d, sources, problems := LoadSources("sluice.yaml", nil)
		var shown strings.Builder
		if err := problems.Render(&shown, sources.Text, false); err != nil {
			t.Fatal(err)
		}
		if errors, _ := problems.Count(); d != nil || errors != 1 || !strings.Contains(shown.String(), c.want) || strings.Contains(shown.String(), canary) {
			t.Errorf("%q:\n%swant %s", c.text, &shown, c.want)
		}
	}
}

func TestAClientFindsTheGatewayWhileAnotherFileIsBroken(t *testing.T) {
	path := files(t, map[string]string{"sluice.yaml": "include: d", "d/admin.yaml": "admin: {address: '127.0.0.1:7'}", "d/routes.yaml": "routes: ["})
	if d, problems := LoadSettings(path, "admin.address"); d == nil || d.Admin.Address != "127.0.0.1:7" {
		t.Errorf("the address is not found: %v", problems)
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(path), "d/admin.yaml"), []byte("admin: {"), 0o644); err != nil {
		t.Fatal(err)
	}
	if d, _ := LoadSettings(path, "admin.address"); d != nil {
		t.Errorf("the address is taken to be %s", d.Admin.Address)
	}
}
