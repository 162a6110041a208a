package weburl

import (
	"errors"
	"net/url"
	"strings"
	"testing"
)

func TestPublic_HasNoSecrets(t *testing.T) {
	for text, want := range map[string]string{
		"https://id.example/keys":                     "https://id.example/keys",
		"https://id.example/keys?p=b2c&key=hunter2":   "https://id.example/keys?[redacted]",
		"https://user:hunter2@id.example":             "https://[redacted]@id.example",
		"postgres://u:hun/ter2@hunter2@db.example/db": "postgres://[redacted]@db.example/db",
		"https://id.example?":                         "https://id.example",
		"id.example:443/?hunter2":                     "id.example:443/?[redacted]",
		"":                                            "",
	} {
		if got := Public(text); got != want {
			t.Errorf("Public(%q) = %q, want %q", text, got, want)
		}
	}
	err := Error(&url.Error{Op: "Get", URL: "https://a.example/x?key=hunter2", Err: errors.New("refused")})
	if text := err.Error(); strings.Contains(text, "hunter2") || !strings.Contains(text, "a.example/x") || !strings.Contains(text, "refused") {
		t.Errorf("Error says %q", text)
	}
}

// TestEscaped_TakesAPasswordAsItIs: RFC 3986 §3.2.1 lists the characters that need no escaping.
func TestEscaped_TakesAPasswordAsItIs(t *testing.T) {
	for _, password := range []string{
		"tiger", "tiger@Vogel", "a/b", "a#b", "50%off", "100%", "a?b", "a?b=c", "a:b", "a b", "12/34", "12#34", "@", "a@b/c?d#e%f", "[x]", `"<>^{}|\`, "ü", "a@b%41",
	} {
		for _, end := range []string{"@db.example:5432/app?sslmode=disable", "@db.example/app", "@db.example", "@db.example/app?application_name=a@b"} {
			text := Escaped("postgres://app:" + password + end)
			u, err := url.Parse(text)
			if err != nil {
				t.Errorf("%s%s: %v", password, end, err)
				continue
			}
			if got, _ := u.User.Password(); got != password || u.Hostname() != "db.example" || u.User.Username() != "app" {
				t.Errorf("%s%s became %s: password %q, host %q", password, end, text, got, u.Host)
			}
			if public := Public("postgres://app:" + password + end); !strings.HasPrefix(public, "postgres://[redacted]@db.example") {
				t.Errorf("%s%s is shown as %s", password, end, public)
			}
		}
	}
	for _, text := range []string{
		"postgres://app:tiger%40Vogel@db.example/app", "postgres://app%40server:x@db.example", "postgres:///app?host=/run/postgresql", "sqlite:///var/lib/a@b.db",
		"https://hooks.example/a?to=ops@example.com", "https://hooks.example/@ops/x", "https://hooks.example:8443/@ops/x", "https://hooks.example", "token", "",
	} {
		if got := Escaped(text); got != text {
			t.Errorf("%s became %s", text, got)
		}
	}
}

// The values are those of Python's urllib.parse.parse_qs.
func TestQueryDropsNoPair(t *testing.T) {
	got := Query("a=1;b=2&&a=%41+b&c=x+%zz&d").Encode()
	if want := "a=1%3Bb%3D2&a=A+b&c=x+%25zz&d="; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
