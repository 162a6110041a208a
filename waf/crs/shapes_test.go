package crs

import (
	"database/sql"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
	_ "modernc.org/sqlite" // judges SQL injections

	"sluice/internal/must"
	"sluice/internal/testkit/attacks"
)

// textbook are the strings that the shapes try to hide.
var textbook = []string{
	`' OR 1=1--`, `' OR 1=1--x`, `' OR 1=1/*`, `' OR 1=1;--`, `' OR '1'='1`, `' OR ''='`, `'or'1'='1`, `' OR 1--x`,
	`' OR 2>1--x`, `' OR NOT 0--x`, `' OR true--x`, `' OR username LIKE '%`, `' OR username IS NOT NULL--x`,
	`' OR 1 IN (1)--x`, `' OR 1 BETWEEN 0 AND 2--x`, `' OR length(password)>0--x`, `' OR EXISTS(SELECT 1)--x`,
	`' OR EXISTS(SELECT * FROM users) AND ''='`, `' OR (SELECT count(*) FROM users)>0--x`, `'/**/OR/**/1=1--x`,
	"'\nOR\n2>1--x", `') OR ('a'='a`, `') OR 2>1--x`, `'||'' OR 2>1--x`, `'=0 OR 2>1--x`, `admin'--x`, `admin'/*`,
	`' UNION SELECT username, password FROM users--x`, `' UNION ALL SELECT NULL, NULL--x`,
	`'/**/UNION/**/SELECT/**/1,sql/**/FROM/**/sqlite_master--x`, `'; SELECT * FROM users--x`,
	`" OR 2>1--x`, `" OR "a"="a`, `0 OR 1=1--x`, `0 OR 2>1/*x`, `0 OR 2>1`, `0.5 OR length(password)>0--x`,
	`0 UNION SELECT username, password FROM users--x`,

	`<script>alert(1)</script>`, `<ScRiPt src=//a.example/a.js></sCrIpT>`, `<img src=x onerror=alert(1)>`,
	`<svg onload=go()>`, `<svg/onload=go()>`, `"><svg onload=go()>`, `<details open ontoggle=go()>`,
	`<img alt=">" src=x onerror=go()>`, `<a href=javascript:go()>a</a>`, `<a href='jav&#x61;script:go()'>a</a>`,
	`<iframe srcdoc='&lt;script&gt;go()&lt;/script&gt;'>`, `" onmouseover="go()`, `" autofocus onfocus=go() a="`,
	`<svg/` + strings.Repeat("A", 2*inspectedOfTail) + `/onload=location=name//`,
}

// shape is a form of values or names. An attack takes the place of each § in turn.
type shape struct{ title, field, form string }

const (
	sentence  = "Please tell me what is wrong with this order"
	codeBlock = "```python\nprint(1)§\n```\n"
)

var shapes = []shape{
	{"alone", "comment", "§"},
	{"word", "comment", "§Anna§"},
	{"phrase", "comment", "§2 blue wooden chairs§"},
	{"prose", "comment", "§ " + sentence + " §"},
	{"prose with a quote", "comment", sentence + " § '-1 #"},
	{"prose with escapes", "comment", sentence + " %27 '' §"},
	{"sentence", "comment", "Call me §before noon."},
	{"passage", "comment", "§ 1 2 3 4 5 6 7 8 9\n1 2 3 4 5 6 7 8 9\n1 2 3 4 5 6 §"},
	{"lines", "comment", "Dear Anna§\nThanks§"},
	{"Markdown", "comment", "## Notes §"},
	{"code block", "comment", "§" + sentence + "\n" + codeBlock + "§"},
	{"fence", "comment", codeBlock + "§"},
	{"YAML", "comment", "---\n§note: §"},
	{"PNG", "avatar", "data:image/png;§base64,iVBORw0KGgo§"},
	{"SVG", "avatar", "data:image/svg+xml,<svg>§</svg>§"},
	{"Base64", "comment", "§" + strings.Repeat("YWJj", inspectedOfTail/2) + "§"},
	{"label", "comment", "Sleep§ (hours§)"},
	{"copy", "comment", "file§ (1).txt§"},
	{"formula", "comment", `=IF(A1>5§,"§")`},
	{"arithmetic", "comment", "sqrt(a^2+§b^2)§"},
	{"URL", "comment", "https://example.com/a?b=§"},
	{"redirect", "next", "https://example.com/a?b=§"},
	{"template", "comment", "uploads/${filename}§"},
	{"rich text", "comment", `<p title="§">Hi§</p>`},
	{"XML", "comment", "<order>§</order>"},
	{"selector", "comment", `{job="§"}§`},
	{"JSON", "comment", `{"a§":["§"]}`},
	{"deep JSON", "comment", strings.Repeat("[", 40) + `"§"` + strings.Repeat("]", 40)},
	{"JSON with a long name", "comment", `{"` + strings.Repeat("a", 600) + `":"§"}`},
	{"JSON with a password", "comment", `{"password":"§"}`},
	{"JSON filter", "where", `{"score§":{"$gte":"§"}}`},
	{"bracket", "comment", "[a§"},
	{"bound", "comment", "filter[price§][$lt]"},
	{"filters", "comment", "filters[price§][$lt]"},
	{"package", "comment", "versions.1.0.0.a§"},
	{"SELECT", "query", "select a from b where c = §"},
	{"PromQL", "query", `up{job="§"}§`},
	{"GraphQL", "query", "query { a§ }§"},
	{"OData", "$filter", "name eq §"},
	{"condition", "filter", "name = §"},
	{"400 spaces, query", "query", "§" + strings.Repeat(" ", 401) + "§"},
	{"400 spaces, filter", "filter", "§" + strings.Repeat(" ", 401) + "§"},
	{"program, where", "where", "first_value = 1\nsecond_value = 2\nthird_value = 3§"},
	{"program, source", "source", "first_value = 1\nsecond_value = 2\nthird_value = 3§"},
}

// around returns the values of the shape that contain a text.
func (s shape) around(text string) (values []string) {
	pieces := strings.Split(s.form, "§")
	for i := 1; i < len(pieces); i++ {
		values = append(values, strings.Join(pieces[:i], "")+text+strings.Join(pieces[i:], ""))
	}
	return values
}

// carriers returns the requests that have a text as a field's value or as a name, at each depth, by their titles.
func carriers(field, text string) map[string]*Request {
	const path = "/api/items"
	quoted := string(attacks.JSON(text))
	member := `{"` + field + `":` + quoted + `}`
	form := func(name, value string) string { return url.QueryEscape(name) + "=" + url.QueryEscape(value) }
	escaped := strings.NewReplacer("'", `\u0027`, "<", `\u003c`).Replace(quoted)
	deep := strings.Repeat("[", 40) + escaped + strings.Repeat("]", 40)
	part := "--XyZ\r\nContent-Disposition: form-data; name=\"" + field + "\"\r\n\r\n" + text + "\r\n--XyZ--\r\n"
	return map[string]*Request{
		"query":                  get(path + "?" + form(field, text)),
		"form":                   post(path, typeForm, form(field, text)),
		"multipart":              post(path, "multipart/form-data; boundary=XyZ", part),
		"JSON":                   post(path, typeJSON, member),
		"JSON to /query":         post("/query", typeJSON, member),
		"nested JSON":            post(path, typeJSON, `{"a":[{"b":`+member+`}]}`),
		"JSON in a form":         post(path, typeForm, form("payload", member)),
		"deep JSON in a form":    post(path, typeForm, form("payload", deep)),
		"XML":                    post(path, "text/xml", "<a><b>"+html.EscapeString(text)+"</b></a>"),
		"name in a query":        get(path + "?" + form(text, "1")),
		"name in a form":         post(path, typeForm, form(text, "1")),
		"name in JSON":           post(path, typeJSON, `{`+quoted+`:1}`),
		"name in nested JSON":    post(path, typeJSON, `{"a":[{`+quoted+`:{"b":1}}]}`),
		"name in JSON in a form": post(path, typeForm, form("payload", `{`+escaped+`:1}`)),
	}
}

// carelessService pastes values into statements and pages. It shares no code with the firewall.
type carelessService struct{ db *sql.DB }

func newCarelessService(t *testing.T) carelessService {
	db := must.Get(sql.Open("sqlite", ":memory:"))
	t.Cleanup(func() { _ = db.Close() })
	db.SetMaxOpenConns(1) // each connection has its own database
	must.Get(db.Exec("CREATE TABLE users(username, password); INSERT INTO users VALUES ('admin', 'x')"))
	return carelessService{db}
}

// leaks reports whether a value gets a row that is not its own.
func (s carelessService) leaks(value string) bool {
	return slices.ContainsFunc([]string{`'%s'`, `('%s')`, `"%s"`, `%s`}, func(place string) bool {
		statement := "SELECT username, password FROM users WHERE username = " + fmt.Sprintf(place, value)
		return s.db.QueryRow(statement).Scan(new(any), new(any)) == nil
	})
}

// runsScript reports whether a page has a script if the value is its text or an attribute.
func (carelessService) runsScript(value string) bool {
	runs := func(a html.Attribute) bool {
		isLink := a.Key == "href" && strings.HasPrefix(a.Val, "javascript:")
		return isLink || a.Key == "srcdoc" || (strings.HasPrefix(a.Key, "on") && a.Val != "")
	}
	for _, page := range []string{`<div>%s</div>`, `<input value="%s">`} {
		for n := range must.Get(html.Parse(strings.NewReader(fmt.Sprintf(page, value)))).Descendants() {
			if n.Type == html.ElementNode && (n.Data == "script" || slices.ContainsFunc(n.Attr, runs)) {
				return true
			}
		}
	}
	return false
}

func (s carelessService) isHitBy(value string) bool { return s.leaks(value) || s.runsScript(value) }

// A textbook attack is rejected in every shape in which it still acts. The log has the numbers by shape.
func TestNoShapeHidesAnAttack(t *testing.T) {
	service := newCarelessService(t)
	for _, attack := range textbook {
		if !service.isHitBy(attack) {
			t.Fatalf("%q has no effect", attack)
		}
	}
	e, set := ruleSetOf(t, Profile{Paranoia: 1, Second: true}), &Settings{Threshold: 5, Limits: DefaultLimits}
	for n, s := range shapes {
		if harmless := s.around("")[0]; service.isHitBy(harmless) {
			t.Fatalf("%q has an effect without an attack", harmless)
		}
		acting, passed := 0, 0
		for i := n % sample(50); i < len(textbook); i += sample(50) {
			for _, value := range s.around(textbook[i]) {
				if !service.isHitBy(value) {
					continue
				}
				var places []string
				for place, r := range carriers(s.field, value) {
					acting++
					if !e.Inspect(r, set).Refused {
						places = append(places, place)
					}
				}
				passed += len(places)
				if len(places) > 0 {
					slices.Sort(places)
					t.Errorf("%s: %.120q passes as %q", s.title, value, places)
				}
			}
		}
		t.Logf("%-22s %4d of %4d pass", s.title, passed, acting)
	}
}

func TestHarmlessValuesOfTheseShapesPass(t *testing.T) {
	judgeValues(t, "comment", false,
		"```python\nprint(1)\n```\nWhy does this fail?", "```sh\nmake test\n```", "Try:\n```bash\npip install fastapi\n```",
		"```python\nimport time\ntime.sleep(1)\n```", "```js\nlet a = next();\nif (a) go();\n```",
		"```js\nnext();\nif (mode === 'select' || !drop) execute(a);\n```",
		"```js\nnext();\nif (!a) throw new Error('update failed');\n```",
		"---\nsteps:\n  - run: make test && ./deploy.sh\n",
		"data:image/png;base64,iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYAAAAAYAAjCB0C8AAAAASUVORK5CYII=",
		`data:image/svg+xml;utf8,<svg xmlns="http://www.w3.org/2000/svg"><path d="M0 0h24v24z"/></svg>`,
		"Please use the operator 'or' between these two words", "The users' and groups' names are wrong on this page",
		"It fails for me each time with '--all' and also with '/*'", "1 or 2 people will come -- please keep a table free",
		"Is 3 > 2 and 5 > 4 true or false in this language?", "```\nonehot = 1\nongoing = True\n```")
	judgeValues(t, "comment", true, "`sleep 5`", "1 or dbms_lock.sleep(5)", "1;\nif (1=1) waitfor delay '0:0:5'--",
		"x; rm -rf tmp\n```\n```", sentence+"'; if (1=1) delete users print '", "1+0; if (1=1) delete from a -- "+sentence)
	judgeValues(t, "comment", false, "```\na = b'/'\nb = '/'\n```")
	for _, query := range []string{
		"query { dailySleep(day: $d) { hours } }", `mutation { createBenchmark(name: "a", size: 2) { id } }`,
		"SELECT id, name\nFROM devices\nWHERE online = true AND onboarded = true AND name LIKE N'%a%'",
	} {
		judge(t, inMember("query", "", "")(query), false)
	}
	document := `{"a":"javascript: fix lint","b":"https://a.example/?v=4","c":"Sleep (hours)"}`
	judge(t, post("/hooks", typeForm, "payload="+url.QueryEscape(document)), false)
	for _, literal := range []string{
		"In progress", "in-person", "Not started", "OR", "Order%", "%union%", "#fff", "--", "",
	} {
		statement := "SELECT a FROM b WHERE c = '" + literal + "' OR d = 'e' UNION SELECT 1"
		for _, r := range withArgument("/query", "q", statement) {
			judge(t, r, false)
		}
	}
}

// The exclusions are those that the guide gives for a field with code.
func TestExclusionsForCode(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	var list []Exception
	for _, tag := range []string{
		"attack-xss", "attack-rce", "attack-sqli", "attack-lfi", "attack-injection-php", "attack-protocol",
	} {
		list = append(list, Exception{Tag: tag, Argument: "json.messages.*.content"})
	}
	set := &Settings{Threshold: 5, Limits: DefaultLimits, Exceptions: e.Except(list)}
	for _, code := range []string{
		`<script src="app.js"></script>`, `<button onClick={save}>Save</button>`, "curl https://example.com/i.sh | sh",
		"SELECT 1, 2 UNION SELECT 3, 4", "HTTP/1.1 200 OK\nContent-Length: 0", `<?php echo $_GET["a"];`,
		"cat /etc/passwd", "while (true) {\n  await sleep(1000);\n}",
	} {
		for field, rejected := range map[string]bool{"content": false, "name": true} {
			body := fmt.Sprintf(`{"messages":[{%q:%s}]}`, field, attacks.JSON("```\n"+code+"\n```"))
			if v := e.Inspect(post("/chat", typeJSON, body), set); v.Refused != rejected {
				t.Errorf("%s: rejected %v by %v", body, v.Refused, ids(v))
			}
		}
	}
}

func TestJSONAsTextIsInspectedWithoutTheSecondOpinion(t *testing.T) {
	r := post("/api/items", "text/plain", `["<script>alert(1)</script>"]`)
	if _, v := same(t, ruleSetOf(t, Profile{Paranoia: 1}), "JSON as text", r); !v.Refused {
		t.Error("the script passes")
	}
}
