package crs

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// JavaScript reads JSON of any depth, and Python reads NaN.
func TestNoOtherMemberHidesTheStringsOfJSON(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	var escaped strings.Builder
	for _, r := range "x' OR '1'='1' --" {
		fmt.Fprintf(&escaped, `\u%04x`, r)
	}
	deep := func(levels int) string { return strings.Repeat("[", levels) + "0" + strings.Repeat("]", levels) }
	for _, other := range []string{"0", "NaN", deep(9_000), deep(10_100)} {
		document := `{"other":` + other + `,"name":"` + escaped.String() + `"}`
		if !IsJSON([]byte(document)) {
			t.Errorf("a document of %d bytes is taken for no JSON", len(document))
		}
		for place, r := range map[string]*Request{
			"a body":      post("/items", typeJSON, document),
			"a text":      post("/items", "text/plain", document),
			"lines":       post("/items", "application/x-ndjson", "{}\n"+document+"\n"),
			"a form":      post("/items", typeForm, "payload="+url.QueryEscape(document)),
			"a field":     postPart(`name="payload"`, document),
			"a JSON file": postPart(`name="payload"; filename="blob"`, document),
			"Socket.IO":   post("/socket.io/", "text/plain", `42["chat",`+document+`]`),
		} {
			if v := e.Inspect(r, set); !v.Refused {
				t.Errorf("an injection passes in %s, beside a member of %d bytes", place, len(other))
			}
		}
	}
}

func TestADeepValueMayEndInAString(t *testing.T) {
	got := appendInner(nil, []pair{{"a", strings.Repeat("[", 100) + `"b","c]`}}, 10)
	if len(got) != 1 || got[0].value != "b" {
		t.Errorf("got %v, want the string b", got)
	}
}
