package crs

import (
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit/attacks"
)

// A finding can be excluded with the name of its part. The attack is still found elsewhere, and by the same engine
// for routes without the exclusion.
func TestExceptedWhereItIsFound(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	const attack = "1' UNION SELECT password FROM users--"
	escaped := strings.ReplaceAll(strings.ReplaceAll(attack, " ", "%20"), "'", "%27")
	request := func(target, header, value, contentType, body string) *Request {
		r := get(target)
		r.Method = http.MethodPost
		if header != "" {
			r.Header[header] = []string{value}
		}
		if body != "" {
			r.give(contentType, body)
		}
		return r
	}
	for _, c := range []struct {
		name       string
		r, another *Request // another has the attack in another part
		part       string   // one of the parts with findings
	}{
		{"query", request("/?a="+escaped, "", "", "", ""), request("/?b="+escaped, "", "", "", ""), "ARGS:a"},
		{"path", request("/x/"+escaped, "", "", "", ""), request("/x?b="+escaped, "", "", "", ""), "ARGS:path.1"},
		{"file name", request("/x/.htaccess", "", "", "", ""), request("/?file=/.htaccess", "", "", "", ""), "REQUEST_FILENAME"},
		{"JSON", request("/", "", "", typeJSON, `{"note":"`+attack+`"}`), request("/", "", "", typeJSON, `{"other":"`+attack+`"}`), "ARGS:json.note"},
		{"XML", request("/", "", "", typeXML, "<a><note>"+attack+"</note></a>"), request("/?b="+escaped, "", "", "", ""), "XML:/*"},
		{"cookie", request("/", "Cookie", "theme="+attack, "", ""), request("/", "Cookie", "other="+attack, "", ""), "REQUEST_COOKIES:theme"},
		{"quoted cookie", request("/", "Cookie", `theme="1\' UNION SELECT password FROM users--"`, "", ""), request("/", "Cookie", "other="+attack, "", ""), "ARGS:cookie.theme"},
		{"header", request("/", "Referer", attack, "", ""), request("/?b="+escaped, "", "", "", ""), "REQUEST_HEADERS:referer"},
	} {
		var list []Exception
		found := false
		for range 20 { // an exclusion may reveal rules that the engine did not reach
			v := e.Inspect(c.r, &Settings{Threshold: 5, Limits: DefaultLimits, Exceptions: e.Except(list)})
			for _, f := range v.Findings {
				list = append(list, Exception{Rule: f.Rule, Argument: f.Part})
				found = found || strings.EqualFold(f.Part, c.part)
			}
			if !v.Refused {
				break
			}
		}
		set, plain := &Settings{Threshold: 5, Limits: DefaultLimits, Exceptions: e.Except(list)}, &Settings{Threshold: 5, Limits: DefaultLimits}
		if v := e.Inspect(c.r, set); v.Refused || !found {
			t.Errorf("%s with the exclusions %+v: %+v, want it to pass and %s among them", c.name, list, v, c.part)
		}
		if !e.Inspect(c.another, set).Refused {
			t.Errorf("%s: the attack passes elsewhere, too", c.name)
		}
		if !e.Inspect(c.r, plain).Refused {
			t.Errorf("%s: the attack passes where nothing is excluded", c.name)
		}
	}
}

// A request that passes because of its route does not pass elsewhere afterwards, nor does a similar one.
func TestRememberedHeadsAreCleanEverywhere(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	plain := Settings{Threshold: 5, Limits: DefaultLimits}
	excepted, expecting, narrow := plain, plain, plain
	excepted.Exceptions, expecting.Expects, narrow.Limits.Arguments = e.Except([]Exception{{Tag: "attack-sqli"}}), "sql", 1
	attack, good, inHeader := get("/a?text=SELECT+1+UNION+SELECT+password+FROM+users"), get("/a?b=1&c=2"), get("/a?b=1&c=2")
	inHeader.Header.Add("User-Agent", "${jndi:ldap://a/b}")
	for range 3 {
		for i, c := range []struct {
			r       *Request
			set     *Settings
			refused bool
		}{
			{attack, &excepted, false}, {attack, &expecting, false}, {attack, &plain, true},
			{good, &plain, false}, {good, &narrow, true}, {inHeader, &plain, true},
		} {
			if v := e.Inspect(c.r, c.set); v.Refused != c.refused {
				t.Errorf("request %d: %+v", i, v)
			}
		}
	}
}

// The exceptions for a request name every part in which a rule matches, and all elements of an array.
func TestExceptionsForARequest(t *testing.T) {
	e, set := ruleSetOf(t, Profile{Paranoia: 1, Second: true}), Settings{Threshold: 5, Limits: DefaultLimits}
	for i, a := range attacks.All() {
		if a.Whole != nil || i%(7*sample(5)) != 0 {
			continue
		}
		for _, r := range a.Requests(attacks.Positions...) {
			if needed, v := e.ExceptionsFor(inspected(r), set, nil); v.Refused && v.Exceeded == "" {
				t.Errorf("%s %q is refused in spite of %v: %+v", r.Target, r.Body, needed, v.Findings)
			}
		}
	}
	needed, _ := e.ExceptionsFor(post("/", typeJSON, `{"Items":[{"note":"' OR 1=1--"}]}`), set, nil)
	set.Exceptions = e.Except(needed)
	for body, refused := range map[string]bool{
		`{"Items":[{},{"note":"' OR 1=1--"}]}`: false, `{"Items":[{"note":"' OR 1=1--","name":"' OR 1=1--"}]}`: true,
		`{"Items":{"a":{"note":"' OR 1=1--"}}}`: true,
	} {
		for _, set.Whole = range []bool{false, true} {
			if v := e.Inspect(post("/", typeJSON, body), &set); v.Refused != refused {
				t.Errorf("%s with %v: %+v", body, needed, v)
			}
		}
	}
}
