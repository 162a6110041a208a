package crs

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomJSON returns a valid document with every kind of value, escape and white space.
func randomJSON(g *rand.Rand, depth int) string {
	pick := func(list ...string) string { return list[g.IntN(len(list))] }
	quoted := func() string {
		var s string
		for range g.IntN(4) {
			s += pick("a", "null", `\\`, `\"`, `\n`, `\u00e9`, `\ud83d\ude00`, "é", "\xff", ",", ":", "]", "}", "[", " ", ".")
		}
		return `"` + s + `"`
	}
	spaced := func(s string) string { return pick("", "", " ", "\r\n\t") + s + pick("", "", " ", "\n") }
	if depth == 0 || g.IntN(4) == 0 {
		return spaced(pick(quoted(), quoted(), "0", "-1.5e+3", "17", "true", "false", "null"))
	}
	brackets, inner := pick("[]", "{}"), make([]string, g.IntN(4))
	for i := range inner {
		if brackets == "{}" {
			inner[i] = spaced(quoted()) + ":"
		}
		inner[i] += randomJSON(g, depth-1)
	}
	return spaced(brackets[:1] + spaced(strings.Join(inner, ",")) + brackets[1:])
}

func TestJSONHasTheArgumentsThatTheEngineReads(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	g := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		body := randomJSON(g, 3)
		tx := newTransaction(e.parser)
		setVariable(tx.Variables().RequestBodyProcessor(), processors[KindJSON])
		tx.ProcessRequestHeaders()
		if _, _, err := tx.WriteRequestBody([]byte(body)); err != nil {
			t.Fatal(err)
		}
		if _, err := tx.ProcessRequestBody(); err != nil {
			t.Fatal(err)
		}
		var got, want []string
		for _, m := range tx.Variables().ArgsPost().FindAll() {
			want = append(want, m.Key()+"="+m.Value())
		}
		_ = tx.Close()
		args, _, _ := new(texts).flattenJSON(nil, body, &wideLimits, false)
		for _, a := range args {
			got = append(got, a.name+"="+a.value)
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("%q has the arguments %q, want %q", body, got, want)
		}
	}
}
