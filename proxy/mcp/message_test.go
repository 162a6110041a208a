package mcp

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
)

const head = `{"jsonrpc":"2.0","id":1,"method":`

func TestMessagesThatAreUnderstood(t *testing.T) {
	for text, want := range map[string][]target{
		head + `"tools\/call","params":{"arguments":{"name":"x","Name":"\"}"},"name":"se\u0061rch"}}`: {{tool, "search"}},
		head + `"resources/read","params":{"uri":"a://b"}}` + "\n":                                    {{resource, "a://b"}},
		head + `"completion/complete","params":{"ref":{"type":"ref/prompt","name":"p"}}}`:             {{prompt, "p"}},
		head + `"subscriptions/listen","params":{"notifications":{"resourceSubscriptions":["a","b"]}}}`: {
			{resource, "a"}, {resource, "b"},
		},
		head + `"ping"}`: nil,
		`{"jsonrpc":"2.0","method":"notifications/initialized"}`: nil,
		`{"jsonrpc":"2.0","id":"s1","result":{}}`:                nil,
	} {
		var m message
		if f := m.read([]byte(text), nil); f != nil || !slices.Equal(m.targets, want) {
			t.Errorf("%s: %v, %v; want %v", text, f, m.targets, want)
		}
	}
}

func TestMessagesThatAreRejected(t *testing.T) {
	const call = head + `"tools/call","params":`
	for text, code := range map[string]int{
		``:                                           codeParse,
		head + `"ping"}{}`:                           codeParse,
		"\ufeff" + head + `"ping"}`:                  codeParse,
		call + "{\"name\":\"a\xff\"}}":               codeParse,
		`[` + head + `"ping"}]`:                      codeInvalidRequest,
		`7`:                                          codeInvalidRequest,
		`{"id":1,"method":"ping"}`:                   codeInvalidRequest,
		head + `"ping","Method":"tools/call"}`:       codeInvalidRequest,
		head + `"ping","m\u0065thod":"a"}`:           codeInvalidRequest,
		head + `"ping","paramſ":{}}`:                 codeInvalidRequest,
		head + `"ping","result":{}}`:                 codeInvalidRequest,
		head + `"notifications/initialized"}`:        codeInvalidRequest,
		`{"jsonrpc":"2.0","id":1.5,"method":"ping"}`: codeInvalidRequest,
		`{"jsonrpc":"2.0","method":"tools/call","params":{"name":"a"}}`:   codeInvalidRequest,
		`{"jsonrpc":"2.0","id":1,"result":{},"params":{"name":"delete"}}`: codeInvalidRequest,
		head + `"Tools/Call"}`:                                      codeNoMethod,
		call + `["a"]}`:                                             codeInvalidParams,
		call + `{"name":["a"]}}`:                                    codeInvalidParams,
		call + `{"name":"a","name":"b"}}`:                           codeInvalidParams,
		call + `{"name":"a","NAME":"b"}}`:                           codeInvalidParams,
		call + `{"name":"a\u0000b"}}`:                               codeInvalidParams,
		call + `{"name":"a\ud800"}}`:                                codeInvalidParams,
		call + `{"name":"` + strings.Repeat("a", maxName+1) + `"}}`: codeInvalidParams,
		head + `"completion/complete","params":{"ref":{"type":"ref/prompt","name":"p","uri":"u"}}}`:  codeInvalidParams,
		head + `"subscriptions/listen","params":{"notifications":{"resource_subscriptions":["a"]}}}`: codeInvalidParams,
	} {
		if f := new(message).read([]byte(text), nil); f == nil || f.code != code {
			t.Errorf("%s: %v, want code %d", text, f, code)
		}
	}
}

// Parsers that take the first or the last of two members, in this case or in any, must find what the guard has found.
func TestOtherParsersAgreeOnEveryAcceptedMessage(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 3))
	parts := []string{
		`"name":"b",`, `"Name":"b",`, `"n\u0061me":"b",`, `"params":{"name":"c"},`, `"method":"ping",`, `"x":[{"name":1}],`,
		`"`, `\`, `\\`, `\"`, `{`, `}`, `[`, `]`, `,`, `:`, " ", "\n", "1", "null", "é",
	}
	accepted := 0
	for range 30_000 {
		text := head + `"tools/call","params":{"arguments":{"q":"x","n":[1,{}]},"name":"a","_meta":{}}}`
		for range 1 + r.IntN(3) {
			at := r.IntN(len(text))
			text = text[:at] + parts[r.IntN(len(parts))] + text[at+r.IntN(2):]
		}
		var m message
		if m.read([]byte(text), nil) != nil || m.method != callTool {
			continue
		}
		accepted++
		var last struct {
			Method string
			Params struct{ Name string }
		}
		err := json.Unmarshal([]byte(text), &last)
		first := gjson.GetMany(text, "method", "params.name")
		sameMethod := last.Method == "tools/call" && first[0].Str == "tools/call"
		if name := m.targets[0].name; err != nil || !sameMethod || last.Params.Name != name || first[1].Str != name {
			t.Fatalf("%s: the guard reads %q, others %+v (%v) and %v", text, name, last, err, first)
		}
	}
	if accepted < 1000 {
		t.Errorf("only %d messages were accepted", accepted)
	}
}

func TestIDsThatAServerMayConfuseAreTheSame(t *testing.T) {
	for _, pair := range [][2]string{{`7`, `"7"`}, {`0`, `-0`}, {`"a"`, `"\u0061"`}, {`9007199254740993`, `9007199254740992`}} {
		if plainID(pair[0]) != plainID(pair[1]) {
			t.Errorf("%s and %s differ", pair[0], pair[1])
		}
	}
	if plainID(`7`) == plainID(`8`) || plainID(`"a"`) == plainID(`"b"`) {
		t.Error("different ids are the same")
	}
}
