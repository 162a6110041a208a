package crs

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit/attacks"
	"sluice/internal/testkit/long"
)

// inspected returns a request of the list in the form of this package.
func inspected(a *attacks.Request) *Request {
	r := &Request{
		Client: netip.MustParseAddr("192.0.2.1"), Method: a.Method, Target: a.Target, Proto: "HTTP/1.1", Host: "api.example.com", Header: a.Header.Clone(), Body: a.Body,
	}
	if len(a.Body) > 0 {
		r.Header.Set("Content-Length", strconv.Itoa(len(a.Body)))
	}
	if KindOf(a.Header.Get("Content-Type")) == KindNone {
		r.Body = nil
	}
	return r
}

// sample returns the step between inspected cases: n with -short, and otherwise 1.
func sample(n int) int {
	if testing.Short() {
		return n
	}
	return 1
}

// complete are the positions in which every attack of the list must be found. For cookies and headers, the rule set
// checks less.
var complete = []string{"query", "path", "json", "nested", "form", "multipart", "xml"}

// knownMisses are the numbers of attacks that pass, by family and position.
var knownMisses = map[string]int{
	"rce xml":        3, // a value that XML cannot contain unchanged, and commands after a line break, which the rules do not find
	"traversal path": 6, // no service receives them: the gateway merges double slashes
}

// Every attack of the list is refused in every position, and the prefilter does not change the findings (invariant
// 2).
func TestAttacksAreFound(t *testing.T) {
	long.Test(t)
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	list := attacks.All()
	step := sample(20)
	for _, f := range attacks.Families {
		for _, p := range attacks.Positions {
			n, refused := 0, 0
			var missed []string
			for i := range list {
				a := &list[i]
				if a.Family != f || a.Whole != nil && p != "query" || i%step != 0 {
					continue
				}
				for _, r := range a.Requests(p) {
					if n++; n%5 == 0 {
						same(t, e, f+" "+p, inspected(r))
					}
					if e.Inspect(inspected(r), set).Refused {
						refused++
					} else {
						missed = append(missed, a.String())
					}
				}
			}
			t.Logf("%-10s %-10s %3d of %3d", f, p, refused, n)
			if slices.Contains(complete, p) && len(missed) > knownMisses[f+" "+p] {
				t.Errorf("%s in %s: not refused: %q", f, p, missed)
			}
		}
	}
}

// Each rule of the second opinion finds an attack of the list. Otherwise it is useless or broken.
func TestEachRuleOfTheSecondOpinionFinds(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	set := &Settings{Threshold: 5, Limits: wideLimits}
	set.Limits.DTD = true // the limit would refuse before a rule can
	found := make(map[int]bool)
	for _, a := range attacks.All() {
		for _, r := range a.Requests("query", "json") {
			for _, id := range ids(e.Inspect(inspected(r), set)) {
				found[id] = true
			}
		}
	}
	for _, value := range kitValues() { // some rules are only for the names of members
		r := post("/api/files", typeJSON, string(attacks.JSON(map[string]string{value: "1"})))
		for _, id := range ids(e.Inspect(r, set)) {
			found[id] = found[id] || id == 770872 || id == 770873
		}
	}
	n := 0
	for id := range e.rules {
		if !isOwnRule(id) {
			continue
		}
		if n++; !found[id] {
			t.Errorf("rule %d finds nothing in the list of attacks", id)
		}
	}
	if n < 20 {
		t.Errorf("the second opinion has %d rules, want more than 20", n)
	}
}

// ordinaries is the number of ordinary requests for each seed.
// ordinaries is how many ordinary requests are inspected for each seed.
const ordinaries = 1500

// proseExclusions are the exclusions for routes with texts that people write, and for GraphQL.
var proseExclusions = []Exception{
	{Rule: 932140}, {Rule: 932230}, {Rule: 932250}, {Rule: 942190}, {Rule: 942230}, {Rule: 942270},
	{Rule: 932235, Argument: "json.query"}, {Rule: 942290, Argument: "json.query"},
}

// Without the rules that match prose, other rules still find every attack of the list, and far fewer ordinary
// requests are refused.
func TestExclusionsForProse(t *testing.T) {
	long.Test(t)
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	set := &Settings{Threshold: 5, Limits: DefaultLimits, Exceptions: e.Except(proseExclusions)}
	step := sample(20)
	for i, a := range attacks.All() {
		if i%step != 0 {
			continue
		}
		for _, r := range a.Requests("query", "json", "nested", "form", "multipart") {
			if !e.Inspect(inspected(r), set).Refused {
				t.Errorf("passes: %s %s %s %.200q", a.String(), r.Method, r.Target, r.Body)
			}
		}
	}
	for seed := uint64(1); seed <= 2; seed++ {
		list, err := attacks.Benign(ordinaries, seed)
		if err != nil {
			t.Fatal(err)
		}
		total, refused := 0, 0
		for i := 0; i < len(list); i += step {
			total++
			if e.Inspect(inspected(list[i].Request), set).Refused {
				refused++
			}
		}
		t.Logf("seed %d: %d of %d ordinary requests refused (%.1f %%)", seed, refused, total, 100*float64(refused)/float64(total))
		if step == 1 && 100*refused > 6*total {
			t.Errorf("%d of %d ordinary requests are refused, more than when the list was made", refused, total)
		}
	}
}

// The second opinion refuses no ordinary requests beyond those that the Core Rule Set refuses. The log has the
// numbers by shape.
func TestOrdinaryRequests(t *testing.T) {
	long.Test(t)
	for seed := uint64(1); seed <= 2; seed++ { // rules were tuned on the first seed only
		list, err := attacks.Benign(ordinaries, seed)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) { ordinary(t, list, sample(50)) })
	}
}

func ordinary(t *testing.T, list []attacks.BenignRequest, step int) {
	e, higher := ruleSetOf(t, Profile{Paranoia: 1, Second: true}), ruleSetOf(t, Profile{Paranoia: 2})
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	n, refused := map[string]int{}, map[string]int{}
	total, all, compared, byHigher := 0, 0, 0, 0
	for i := range list {
		if i%step != 0 {
			continue
		}
		r := inspected(list[i].Request)
		n[list[i].Shape]++
		total++
		v := e.Inspect(r, set)
		for _, id := range ids(v) {
			if isOwnRule(id) {
				t.Errorf("rule %d of the second opinion finds %+v in an ordinary request: %s %s\n%s", id, v.Findings, r.Method, r.Target, r.Body)
			}
		}
		if v.Refused { // by the Core Rule Set, because the second opinion finds nothing
			refused[list[i].Shape]++
			all++
		}
		if i%10 == 0 { // a sample is enough for a comparison
			compared++
			if higher.Inspect(r, set).Refused {
				byHigher++
			}
		}
	}
	for _, s := range attacks.Shapes() {
		t.Logf("%-30s %4d: %3d refused", s, n[s], refused[s])
	}
	t.Logf("%s %d: %d (%.2f %%) refused; at paranoia 2 %d of %d", strings.Repeat("-", 30), total, all, 100*float64(all)/float64(total), byHigher, compared)
	if step == 1 && 100*all > 12*total {
		t.Errorf("%d of %d ordinary requests are refused, more than when the list was made", all, total)
	}
}
