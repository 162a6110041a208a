package crs

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/attacks"
	"sluice/internal/testkit/long"
)

// randomRules returns n rules such as operators might write, including bad ones.
func randomRules(g *rand.Rand, n int) string {
	pick := func(list ...string) string { return list[g.IntN(len(list))] }
	target := func() string {
		return pick("", "", "", "&") + pick("ARGS", "ARGS", "ARGS_GET", "ARGS_POST", "ARGS_NAMES", "ARGS:q", "ARGS:note", "ARGS:json.note", "ARGS:/^json/", "ARGS:/o/", "REQUEST_COOKIES", "REQUEST_COOKIES:note",
			"REQUEST_COOKIES_NAMES", "REQUEST_HEADERS", "REQUEST_HEADERS:Referer", "REQUEST_HEADERS:Content-Type", "REQUEST_HEADERS:/^a/", "REQUEST_HEADERS_NAMES", "FILES", "FILES_NAMES", "MULTIPART_PART_HEADERS", "XML:/*")
	}
	single := func() string {
		return pick("REQUEST_BODY", "REQUEST_BODY_LENGTH", "REQBODY_PROCESSOR", "REQBODY_ERROR", "REQUEST_URI", "REQUEST_URI_RAW", "REQUEST_FILENAME", "REQUEST_BASENAME", "REQUEST_LINE",
			"REQUEST_METHOD", "REQUEST_PROTOCOL", "QUERY_STRING", "MULTIPART_STRICT_ERROR", "ARGS_COMBINED_SIZE", "REMOTE_ADDR", "FILES_COMBINED_SIZE")
	}
	operator := func() string {
		return pick("", "", "!") + pick("@rx select", "@rx (?i)union.{0,9}select", "@rx ^$", "@rx ^[a-z]+$", "@rx \\d{3}", "@rx [^\\x20-\\x7e]", "@rx \\x{e9}", "@rx (?i)\\bk", "@rx .", "@streq POST", "@streq JSON",
			"@contains '", "@contains <", "@beginsWith /", "@beginsWith <", "@endsWith --", "@within GET POST JSON", "@pm select union <script", "@pm alert passwd", "@eq 0", "@eq 3", "@gt 10", "@lt 5", "@ge 1", "@le 100",
			"@validateByteRange 32-126", "@validateUrlEncoding", "@validateUtf8Encoding", "@detectSQLi", "@detectXSS", "@ipMatch 192.0.2.0/24", "@unconditionalMatch", "@contains %{tx.allowed_methods}", "@streq %{tx.own}")
	}
	transform := func() string {
		out := "t:none"
		for range g.IntN(4) {
			out += ",t:" + pick("lowercase", "urlDecodeUni", "urlDecode", "htmlEntityDecode", "jsDecode", "cssDecode", "utf8toUnicode", "removeNulls", "cmdLine", "normalizePath", "normalizePathWin", "removeWhitespace", "compressWhitespace",
				"replaceComments", "removeCommentsChar", "base64Decode", "length", "trim", "sha1", "hexEncode")
		}
		return out
	}
	targets := func() string {
		if g.IntN(4) == 0 {
			return single()
		}
		out := target()
		if g.IntN(3) == 0 {
			out += "|" + target()
		}
		if g.IntN(5) == 0 {
			out += "|!" + pick("ARGS:note", "ARGS:q", "REQUEST_HEADERS:User-Agent", "REQUEST_COOKIES:theme")
		}
		return out
	}
	var b strings.Builder
	for i := range n {
		id := 100000 + i
		if g.IntN(12) == 0 {
			fmt.Fprintf(&b, "SecAction \"id:%d,phase:%s,pass,nolog,setvar:tx.own=%d\"\n", id, pick("1", "2"), g.IntN(3))
			continue
		}
		more := pick("", "", "", ",multiMatch", ",capture", fmt.Sprintf(",setvar:tx.own=%d", g.IntN(3)), ",setvar:tx.own_%{matched_var_name}=1", fmt.Sprintf(",ctl:ruleRemoveTargetById=%d;ARGS:q", 100000+g.IntN(n)), fmt.Sprintf(",ctl:ruleRemoveById=%d", 100000+g.IntN(n)))
		phase := pick("1", "2", "2", "2")
		if g.IntN(4) == 0 {
			op := operator()
			fmt.Fprintf(&b, "SecRule %s \"%s\" \"id:%d,phase:%s,pass,log,%s%s,chain\"\n", targets(), op, id, phase, transform(), more)
			next := pick(targets(), targets(), "MATCHED_VARS", "TX:own", "&TX:own", "TX:/^own/")
			if more == ",capture" && strings.HasPrefix(op, "@rx") { // otherwise TX:0 would be a capture of another rule
				next = "TX:0"
			}
			fmt.Fprintf(&b, "SecRule %s \"%s\" \"%s\"\n", next, operator(), transform())
			continue
		}
		fmt.Fprintf(&b, "SecRule %s \"%s\" \"id:%d,phase:%s,pass,%s,%s%s\"\n", pick(targets(), targets(), targets(), "TX:own", "&TX:own"), operator(), id, phase, pick("log", "log", "log", "nolog"), transform(), more)
	}
	return b.String()
}

// Invariant 2 also holds for rules that operators write.
func TestOperatorsOwnRules(t *testing.T) {
	long.Test(t)
	requests := attacks.Mutated(150/sample(10), 1, suiteTexts(t))
	ordinary, err := attacks.Benign(60/sample(10), 1)
	if err != nil {
		t.Fatal(err)
	}
	for i := range ordinary {
		requests = append(requests, ordinary[i].Request)
	}
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 1, Share: 0.5}) {
		text := randomRules(rand.New(rand.NewPCG(seed, 3)), 80)
		file := filepath.Join(t.TempDir(), "own.conf")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		e, err := NewRuleSet(Profile{Paranoia: 1, Rules: []string{file}})
		if err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
		t.Logf("seed %d: %d opaque", seed, len(e.Unfiltered()))
		for _, r := range requests {
			whole, proved := same(t, e, fmt.Sprintf("seed %d", seed), inspected(r))
			for _, id := range ids(whole) {
				if !slices.Contains(ids(proved), id) {
					_, rule, _ := strings.Cut(text, fmt.Sprintf("\"id:%d,", id))
					t.Logf("%d,%s", id, rule[:min(len(rule), 300)])
				}
			}
			if t.Failed() {
				break
			}
		}
		e.Close()
	}
}

// withRules builds an engine with a file of operator rules.
func withRules(t *testing.T, text string) (*RuleSet, error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"own.conf": text, "words.txt": "swordfish\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	e, err := NewRuleSet(Profile{Paranoia: 1, Rules: []string{filepath.Join(dir, "own.conf")}})
	if err == nil {
		t.Cleanup(e.Close)
	}
	return e, err
}

// The built-in rules read only the beginning of a long text in Base64. Padding must hide nothing from other rules.
func TestOperatorsRulesReadWholeValues(t *testing.T) {
	long.Test(t)
	e, err := withRules(t, `SecRule ARGS "@contains swordfish" "id:1,phase:2,deny"
SecRule ARGS:/name$/ "@gt 2000" "id:2,phase:2,t:length,deny"
SecRule &ARGS:/once$/ "@eq 1" "id:3,phase:2,deny"`)
	if err != nil {
		t.Fatal(err)
	}
	padding := strings.Repeat("Ab", 2*inspectedOfTail)
	for _, c := range []struct {
		name, value string
		refused     bool
	}{{"note", padding, false}, {"note", padding + "swordfish", true}, {"name", padding, true}, {"once", padding, true}} {
		for place, r := range map[string]*Request{
			"query": get("/api/notes?" + c.name + "=" + c.value),
			"form":  post("/api/notes", typeForm, c.name+"="+c.value),
			"JSON":  inMember(c.name, "", "")(c.value),
		} {
			if _, v := same(t, e, c.name+" in "+place, r); v.Refused != c.refused {
				t.Errorf("%s in %s is refused: %t, want %t", c.name, place, v.Refused, c.refused)
			}
		}
	}
	file := make([]byte, 700<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(file)
	upload := inMember("file", "", "")(base64.StdEncoding.EncodeToString(file))
	if v := e.Inspect(upload, &Settings{Threshold: 5, Limits: DefaultLimits}); v.Refused || v.Engine {
		t.Errorf("a harmless file has the verdict %+v", v)
	}
}

// The first rule fills the engine's cache, and the second meets the values in another order.
func TestEachValueOfARepeatedNameIsInspected(t *testing.T) {
	long.Test(t)
	file := filepath.Join(t.TempDir(), "own.conf")
	const rules = `SecRule ARGS|REQUEST_COOKIES|MULTIPART_PART_HEADERS|XML "@contains hello" "id:1,phase:2,t:lowercase,pass,log"
SecRule ARGS|REQUEST_COOKIES|MULTIPART_PART_HEADERS|XML "@endsWith swordfish" "id:2,phase:2,t:lowercase,deny"`
	if err := os.WriteFile(file, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	e, err := NewRuleSet(Profile{Paranoia: 1, Second: true, Rules: []string{file}})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	const nameless, part = "=swordfish&=hello&two=hello", "--X\r\nContent-Disposition: form-data; name="
	const parts = part + "\"one\"\r\nContent-Type: a/swordfish\r\n\r\nx\r\n" + part + "\"hello\"\r\n\r\nx\r\n--X--\r\n"
	withCookies := get("/a")
	withCookies.Header.Set("Cookie", "one=swordfish; one=hello; two=hello")
	for place, r := range map[string]*Request{
		"document": get("/a?one=" + url.QueryEscape(`["swordfish","hello"]`) + "&two=" + url.QueryEscape(`["hello"]`)),
		"query":    get("/a?" + nameless),
		"form":     post("/a", typeForm, nameless),
		"cookies":  withCookies,
		"parts":    post("/a", "multipart/form-data; boundary=X", parts),
		"preamble": post("/a", "multipart/form-data; boundary=X", "preamble\r\n"+parts),
		"XML":      post("/a", "application/xml", `<a b="hello"><c>swordfish</c><c>hello</c></a>`),
	} {
		for i := range 400 {
			set := &Settings{Threshold: 5, Limits: DefaultLimits, Whole: i%2 == 0}
			if v := e.Inspect(r, set); !slices.Contains(ids(v), 2) {
				t.Errorf("%s (whole: %t): only the rules %v match", place, set.Whole, ids(v))
				break
			}
		}
	}
}

// In each pair of rules, the first fills the engine's cache with another value than the second must see.
func TestCountsAndMatchesAreTransformedAnew(t *testing.T) {
	long.Test(t)
	e, err := withRules(t, `SecRule &ARGS "@eq 2" "id:1,phase:2,t:trim,pass,log"
SecRule &ARGS|!ARGS:one "@eq 1" "id:2,phase:2,t:trim,pass,log"
SecRule ARGS:one "@rx ." "id:3,phase:2,pass,log,chain"
  SecRule MATCHED_VAR "@streq hello" "t:lowercase"
SecRule ARGS:two "@rx ." "id:4,phase:2,pass,log,chain"
  SecRule MATCHED_VAR "@streq swordfish" "t:lowercase"
SecRule ARGS:two "@rx ." "id:5,phase:2,pass,log,chain"
  SecRule MATCHED_VAR "@streq hello" "t:lowercase"`)
	if err != nil {
		t.Fatal(err)
	}
	_, v := same(t, e, "two arguments", get("/a?one=HELLO&two=SWORDFISH"))
	if want := []int{1, 2, 3, 4}; !slices.Equal(ids(v), want) {
		t.Errorf("the rules %v match, want %v", ids(v), want)
	}
}

// An operator's file may change rules of the Core Rule Set, although these are read after it.
func TestOperatorsAmendRules(t *testing.T) {
	long.Test(t)
	for _, c := range []struct {
		rules        string
		file, secret bool // file: a request for /.htaccess is refused; secret: a request with ?q=swordfish is refused
	}{
		{"", true, false},
		{"SecRuleRemoveById 930130", false, false},
		{"SecRuleRemoveById 930100 930120-930130", false, false},
		{`SecAction "id:100,phase:1,pass,nolog,ctl:ruleRemoveById=0-99"`, true, false},
		{"SecRuleRemoveByTag attack-lfi", false, false},
		{`SecRuleRemoveByMsg "Restricted File Access Attempt"`, false, false},
		{`SecRuleUpdateTargetById 930130 "!REQUEST_FILENAME"`, false, false},
		{`SecRuleUpdateTargetById 930100-930130 "!REQUEST_FILENAME"`, false, false},
		{`SecRuleUpdateTargetById 930130 "!ARGS:x|!ARGS:/^y/"`, true, false},
		{`SecRule ARGS "@pmFromFile words.txt" "id:1,phase:2,deny"`, true, true},
		{"SecRule ARGS \"@rx sword\" \\\n  \"id:1,phase:2,deny\"\nSecRuleUpdateTargetById 1 \"!ARGS:q\"", true, false},
	} {
		e, err := withRules(t, c.rules)
		if err != nil {
			t.Errorf("%s: %v", c.rules, err)
			continue
		}
		for target, want := range map[string]bool{"/files/.htaccess": c.file, "/?q=swordfish": c.secret} {
			r := &attacks.Request{Method: "GET", Target: target, Header: http.Header{"Accept": {"*/*"}, "User-Agent": {"x"}}}
			if _, v := same(t, e, c.rules, inspected(r)); v.Refused != want {
				t.Errorf("%s: %s is refused: %v, want %v", c.rules, target, v.Refused, want)
			}
		}
	}
}

// Errors in an operator's file are reported with their place.
func TestFaultsInOperatorsRules(t *testing.T) {
	for rules, want := range map[string]string{
		`SecRule ARGS "@rx a(" "id:1,phase:2,deny"`:               "own.conf:3: rule 1: error parsing regexp",
		`SecRule ARGS "@foo a" "id:1,phase:2,deny"`:               "own.conf:3: rule 1: operator foo not found",
		`SecRule ARGS "@rx a" "id:1,phase:2,denied"`:              `own.conf:3: rule 1: invalid action "denied"`,
		`SecRule ARGS "@pmFromFile none.txt" "id:1,phase:2,deny"`: "own.conf:3: rule 1: open ",
		`SecRule ARGS "@rx a" "id:942100,phase:2,deny"`:           "own.conf:3: the id 942100 is also that of a rule in @owasp_crs/",
		`SecRule ARGS "@rx a" "phase:2,deny"`:                     "own.conf:3: the rule has no id",
		`SecRule ARGS "@rx a`:                                     "own.conf:3: the operator has no closing quote",
		`SecRule ARGS "@rx a" "id:1,phase:2,deny,chain"`:          "own.conf:3: the chain of rule 1 has no end",
		"SecRuleEngine Off":                                       "own.conf:3: secruleengine is not allowed here",
		"SecRuleRemoveById 4711":                                  "own.conf:3: no rule has the id 4711",
		"SecRuleRemoveById x":                                     `own.conf:3: "x" is not the id`,
		"SecRuleRemoveById":                                       "own.conf:3: secruleremovebyid names no rule",
		"SecRuleRemoveByTag attack-none":                          `own.conf:3: no rule has the tag "attack-none"`,
		`SecRuleUpdateTargetById 942100 "ARGS:x"`:                 "own.conf:3: secruleupdatetargetbyid may only exclude variables",
		`SecRuleUpdateTargetById 942100`:                          "own.conf:3: secruleupdatetargetbyid may only exclude variables",
	} {
		if _, err := withRules(t, "# what we have\n\n"+rules); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n\tgives %v\n\twant %s", rules, err, want)
		}
	}
}

// When an operator's rule disables another for one client, the missing match is not cached, and the other rule
// still matches for other clients.
func TestSteeredRulesAreNotRemembered(t *testing.T) {
	long.Test(t)
	const condition = `SecRule REQUEST_HEADERS:X-Own "@streq yes" "id:100000,phase:`
	for name, rule := range map[string]string{
		"by id":     condition + `1,pass,nolog,ctl:ruleRemoveById=930130"`,
		"by target": condition + `1,pass,nolog,ctl:ruleRemoveTargetById=930130;REQUEST_FILENAME"`,
		"by tag":    condition + `1,pass,nolog,ctl:ruleRemoveByTag=attack-lfi"`,
		"all":       condition + `1,pass,nolog,ctl:ruleEngine=Off"`,
		"allow":     condition + `1,allow,nolog"`,
		"skip":      condition + `1,pass,nolog,skipAfter:END-REQUEST-930-APPLICATION-ATTACK-LFI"`,
		"halfway":   condition + `1,pass,nolog,ctl:ruleRemoveById=930130,chain"` + "\n" + `SecRule REQUEST_METHOD "@streq GET" "chain"` + "\n" + `SecRule REQUEST_HEADERS:X-Own "@streq no"`,
	} {
		e, err := withRules(t, rule)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		set := &Settings{Threshold: 5, Limits: DefaultLimits}
		r := inspected(&attacks.Request{Method: "GET", Target: "/files/.htaccess", Header: http.Header{"Accept": {"*/*"}, "User-Agent": {"x"}}})
		own := *r
		own.Header = r.Header.Clone()
		own.Header["X-Own"] = []string{"yes"}
		if v := e.Inspect(&own, set); v.Refused {
			t.Errorf("%s: refused in the operator's own request: %+v", name, v)
		}
		if v := e.Inspect(r, set); !v.Refused {
			t.Errorf("%s: not refused in the request of another", name)
		}
	}
}
