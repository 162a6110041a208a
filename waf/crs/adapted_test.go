package crs

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
)

// The names of parameters are case-insensitive (RFC 9110, section 5.6.6).
func TestNoSpellingHidesACharset(t *testing.T) {
	for _, name := range []string{"charset", "CHARSET", "ChArSeT"} {
		for charset, refused := range map[string]bool{"utf-7": true, "IBM037": true, "UTF-8": false} {
			judge(t, post("/items", typeJSON+"; "+name+"="+charset, `{"a":"b"}`), refused)
		}
	}
}

func TestPathsWithBracketsPassInEachProfile(t *testing.T) {
	long.Test(t)
	for name, e := range ruleSetsOfEachParser(t) {
		for target, refused := range map[string]bool{
			"/(shop)/%5Bid%5D/page.js": false, "/files/report%5B1%5D.pdf": false,
			"/files/a;wget%20evil.example": true, "/files?name=$(whoami)": true,
		} {
			if _, v := same(t, e, name, get(target)); v.Refused != refused {
				t.Errorf("%s: %s is refused: %v by %v", name, target, v.Refused, ids(v))
			}
		}
	}
	judge(t, get("/files/$(whoami)"), true)
	judge(t, get("/files/"+url.PathEscape("Notes; find the time for it.txt")), false)
}

func TestEachValueIsJudgedForItsOwnComparison(t *testing.T) {
	long.Test(t)
	e := ruleSetOf(t, Profile{Paranoia: 2, Second: true})
	for _, c := range []struct {
		query string
		rule  int
		found bool
	}{
		{"q=1%3D1", 942130, true}, {"a=2%3D3&q=1%3D1&z=4%3D5", 942130, true}, {"q=2%3D3", 942130, false},
		{"q=1!%3D2", 942131, true}, {"a=3!%3D3&q=1!%3D2&z=4!%3D4", 942131, true}, {"q=3!%3D3", 942131, false},
		{"password=1%3D1&q=2%3D3", 942130, false},
	} {
		_, v := same(t, e, c.query, get("/items?"+c.query))
		at := slices.IndexFunc(v.Findings, func(f Finding) bool { return f.Rule == c.rule })
		isAlone := !strings.Contains(c.query, "&")
		if (at >= 0) != c.found || (c.found && isAlone && v.Findings[at].Argument != "q") {
			t.Errorf("%s has the findings %+v, want rule %d for q: %v", c.query, v.Findings, c.rule, c.found)
		}
	}
	set := &Settings{Threshold: 5, Limits: DefaultLimits, Exceptions: e.Except([]Exception{{Rule: 942130}})}
	if v := e.Inspect(get("/items?q=1%3D1"), set); slices.Contains(ids(v), 942130) {
		t.Errorf("an exclusion of 942130 leaves the findings %v", ids(v))
	}
}

func TestTheOperatorMayGiveAttributesToAllRules(t *testing.T) {
	long.Test(t)
	const on = `SecAction "id:1,phase:1,pass,nolog,setvar:tx.crs_xml_attr_inspect=1"`
	for rules, want := range map[string]bool{on: true, "# " + on: false} {
		_, v := same(t, ruleSetWith(t, rules), rules, postXML(`<a id="§"/>`, "<?php echo 1;"))
		if slices.Contains(ids(v), 933100) != want {
			t.Errorf("with %s, the findings are %v, want 933100: %v", rules, ids(v), want)
		}
	}
}

func TestTheOperatorsRulesReadTheListsOfTheRuleSet(t *testing.T) {
	e := ruleSetWith(t, `SecRule ARGS:tool "@pmFromFile @owasp_crs/scanners-user-agents.data" "id:1,phase:1,deny"`)
	if _, v := same(t, e, "a list", get("/items?tool=nikto")); !slices.Contains(ids(v), 1) {
		t.Errorf("the findings are %v, want rule 1", ids(v))
	}
}
