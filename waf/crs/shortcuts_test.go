package crs

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/corazawaf/libinjection-go"

	"sluice/internal/testkit/attacks"
)

// isPlainURL is not derived from libinjection, so a new version of that must be held against it.
func TestLibinjectionPassesPlainURLs(t *testing.T) {
	pieces := strings.Fields("a 1 / ? = & ; , ( ) - + -- # : :: @ @@ ! . ` \\ } [ ] $ || or and union select from sleep " +
		"int in like if goto drop table ' \" /* */ /*! {")
	g := rand.New(rand.NewPCG(1, 2))
	others := 0
	for range 100_000 {
		value := []string{"http://", "https://"}[g.IntN(2)]
		for range g.IntN(10) {
			value += pieces[g.IntN(len(pieces))] + []string{"", " "}[g.IntN(2)]
		}
		if found, _ := libinjection.IsSQLi(value); found {
			others++
			if isPlainURL(value) {
				t.Fatalf("%q is an injection", value)
			}
		}
	}
	if others == 0 {
		t.Error("no URL is an injection")
	}
}

func TestTheWidestContextHasEveryRuleOfTheRealOne(t *testing.T) {
	values := []string{
		"", "17", "Anna", "Sleep (hours)", "a blue chair", "Please call me before noon.", "---\na: b", "select 1",
		"sum(up)", "https://example.com/", strings.Repeat("YWJj", 12), "data:image/png;base64,YQ",
	}
	for _, a := range attacks.All() {
		values = append(values, a.Value)
	}
	met := make(map[[2]int]pair)
	for name := range strings.FieldsSeq("a id ids.0 userId user_id password sql query code next from $filter html body " +
		"versions.1.0.0.main versions.1.0.0.dist.tarball") {
		for _, s := range []setting{{}, {logIn: true, queries: true, expected: true, sql: true, file: true}} {
			for _, value := range values {
				for _, a := range []pair{{name, value}, {"json." + name, value}, {"path." + name, value}} {
					met[[2]int{widestContext(&a, true), s.contextOf(&a, true)}] = a
				}
			}
		}
	}
	for contexts, a := range met {
		for _, p := range []Profile{{Paranoia: 1}, {Paranoia: 2}} {
			for id := range ruleSetOf(t, Profile{Paranoia: 1, Second: true}).rules {
				if p.leavesOut(contexts[0], id) && !p.leavesOut(contexts[1], id) {
					t.Errorf("level %d: rule %d applies to %q, but not in its widest context", p.Paranoia, id, a)
				}
			}
		}
	}
}
