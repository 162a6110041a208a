package crs

import (
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"testing"

	"sluice/internal/testkit/crssuite"
	"sluice/internal/testkit/long"
)

// requestOf returns a case of the suite in the form of this package.
func requestOf(c *crssuite.Case) *Request {
	return &Request{
		Client: netip.MustParseAddr("192.0.2.1"), Method: c.Method, Target: c.Target, Proto: c.Proto, Host: c.Host, Header: c.Header, Body: c.Body,
	}
}

// ruleSetOf builds the rule set of each profile once for all tests.
var ruleSetOf = func() func(testing.TB, Profile) *RuleSet {
	var mu sync.Mutex
	made := make(map[string]*RuleSet)
	return func(t testing.TB, p Profile) *RuleSet {
		t.Helper()
		mu.Lock()
		defer mu.Unlock()
		if made[p.Key()] == nil {
			e, err := NewRuleSet(p)
			if err != nil {
				t.Fatal(err)
			}
			made[p.Key()] = e
		}
		return made[p.Key()]
	}
}()

// wideLimits admit the suite's largest requests.
var wideLimits = Limits{Body: 8 << 20, Arguments: 5000, NameLength: 100 << 10, Depth: 1000, Parts: 5000, Work: 1 << 40}

func ids(v Verdict) []int {
	var out []int
	for _, f := range v.Findings {
		out = append(out, f.Rule)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// same fails when the prefilter changes what the engine reports. It does not compare forms with argument names that
// differ only in case, because the engine sees only one of them.
func same(t *testing.T, e *RuleSet, name string, r *Request) (whole, proved Verdict) {
	t.Helper()
	if k := KindOf(r.Header.Get("Content-Type")); (k == KindForm || k == KindText) && len(new(texts).appendRivals(nil, text(r.Body))) > 0 {
		proved = e.Inspect(r, &Settings{Threshold: 5, Limits: wideLimits})
		return proved, proved
	}
	whole = e.Inspect(r, &Settings{Threshold: 5, Limits: wideLimits, Whole: true})
	proved = e.Inspect(r, &Settings{Threshold: 5, Limits: wideLimits})
	agree := slices.Equal(ids(whole), ids(proved)) && whole.Refused == proved.Refused &&
		(!proved.Engine || whole.Score == proved.Score)
	if !agree {
		t.Errorf("%s: the engine alone finds %v (score %d, refused %v), with the prefilter %v (score %d, refused %v)\n%s %s\n%v\n%q", name,
			ids(whole), whole.Score, whole.Refused, ids(proved), proved.Score, proved.Refused, r.Method, r.Target, r.Header, r.Body[:min(len(r.Body), 300)])
	}
	return whole, proved
}

// A document in an argument and the strings in it have one name, but other contexts.
func TestAChainCountsOnlyValuesToWhichItApplies(t *testing.T) {
	long.Test(t)
	r := post("/api/echo", typeForm, "q="+url.QueryEscape(`{"test": "java.lang.ProcessBuilder"}`))
	_, v := same(t, ruleSetOf(t, Profile{Paranoia: 1, Second: true}), "a document in a form", r)
	if !v.Refused || !slices.Contains(ids(v), 944110) {
		t.Errorf("the verdict is %+v, want a refusal with the chain 944110", v)
	}
}

// attacksStopped is the percentage of the rule set's attacks that the settings for APIs must refuse.
const attacksStopped = 98

// The settings for APIs refuse nearly all of the rule set's own attacks, which are the requests that a rule about
// attacks (921 to 944) must match. Rules about form (911 to 920) have other settings, because they refuse common
// requests of API clients.
func TestSuiteAttacksAreStopped(t *testing.T) {
	long.Test(t)
	cases, err := crssuite.Load()
	if err != nil {
		t.Fatal(err)
	}
	web, api := ruleSetOf(t, Profile{Paranoia: 1, Web: true}), ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	attacks, stopped, others, refused := 0, 0, 0, 0
	for i := range cases {
		c := &cases[i]
		if !slices.ContainsFunc(c.Want, func(id int) bool { return web.rules[id].finds }) {
			continue
		}
		v := api.Inspect(requestOf(c), set)
		switch {
		case c.Rule < 921_000:
			if others++; v.Refused {
				refused++
			}
		case v.Refused:
			attacks, stopped = attacks+1, stopped+1
		default:
			attacks++
			t.Logf("passes: %s %s %.200s %.200q", c.Name, c.Method, c.Target, c.Body)
		}
	}
	share := 100 * float64(stopped) / float64(attacks)
	t.Logf("%d of %d attacks stopped (%.2f %%); of the requests that the rule set refuses for their form, %d of %d", stopped, attacks, share, refused, others)
	if share < attacksStopped {
		t.Errorf("%.2f %% of the attacks are stopped, want %d %%", share, attacksStopped)
	}
}

// Invariant 2 for the rule set's own tests, at the lowest and the highest level.
func TestSuiteFindsTheSameWithThePrefilter(t *testing.T) {
	cases, err := crssuite.Load()
	if err != nil {
		t.Fatal(err)
	}
	for level := 1; level <= 4; level += 3 {
		e := ruleSetOf(t, Profile{Paranoia: level})
		must, detected, ran, refused := 0, 0, 0, 0
		for i := range cases {
			c := &cases[i]
			if testing.Short() && i%20 != 0 {
				continue
			}
			_, v := same(t, e, c.Name, requestOf(c))
			if v.Engine {
				ran++
			}
			if v.Refused {
				refused++
			}
			for _, id := range c.Want {
				if r, known := e.rules[id]; !known || !r.finds {
					continue
				}
				must++
				if slices.Contains(ids(v), id) {
					detected++
				}
			}
		}
		t.Logf("paranoia %d: %d requests, the engine ran for %d, %d refused; %d of %d expected rules found (%.2f %%)", level, len(cases), ran, refused, detected, must, 100*float64(detected)/float64(must))
	}
}
