package mcp

import (
	"math/rand/v2"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/proxy/caller"
	"sluice/telemetry"
)

func TestEventsAreFilteredInPartsOfAnySizeAndWithAnyLineEnd(t *testing.T) {
	const stream = "\ufeff" + `data: {"result":{"tools":[{"name":"closed"}]}}

: ping
id: 1
data:

event: message
data:{"id":2, "result": {"cacheScope":"public","tools":[{"name":"closed"},
data: {"name":"open",
id: 2
data: "x":1}],"nextCursor":"c"}}

data: {"method":"notifications/message","params":{"tools":[1]}}

data: {"result":{"tools":[{"name":"closed"}]}} and more

data: {"result":{"tools":null}}`
	const want = `data: {"result":{"tools":[],"cacheScope":"private"}}

: ping
id: 1
data: 

event: message
id: 2
data: {"id":2, "result": {"tools":[{"name":"open",
data: "x":1}],"nextCursor":"c","cacheScope":"private"}}

data: {"method":"notifications/message","params":{"tools":[1]}}

data: 

data: {"result":{"tools":[],"cacheScope":"private"}}

`
	g := new(Guard)
	g.tables[tool].unlisted = new(rule)
	g.tables[tool].add(&rule{pattern: "closed", MCPRule: conf.MCPRule{Deny: true}})
	r := rand.New(rand.NewPCG(7, 3))
	for range 200 {
		x := g.Begin(Request{Caller: new(caller.Caller), Record: new(telemetry.Record)})
		x.message.method = openStream
		var got strings.Builder
		f := &eventFilter{exchange: x}
		f.Begin(&got)
		rest := strings.ReplaceAll(stream, "\n", []string{"\n", "\r", "\r\n"}[r.IntN(3)])
		for rest != "" {
			n := min(len(rest), 1+r.IntN(40))
			if _, err := f.Write([]byte(rest[:n])); err != nil {
				t.Fatal(err)
			}
			rest = rest[n:]
		}
		sent, err := f.End(nil)
		if err != nil || got.String() != want || int(sent) != len(want) || x.Record.Error == "" {
			t.Fatalf("%v, %d bytes, logged %q:\n%s", err, sent, x.Record.Error, got.String())
		}
	}
}
