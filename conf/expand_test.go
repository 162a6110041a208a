package conf

import (
	"io/fs"
	"net/url"
	"strings"
	"testing"
)

// expand expands a text that is no secret, on a machine without files.
func expand(text string, env func(string) (string, bool)) (string, bool, int, *valueError) {
	e := expansion{bytes: new(int), env: env, file: func(string) (string, error) { return "", fs.ErrNotExist }}
	text, offset, err := e.expand(text, 0)
	return text, e.used, offset, err
}

func TestExpand(t *testing.T) {
	env := func(name string) (string, bool) {
		v, ok := map[string]string{"A": "a", "EMPTY": "", "NESTED": "${A}", "_x9": "under"}[name]
		return v, ok
	}
	for _, c := range []struct {
		text, want string
		used       bool
	}{
		{"plain", "plain", false},
		{"$A $ {A} 5$", "$A $ {A} 5$", false},
		{"${A}", "a", true},
		{"x${A}y${_x9}z", "xayunderz", true},
		{"${NONE:-d}", "d", true},
		{"${EMPTY:-d}", "d", true},
		{"${EMPTY}", "", true},
		{"${NONE:-}", "", true},
		{"${A:-d}", "a", true},
		{"${NONE:-http://x:80/}", "http://x:80/", true},
		{"${NESTED}", "${A}", true}, // the content of a variable is not expanded
		{"$${A}", "${A}", false},
		{"$$${A}", "$${A}", false},
		{"$${A} ${A}", "${A} a", true},
		{"${A}$${", "a${", true},
		// What bash makes of them:
		{"${NONE:-${A}}", "a", true},
		{"${A:-${NONE}}", "a", true},
		{"${NONE:-${EMPTY:-x${A}}y}z", "xayz", true},
		{"${A:?is needed}", "a", true},
		{"${NONE:-/users/{id}}", "/users/{id}", true},
		{"${NONE:-a{b}", "a{b", true},
		{"${file:-x}", "x", true},
		// Docker Compose, and the collector of OpenTelemetry:
		{"${A:-/users/{id}}", "a", true},
		{"${env:A}", "a", true},
		{"${env:NONE:-d}", "d", true},
		{"${file:/none:-${A}}", "a", true},
	} {
		got, used, _, err := expand(c.text, env)
		if err != nil || got != c.want || used != c.used {
			t.Errorf("expand(%q) = %q, %v, %v; want %q, %v", c.text, got, used, err, c.want, c.used)
		}
	}
	for text, offset := range map[string]int{
		"${NONE}": 0, "ab${NONE}": 2, "${A": 0, "${}": 0, "x${1}": 1, "${A B}": 0, "${A:=x}": 0, "é${NONE}": 2,
		"${NONE:?say it}": 0, "${EMPTY:?}": 0, "${MY-NAME}": 0, "${A:x}": 0, "${NONE:-${A}": 0, "${file:/none}": 0, `${{ env "A" }}`: 0,
		strings.Repeat("${NONE:-", 100) + strings.Repeat("}", 100): 0,
	} {
		if got, _, at, err := expand(text, env); err == nil || at != offset || err.Hint == "" {
			t.Errorf("expand(%q) = %q at %d, %v; want an error at %d", text, got, at, err, offset)
		}
	}
}

// Kubernetes gives a pod's address without brackets, in the address family of the cluster.
func TestAnAddressInAVariableIsAHostInEitherFamily(t *testing.T) {
	for text, want := range map[string][2]string{ // with IPv4, with IPv6
		"${IP}":                              {"10.0.0.5", "fd00::5"},
		"${IP}/64":                           {"10.0.0.5/64", "fd00::5/64"},
		"${IP}:9090":                         {"10.0.0.5:9090", "[fd00::5]:9090"},
		"${IP}:${PORT}":                      {"10.0.0.5:80", "[fd00::5]:80"},
		"${NONE:-::1}:9090":                  {"[::1]:9090", "[::1]:9090"},
		"[${IP}]:9090":                       {"10.0.0.5:9090", "[fd00::5]:9090"},
		"http://${IP}":                       {"http://10.0.0.5", "http://[fd00::5]"},
		"http://${IP}/a":                     {"http://10.0.0.5/a", "http://[fd00::5]/a"},
		"http://${IP}:8000/a":                {"http://10.0.0.5:8000/a", "http://[fd00::5]:8000/a"},
		"http://[${IP}]:8000":                {"http://10.0.0.5:8000", "http://[fd00::5]:8000"},
		"https://hooks.example/${IP}":        {"https://hooks.example/10.0.0.5", "https://hooks.example/fd00::5"},
		"postgres://u:p@${IP},${IP}:5432/db": {"postgres://u:p@10.0.0.5,10.0.0.5:5432/db", "postgres://u:p@[fd00::5],[fd00::5]:5432/db"},
		"${IP}:1:2":                          {"10.0.0.5:1:2", "fd00::5:1:2"}, // the end of an address
		"gateway ${IP}":                      {"gateway 10.0.0.5", "gateway fd00::5"},
		"x${IP}:80":                          {"x10.0.0.5:80", "xfd00::5:80"},
	} {
		for i, address := range []string{"10.0.0.5", "fd00::5"} {
			env := map[string]string{"IP": address, "PORT": "80"}
			got, _, _, err := expand(text, func(name string) (string, bool) { v, ok := env[name]; return v, ok })
			if err != nil || got != want[i] {
				t.Errorf("%s with %s: %q, %v; want %q", text, address, got, err, want[i])
			}
		}
	}
}

func FuzzEscapeIsUndoneByExpand(f *testing.F) {
	for _, s := range []string{"", "$", "${A}", "$${A}", "a${", "$$$${", "${${"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, used, _, err := expand(escapeVariables(text), func(string) (string, bool) { return "", false })
		if err != nil || used || got != text {
			t.Errorf("escaped %q expands to %q, %v, %v", text, got, used, err)
		}
	})
}

func TestAVariableWithoutBracesIsNoticedInASecret(t *testing.T) {
	env := func(name string) (string, bool) { return "x", name != "ecretPassw0rd0123456" }
	for secret, name := range map[string]string{
		"$ADMIN_TOKEN_OF_THE_GATEWAY": "ADMIN_TOKEN_OF_THE_GATEWAY", "$a_token_of_sixteen_or_more": "a_token_of_sixteen_or_more",
		"$ecretPassw0rd0123456":         "NAME",
		"$2y$10$abcdefghijklmnopqrstuv": "", "a$TOKEN0123456789abcdef": "", "pa$$word0123456789abcdef": "", "0123456789abcdef0123456789": "",
	} {
		d, problems := Parse("f.yaml", []byte("admin: {token: '"+secret+"'}\n"), env)
		if d == nil || d.Admin.Token.Reveal() != secret {
			t.Errorf("%s: it is not loaded as it was: %v", secret, problems)
		}
		if got := problemsOf(problems, "admin.token"); name == "" && got != "" || !strings.Contains(got, name) || name != "" && !strings.Contains(got, "write ${"+name+"}") {
			t.Errorf("%s: %q", secret, got)
		}
	}
	if _, problems := Parse("f.yaml", []byte("store: {url: 'postgres://app:$DB_PASSWORD@db.example/app'}\n"), env); !strings.Contains(problemsOf(problems, "store.url"), "write ${DB_PASSWORD}") {
		t.Errorf("in a URL: %v", problems)
	}
}

func problemsOf(problems Problems, path string) string {
	var b strings.Builder
	for _, p := range problems {
		if p.Path == path {
			b.WriteString(p.Error())
		}
	}
	return b.String()
}

// The password in the URL is exactly the content of the variable.
func TestAPasswordInAURLNeedsNoEscapes(t *testing.T) {
	for _, password := range []string{"tiger@Vogelsang", "a/b#c%d?e", "plain"} {
		d, problems := Parse("f.yaml", []byte("store: {url: 'postgres://app:${DB_PASSWORD}@db.example/app?sslmode=disable'}\n"),
			func(string) (string, bool) { return password, true })
		if d == nil {
			t.Errorf("%s: %v", password, problems)
			continue
		}
		u, err := url.Parse(d.Store.URL.Reveal())
		if err != nil {
			t.Errorf("%s: %v", password, err)
		} else if got, _ := u.User.Password(); got != password || u.Host != "db.example" {
			t.Errorf("%s: the password is %q, the host %q", password, got, u.Host)
		}
	}
}
