package crs

import (
	"bytes"
	"flag"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/crssuite"
	"sluice/internal/testkit/long"
	"sluice/waf/prefilter"
)

var update = flag.Bool("update", false, "write rules/patterns.gob")

// The prepared patterns are those that the default profile needs, as this version derives them.
func TestPreparedPatternsAreCurrent(t *testing.T) {
	p := Profile{Paranoia: 1, Second: true}
	text, err := p.load()
	if err != nil {
		t.Fatal(err)
	}
	fresh := prefilter.Patterns{}
	if _, err := prefilter.Compile(p.source(text, fresh)); err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := fresh.Write(&b); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("rules/patterns.gob", b.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := prefilter.ReadPatterns(b.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := prefilter.ReadPatterns(preparedPatterns); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("rules/patterns.gob is out of date (%v): run go test ./waf/crs -run Prepared -update", err)
	}
}

// With the lazy operators, the rules find what they find with the engine's own.
func TestLazyOperatorsDoWhatTheEnginesDo(t *testing.T) {
	long.Test(t)
	p := Profile{Paranoia: 1, Web: true}
	text, err := p.load()
	if err != nil {
		t.Fatal(err)
	}
	engines := strings.NewReplacer("@lazyRx ", "@rx ", "@lazyPmFromFile ", "@pmFromFile ")
	for name, lazy := range text.root {
		text.root[name] = engines.Replace(lazy)
	}
	own, err := p.build(text)
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	cases, err := crssuite.Load()
	if err != nil {
		t.Fatal(err)
	}
	lazy, set := ruleSetOf(t, p), &Settings{Threshold: 5, Limits: wideLimits}
	for i := 0; i < len(cases); i += 3 * sample(10) {
		got, want := lazy.Inspect(requestOf(&cases[i]), set), own.Inspect(requestOf(&cases[i]), set)
		if !slices.Equal(ids(got), ids(want)) || got.Score != want.Score {
			t.Errorf("%s: %v with the score %d, want %v with %d", cases[i].Name, ids(got), got.Score, ids(want), want.Score)
		}
	}
}

// The first requests of clients do not wait for the engine, whichever fields they have.
func TestFirstRequestsNeedNoEngine(t *testing.T) {
	e, err := NewRuleSet(Profile{Paranoia: 1, Second: true})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	for _, c := range benchRequests()[:6] {
		if c.r.Header.Set("X-Of-"+c.name, "1"); e.Inspect(c.r, set).Engine {
			t.Errorf("%s: the engine has run", c.name)
		}
	}
	r := get("/")
	if r.Header.Set("Proxy", "a"); !slices.Contains(ids(e.Inspect(r, set)), 920450) {
		t.Error("a restricted field is not found")
	}
}
