package benign_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/benign"
	"sluice/internal/testkit/long"
	"sluice/waf/crs"
)

var (
	group    = flag.String("group", "", "test only this group")
	part     = flag.String("part", "", "test only the seen or the unseen part")
	rule     = flag.Int("rule", 0, "print only this rule")
	causes   = flag.Int("causes", 8, "number of causes to print for each group")
	examples = flag.Int("examples", 0, "number of rejected requests to print for each rule")
)

// maxRejectedPercent is the percentage of a group that the firewall may reject.
const maxRejectedPercent = 0.5

// cause is the reason of a rejection: a rule, and the part of the request that it matched.
type cause struct{ rule, part string }

// tally counts the results of a group, or the rejections by a rule.
type tally struct {
	requests, rejected int
	alone              int // rejected by this rule only
	by                 map[cause]int
	examples           []string
}

// share returns the percentage of rejected requests.
func (t *tally) share() float64 { return 100 * float64(t.rejected) / float64(max(1, t.requests)) }

func (t *tally) String() string {
	return fmt.Sprintf("%5d requests, %4d rejected, %5.1f %%", t.requests, t.rejected, t.share())
}

// The firewall accepts harmless requests with its default settings in mode block.
//
//	go test ./internal/testkit/benign -run Firewall -v -args -group fhir -part seen -rule 930120 -examples 5
func TestFirewallLetsHarmlessRequestsPass(t *testing.T) {
	long.Test(t)
	requests, err := benign.Load()
	if err != nil {
		t.Fatal(err)
	}
	ruleSet, err := crs.NewRuleSet(crs.Profile{Paranoia: 1, Second: true})
	if err != nil {
		t.Fatal(err)
	}
	defer ruleSet.Close()
	set := &crs.Settings{Threshold: 5, Limits: crs.DefaultLimits}
	groups, rules := make(map[string]*tally), make(map[string]*tally)
	of := func(list map[string]*tally, name string) *tally {
		if list[name] == nil {
			list[name] = &tally{by: make(map[cause]int)}
		}
		return list[name]
	}
	for _, r := range requests {
		if *group != "" && r.Group != *group || *part == "seen" && r.Unseen || *part == "unseen" && !r.Unseen {
			continue
		}
		g := of(groups, r.Group)
		g.requests++
		v := ruleSet.Inspect(inspected(t, ruleSet, r), set)
		if !v.Refused {
			continue
		}
		g.rejected++
		found := causesOf(&v)
		for _, c := range found {
			g.by[c]++
			byRule := of(rules, c.rule)
			byRule.rejected++
			byRule.by[cause{r.Group, c.part}]++
			if len(found) == 1 {
				byRule.alone++
			}
			if len(byRule.examples) < *examples {
				example := fmt.Sprintf("%s, %s: %s %.300s %.2000s", r.Group, r.Name, r.Method, r.Target, r.Body)
				byRule.examples = append(byRule.examples, example)
			}
		}
	}
	report(t, groups, rules)
	for name, g := range groups {
		whole := *group == "" && *part == "" // a part is too small for a percentage
		if whole && g.share() > maxRejectedPercent {
			t.Errorf("%s: %s; want %.1f %% at most", name, g, maxRejectedPercent)
		}
	}
}

// report prints the groups with their causes, and then the rules, the most frequent first.
func report(t *testing.T, groups, rules map[string]*tally) {
	all := new(tally)
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		all.requests += g.requests
		all.rejected += g.rejected
		t.Logf("%-20s %s", name, g)
		for _, c := range ranked(g.by, *causes) {
			t.Logf("%26d × %s in %s", g.by[c], c.rule, c.part)
		}
	}
	t.Logf("%-20s %s", "all", all)
	names := slices.SortedFunc(maps.Keys(rules), func(a, b string) int {
		return cmp.Or(rules[b].alone-rules[a].alone, rules[b].rejected-rules[a].rejected, strings.Compare(a, b))
	})
	for _, name := range names {
		r := rules[name]
		if *rule != 0 && !strings.HasPrefix(name, fmt.Sprint(*rule)) {
			continue
		}
		t.Logf("%s: %d rejected, %d by this rule only", name, r.rejected, r.alone)
		for _, c := range ranked(r.by, 4) {
			t.Logf("%26d × %s: %s", r.by[c], c.rule, c.part)
		}
		for _, e := range r.examples {
			t.Logf("%8s%s", "", e)
		}
	}
}

// ranked returns the most frequent causes.
func ranked(by map[cause]int, most int) []cause {
	out := slices.SortedFunc(maps.Keys(by), func(a, b cause) int {
		return cmp.Or(by[b]-by[a], strings.Compare(a.rule+a.part, b.rule+b.part))
	})
	return out[:min(len(out), most)]
}

// inspected returns the request as the gateway passes it to the engine.
func inspected(t *testing.T, ruleSet *crs.RuleSet, r *benign.Request) *crs.Request {
	h, err := r.HTTP()
	if err != nil {
		t.Fatal(err)
	}
	out := &crs.Request{
		Client: netip.MustParseAddr("192.0.2.1"),
		Method: r.Method, Target: r.Target, Proto: "HTTP/1.1", Host: r.Host, Header: h.Header, Body: r.Body,
	}
	if !ruleSet.Reads(h.Header.Get("Content-Type"), r.Body) {
		out.Body = nil
	}
	if len(out.Body) > crs.DefaultLimits.Body {
		body := crs.NewCopy(h.Header, crs.DefaultLimits.Body)
		_, _ = body.Write(out.Body)
		out.Body = body.Text(true)
	}
	return out
}

// causesOf lists each rule once, with the first part of the request that it matched.
func causesOf(v *crs.Verdict) []cause {
	if v.Exceeded != "" {
		return []cause{{"limit " + v.Exceeded, "the request"}}
	}
	var out []cause
	for _, f := range v.Findings {
		c := cause{fmt.Sprintf("%d (%s)", f.Rule, f.Message), varying.ReplaceAllString(f.Part, "*")}
		if !slices.ContainsFunc(out, func(o cause) bool { return o.rule == c.rule }) {
			out = append(out, c)
		}
	}
	return out
}

// varying matches what differs between equivalent parts of requests: indexes of arrays, and tokens.
var varying = regexp.MustCompile(`\b[0-9]+\b|[0-9a-f]{16,}`)
