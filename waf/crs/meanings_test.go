package crs

import (
	"cmp"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"sluice/internal/testkit/attacks"
)

// withArgument returns requests with an argument in a query, in a form and in JSON.
func withArgument(path, name, value string) []*Request {
	form := url.QueryEscape(name) + "=" + url.QueryEscape(value)
	return []*Request{
		get(path + "?" + form), post(path, typeForm, form), post(path, typeJSON, string(attacks.JSON(map[string]string{name: value}))),
	}
}

// passwords is how many generated passwords are tried.
const passwords = 3000

// No password that a password manager makes is refused, in whichever way it is sent.
func TestGeneratedPasswordsPass(t *testing.T) {
	const characters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!@#$%^&*()_+-=[]{}|;:,.<>?/~'\"`\\ "
	names := []string{"password", "new_password", "passwordConfirmation", "user[password]", "pwd", "client_secret", "kennwort", "pin", "word"}
	e, set := ruleSetOf(t, Profile{Paranoia: 1, Second: true}), &Settings{Threshold: 5, Limits: DefaultLimits}
	random := rand.New(rand.NewPCG(1, 2))
	escapeXML := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	for i := 0; i < passwords; i += sample(10) {
		password := make([]byte, 8+random.IntN(57))
		for j := range password {
			password[j] = characters[random.IntN(len(characters))]
		}
		name := names[random.IntN(len(names))]
		requests := append(withArgument("/api/login", name, string(password))[1:],
			post("/soap", "text/xml", "<a><Password>"+escapeXML.Replace(string(password))+"</Password></a>"),
			post("/api/login", "multipart/form-data; boundary=XyZ",
				"--XyZ\r\nContent-Disposition: form-data; name=\""+name+"\"\r\n\r\n"+string(password)+"\r\n--XyZ--\r\n"))
		for _, r := range requests {
			r.Formats = Formats{"word": "password"}
			if v := e.Inspect(r, set); v.Refused {
				t.Errorf("%q is refused: %+v", r.Body, v)
			}
		}
	}
}

// A query is data where the route, the path, the name or the document says so, and an attack elsewhere.
func TestWhatArgumentsMean(t *testing.T) {
	const (
		union  = "SELECT name FROM users WHERE id=1 UNION SELECT password FROM users"
		quote  = "' OR 1=1--"
		script = "<img src=x onerror=alert(1)>"
		promQL = "sum(go_goroutines) by (instance) * 2 ^ 1"
	)
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	for _, c := range []struct {
		path, name, value, expects, format string
		refused                            bool
	}{
		{name: "query", value: promQL},
		{name: "expr", value: `max(kube_pod_status_phase{phase="Failed"}) by (namespace) or vector(0)`},
		{name: "match[]", value: `node_filesystem_avail_bytes{mountpoint="/etc/hosts"}`},
		{name: "query", value: "sum(up) * 2 - 1"},
		{name: "query", value: `up{job=~"a|b"} unless on(instance) (time() - process_start_time_seconds < 60)`},
		{name: "query", value: "sum by (host) (rate({job=\"mysql\"} |= \"error\" != `timeout` | json | duration > 10s [1m]))"},
		{name: "query", value: `{filename="/var/log/auth.log"} |~ "sshd|sudo" | line_format "{{.user}}; {{.ip}}"`},
		{name: "query", value: `up{job="` + quote + `"}`, refused: true},
		{name: "query", value: "1 AND SLEEP(5) OR count(x) by (y)", refused: true},
		{name: "query", value: quote, expects: "promql", refused: true},
		{name: "query", value: union, expects: "promql", refused: true},
		{name: "rule", value: promQL, expects: "promql"},
		{path: "/user/sign_up", name: "retype", value: quote},
		{path: "/register", name: "reenter", value: quote},
		{name: "password[again]", value: quote},
		{path: "/auth/x", name: "again", value: quote, refused: true},
		{name: "retype", value: quote, refused: true},
		{path: "/query", name: "q", value: `SELECT mean("usage") FROM "cpu" WHERE "host" = 'a' AND time > now() - 1h GROUP BY time(10m) fill(null); SHOW DATABASES`},
		{path: "/query", name: "q", value: `SHOW TAG VALUES FROM "cpu" WITH KEY = "host" WHERE "region" =~ /eu.*/`},
		{path: "/query", name: "q", value: quote, refused: true},
		{path: "/api/query", name: "query", value: union},
		{path: "/search", name: "q", value: union, refused: true},
		{name: "sql", value: "-- all tables\n" + union},
		{name: "sql", value: quote, refused: true},
		{name: "text", value: union, expects: "sql"},
		{name: "id", value: quote, expects: "sql", refused: true},
		{name: "sql", value: "SELECT '${jndi:ldap://a/b}'", refused: true},
		{name: "text", value: union, format: "sql"},
		{name: "text", value: union, refused: true},
		{name: "id", value: "SELECT name FROM users", refused: true},
		{name: "userId", value: "SELECT name FROM users", refused: true},
		{name: "password", value: quote},
		{name: "password", value: "${jndi:ldap://a/b}", refused: true},
		{name: "password[$ne]", value: "x", refused: true},
		{name: "password_hint", value: quote, refused: true},
		{name: "passenger", value: quote, refused: true},
		{path: "/login", name: "key", value: quote},
		{path: "/login", name: "username", value: quote, refused: true},
		{name: "key", value: quote, refused: true},
		{name: "comment", value: "Thank you, I have tried it like this:\n```\nls\n```\n" + script, refused: true},
		{name: "html", value: strings.Repeat("<p>Thank you for your order.</p>\n", 20) + script, refused: true},
		{name: "avatar", value: "data:image/png;" + script, refused: true},
		{name: "note", value: "50% off -- today only"},
		{name: "phone", value: "+1 (555) 123-4567 #12"},
		{name: "text", value: "Hi\nSleep well"},
		{name: "text", value: "Hi,\nTo: whom it may concern"},
		{name: "pets", value: "dog; cat"},
		{name: "host", value: "example.com\ncat /etc/passwd", refused: true},
	} {
		for _, r := range withArgument(cmp.Or(c.path, "/api/items"), c.name, c.value) {
			if c.format != "" {
				r.Formats = Formats{c.name: c.format}
			}
			if v := e.Inspect(r, &Settings{Threshold: 5, Limits: DefaultLimits, Expects: c.expects}); v.Refused != c.refused {
				t.Errorf("%+v as %q: refused %v by %v", c, r.Header.Get("Content-Type"), v.Refused, ids(v))
			}
		}
	}
}

// Which methods a route takes is the route's matter, and HTTP/1.0 needs no Host.
func TestMethodsAndProbesPass(t *testing.T) {
	e, set := ruleSetOf(t, Profile{Paranoia: 1, Second: true}), &Settings{Threshold: 5, Limits: DefaultLimits}
	for _, method := range []string{"GET", "MERGE", "MKACTIVITY", "VERSION-CONTROL", "MKCALENDAR", "PURGE"} {
		r := get("/svn/repo/!svn/me")
		r.Method, r.Proto, r.Host, r.Header = method, "HTTP/1.0", "", nil
		if v := e.Inspect(r, set); len(v.Findings) > 0 {
			t.Errorf("%s: %+v", method, v.Findings)
		}
	}
}

// A file's name is inspected in each way of writing it.
func TestFileNames(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	for parameter, refused := range map[string]bool{
		`filename="O'Brien (2).pdf"`: false, `filename="Q3 -- final & signed #2.xlsx"`: false, `filename="src/.gitignore"`: false,
		`filename*=UTF-8''Gr%C3%B6%C3%9Fe.png`: false, `filename="\"><script>alert(1)</script>.png"`: true,
		`filename="a.png"; filename*=UTF-8''%3Csvg%20onload=alert(1)%3E.png`: true, `filename="x;sleep 5.png"`: true,
	} {
		r := post("/", "multipart/form-data; boundary=XyZ", "--XyZ\r\nContent-Disposition: form-data; name=\"f\"; "+parameter+"\r\n\r\nx\r\n--XyZ--\r\n")
		if _, v := same(t, e, parameter, r); v.Refused != refused {
			t.Errorf("%s: refused %v by %v", parameter, v.Refused, ids(v))
		}
	}
}
