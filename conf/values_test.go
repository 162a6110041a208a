package conf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// files writes the files into a new folder and returns the path of its sluice.yaml.
func files(t *testing.T, content map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range content {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "sluice.yaml")
}

// variables returns an environment with these names and values.
func variables(pairs ...string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == name {
				return pairs[i+1], true
			}
		}
		return "", false
	}
}

const oneService = "services: {s: {upstreams: ['http://127.0.0.1:1']}}\n"

func TestSecretsFromFiles(t *testing.T) {
	const token = "0123456789${abcdef}"
	content := map[string]string{
		"plain": token, "echo": token + "\n", "notepad": "\ufeff" + token + " \r\n", "empty": "\n", "binary": "\xff\x00\x81",
		"unmarked": strings.Join(strings.Split(token, ""), "\x00") + "\x00",
		"two":      token + "\n" + token, "powershell": "\xff\xfe" + strings.Join(strings.Split(token+"\r\n", ""), "\x00") + "\x00",
	}
	for _, c := range []struct{ value, tokenFile, problem string }{
		{value: "${file:plain}"},
		{value: "${file:echo}"},
		{value: "${file:notepad}"},
		{value: "${file:powershell}"},
		{value: "${file:${DIR}/echo}"},
		{value: "${file:none:-${file:echo}}"},
		{value: "${TOKEN}", tokenFile: "echo"},
		{value: "${TOKEN:-for-development}", tokenFile: "echo"},
		{value: "${TOKEN:-for-development}", tokenFile: "none", problem: "the file that TOKEN_FILE names does not exist"},
		{value: "${TOKEN:-${OTHER}}", problem: "OTHER is not set"},
		{value: "${file:none}", problem: "does not exist"},
		{value: "${file:.}", problem: "is a directory"},
		{value: "${file:empty}", problem: "the secret is empty"},
		{value: "${file:binary}", problem: "base64"},
		{value: "${file:unmarked:-" + strings.Repeat("a", 20) + "}", problem: "not UTF-8 text in line 1"},
		{value: "${file:two}", problem: "line break"},
	} {
		content["sluice.yaml"] = "admin: {token: '" + c.value + "'}\n"
		path := files(t, content)
		d, _, problems := LoadSources(path, variables("DIR", filepath.Dir(path), "TOKEN_FILE", c.tokenFile))
		got := problemsOf(problems, "admin.token")
		switch {
		case c.problem != "" && (d != nil || !strings.Contains(got, c.problem) || strings.Contains(got, token)):
			t.Errorf("%+v: %q", c, got)
		case c.problem == "" && (d == nil || d.Admin.Token != token || got != ""):
			t.Errorf("%+v: the token is not read: %q", c, got)
		}
	}
}

func TestWhatAFileHasIsNotShown(t *testing.T) {
	d, problems := Load(files(t, map[string]string{
		"sluice.yaml": oneService + "routes: [{path: /*, service: s, tenants: '${file:t}', name: 'n-${file:t}'}]", "t": canary,
	}))
	if d == nil {
		t.Fatal(problems)
	}
	if text, err := Effective(d); err != nil || strings.Contains(string(text), canary) || d.Routes[0].Tenants[0] != canary {
		t.Errorf("%v\n%s", err, text)
	}
}

func TestListsInVariables(t *testing.T) {
	settings := map[string]struct {
		yaml string
		get  func(*Document) any
	}{
		"networks":  {"waf: {ip: {deny: %s}}", func(d *Document) any { return d.WAF.IP.Deny }},
		"origins":   {"cors: {origins: %s}", func(d *Document) any { return d.CORS.Origins }},
		"upstreams": {"services: {s: {upstreams: %s}}", func(d *Document) any { return d.Services["s"].Upstreams }},
		"hosts":     {oneService + "routes: [{path: /*, service: s, host: %s}]", func(d *Document) any { return []string(d.Routes[0].Hosts) }},
		"tenants":   {oneService + "routes: [{path: /*, service: s, tenants: %s}]", func(d *Document) any { return d.Routes[0].Tenants }},
	}
	const two = "[10.0.0.0/8 192.0.2.1/32]"
	for _, c := range []struct{ setting, written, value, want string }{
		{"networks", `"${L}"`, "10.0.0.0/8,192.0.2.1", two},
		{"networks", `"${L}"`, "10.0.0.0/8 192.0.2.1", two},
		{"networks", `"${L}"`, `"10.0.0.0/8, 192.0.2.1,"`, two},
		{"networks", `"${L}"`, `["10.0.0.0/8","192.0.2.1"]`, two},
		{"networks", `"${L}"`, "; DROP\n10.0.0.0/8 ; SBL1\n192.0.2.1\n", two},
		{"networks", `["${L}"]`, "10.0.0.0/8,192.0.2.1", two},
		{"networks", `[10.0.0.0/8, "${L}"]`, "192.0.2.1", two},
		{"networks", `"${L}"`, "10.0.0.0/8,10.0.0.256", "error: line 1 of ${L}"},
		{"networks", `"${L:-}"`, "", "[]"},
		{"origins", `"${L}"`, `["https://a.example", "https://b.example"]`, "[https://a.example https://b.example]"},
		{"origins", `["${L}"]`, "https://a.example,https://münchen.example", "[https://a.example https://xn--mnchen-3ya.example]"},
		{"upstreams", `"${L}"`, "http://a:1, http://[::1]:2", "[{http://a:1 1"},
		{"upstreams", `["${L}"]`, "http://a:1/x,y", "[{http://a:1/x,y 1"},
		{"hosts", `"${L}"`, "a.example *.b.example", "[a.example *.b.example]"},
		{"hosts", `"${L}"`, "[::1]", "[[::1]]"},
		{"hosts", `"${L}"`, "", "[]"},
		{"hosts", `""`, "", "[]"},
		{"hosts", `[]`, "", "error: the list is empty"},
		{"hosts", ``, "", "error: has no value"},
		{"hosts", `["${L}"]`, "", "error: is empty"},
		{"hosts", `[a.example, a.example]`, "", "error: twice"},
		{"hosts", `"a.example b.example"`, "", "error: write a list"},
		{"hosts", `["*.München.example", faß.example, 例え。テスト]`, "", "[*.xn--mnchen-3ya.example xn--fa-hia.example xn--r8jz45g.xn--zckzah]"},
		{"tenants", `"${L}"`, "Acme Corp,${L}", "[Acme Corp ${L}]"},
		{"tenants", `"${L}"`, "", "error: the list is empty"},
		{"tenants", `["${L}"]`, "Acme, Inc.", "[Acme, Inc.]"},
	} {
		s := settings[c.setting]
		d, problems := Parse("f", fmt.Appendf(nil, s.yaml, c.written), variables("L", c.value))
		if want, refused := strings.CutPrefix(c.want, "error: "); refused {
			if d != nil || !strings.Contains(problems.Err().Error(), want) {
				t.Errorf("%+v: %v", c, problems)
			}
		} else if d == nil {
			t.Errorf("%+v: %v", c, problems)
		} else if got := fmt.Sprint(s.get(d)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestWhatToolsLeaveOnAVariable(t *testing.T) {
	for _, c := range []struct{ yaml, value, want, warning string }{
		{"node: {name: '${V}'}", `"a"`, `name: '"a"'`, "quotes"},
		{"node: {name: '${V}'}", `'a'`, `name: '''a'''`, "quotes"},
		{"node: {name: '${V}'}", `"a" or "b"`, `name: '"a" or "b"'`, ""},
		{"node: {name: '${V}'}", "a # the first", "name: 'a # the first'", "follows #"},
		{"node: {name: '${V}'}", "a ", "name: 'a '", "spaces"},
		{"node: {name: '${V}'}", "a\r", "name: a\n", ""},
		{"node: {drain_delay: '${V}'}", `"5s"`, "drain_delay: 5s", ""},
		{"auth: {cache_tokens: '${V}'}", `"77"`, "cache_tokens: 77", ""},
		{"logs: {level: '${V}'}", "warn ", "level: warn", ""},
		{"admin: {address: '127.0.0.1:${V}'}", `"99"`, "address: 127.0.0.1:99", ""},
		{"admin: {url: '${V}'}", `"https://a.example"`, "url: https://a.example", ""},
		{"admin: {token: '${V}'}", `"` + canary + `0123456789"`, "token: '[redacted]'", "quotes"},
		{"node: {name: '${NONE:-${OTHER}}'}", "", "name: $${OTHER}", "OTHER is not set"},
	} {
		d, problems := Parse("f", []byte(c.yaml+"\nroutes: [{path: /, respond: {text: a}}]"), variables("V", c.value))
		if d == nil {
			t.Errorf("%+v: %v", c, problems)
			continue
		}
		text, _ := Effective(d)
		said := fmt.Sprint(problems)
		if !strings.Contains(string(text), c.want) || (len(problems) == 0) != (c.warning == "") ||
			!strings.Contains(said, c.warning) || strings.Contains(said, canary) {
			t.Errorf("%+v: %s\n%.200s", c, said, text)
		}
	}
}
