package crs

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"sluice/internal/testkit/attacks"
)

const pollingTarget, typePackets = "/socket.io/?EIO=4&transport=polling&sid=Ab-cd", "text/plain;charset=UTF-8"

// framings put a text of JSON into a body as clients of Socket.IO do.
var framings = map[string]func(document string) string{
	"event":           func(d string) string { return `42["chat",` + d + `]` },
	"namespace":       func(d string) string { return `42/admin,7["chat",` + d + `]` },
	"acknowledgement": func(d string) string { return `4312[` + d + `]` },
	"connect":         func(d string) string { return `40` + d },
	"several":         func(d string) string { return "3\x1e40/a,\x1e42[\"a\",\"b=c\",1]\x1e42[\"chat\"," + d + "]" },
	"attachment": func(d string) string {
		return `451-["up",{"_placeholder":true,"num":0},` + d + "]\x1ebAQID+/=="
	},
	"Engine.IO 3": func(d string) (body string) {
		for _, packet := range []string{"2", `42["😀 é"]`, `42["chat",` + d + `]`} {
			body += fmt.Sprintf("%d:%s", len(utf16.Encode([]rune(packet))), packet)
		}
		return body
	},
}

// A document gets the same verdict in a packet as in a body of its own.
func TestPacketsOfSocketIOAreInspectedAsJSON(t *testing.T) {
	documents := map[string]bool{
		`{"url":"https://example.com/a"}`:        false,
		`{"type":"select","from":"a"}`:           false,
		"{\"text\":\"use `ls` here\"}":           false,
		`{"filter":{"score":{"$gte":10}}}`:       false,
		`{"html":"<p><img src=\"/a.png\"></p>"}`: false,
		`{"password":"x' or 1=1--"}`:             false,
		`{"user":{"$ne":null}}`:                  true,
		`{"id":"/etc/passwd"}`:                   true,
		`{"a":"\u003cscript\u003ealert(1)"}`:     true,
		`{"a":"\ud800\u003cscript\u003e"}`:       true,
	}
	for document, refused := range documents {
		judge(t, post("/api", typeJSON, document), refused)
		for _, frame := range framings {
			judge(t, post(pollingTarget, typePackets, frame(document)), refused)
		}
	}
}

func TestWellKnownAttacksAreFoundInPackets(t *testing.T) {
	ours := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	asArgument := &position{name: "packet", with: func(value string) *Request {
		return post(pollingTarget, typePackets, framings["event"](string(attacks.JSON(value))))
	}}
	if refused, tried := refusedAt(ours, asArgument, kitValues(), sample(10), nil); refused != tried {
		t.Errorf("%d of %d attacks are stopped, want all", refused, tried)
	}
}

// What only begins like a packet hides nothing.
func TestTextsBesidePacketsAreInspected(t *testing.T) {
	const attack = "<script>alert(1)</script>"
	for _, body := range []string{
		`42["a"]` + attack, "42[\"a\"]\x1e" + attack, "42[\"a\"]\x1e4" + attack, "42[\"a\"]\x1eb" + attack,
		`7:42["a"]` + attack, `42/` + attack + `,["a"]`, `42/../../etc/passwd,["a"]`, `42["` + attack + `"`,
		"42" + strings.Repeat("[", 50) + attack, "42[\"a\"]\x1e0:" + attack,
	} {
		judge(t, post(pollingTarget, typePackets, body), true)
	}
}
