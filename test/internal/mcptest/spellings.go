package mcptest

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/issuers"
)

// spellings is how many messages each server gets.
var spellings = long.Size(400, 5000)

// speller writes calls of a tool in ways on which parsers disagree. Each choice is usually the ordinary one.
type speller struct{ *rand.Rand }

func (s speller) rarely() bool { return s.IntN(12) == 0 }

func (s speller) oneOf(texts ...string) string { return texts[s.IntN(len(texts))] }

// text returns a JSON string that some parser takes for this one.
func (s speller) text(plain string) string {
	if !s.rarely() {
		return `"` + plain + `"`
	}
	at := s.IntN(len(plain))
	escaped := fmt.Sprintf(`%s\u%04x%s`, plain[:at], plain[at], plain[at+1:])
	return `"` + s.oneOf(escaped, escaped, strings.ToUpper(plain), strings.ToUpper(plain[:1])+plain[1:], plain+" ",
		plain+`\u0000`, "_"+plain, strings.Replace(plain, "s", "ſ", 1), strings.Replace(plain, "/", `\/`, 1)) + `"`
}

func (s speller) member(name, value string) string {
	return s.text(name) + s.oneOf(":", ": ", "\t:\r\n") + value
}

func (s speller) object(members ...string) string {
	s.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return "{" + strings.Join(members, s.oneOf(",", " ,\n")) + "}"
}

func (s speller) params(tool, other string) string {
	members := []string{s.member("name", s.text(tool)), `"arguments": {}`}
	if s.rarely() {
		members = append(members, s.member("name", s.text(other)))
	}
	if s.rarely() {
		members = append(members, `"_meta": {"name": "`+other+`", "note": "\"}, \"name\": \"`+other+`\\"}`)
	}
	return s.object(members...)
}

func (s speller) message(tool, other string) string {
	members := []string{
		`"jsonrpc": "2.0"`, s.member("method", s.text("tools/call")), s.member("params", s.params(tool, other)),
	}
	if !s.rarely() {
		members = append(members, s.member("id", s.oneOf("1", "0", "-7", `"a"`)))
	}
	if s.rarely() {
		members = append(members, s.oneOf(
			s.member("params", s.params(other, tool)), s.member("method", `"ping"`), `"result": {}`, `"error": null`))
	}
	return s.object(members...)
}

// request returns a request whose body names the two tools.
func (s speller) request(tool, other string) (description string, options []testkit.Option) {
	text, media := s.message(tool, other), "application/json"
	if s.rarely() {
		second := s.message(other, tool)
		text = s.oneOf("["+text+"]", "["+text+","+second+"]", text+second, text+"\n"+second, "\ufeff"+text,
			" \n"+text+"\r\n", text+"\x00", "/**/"+text)
	}
	if s.rarely() {
		media = s.oneOf("Application/JSON", media+"; charset=utf-8", media+"; charset=utf-16", media+"-seq",
			"text/plain", media+", text/plain")
	}
	content := []byte(text)
	options = append(options, testkit.Header("Accept", "application/json, text/event-stream"))
	if s.IntN(40) == 0 {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		w.Write(content)
		w.Close()
		content = compressed.Bytes()
		options = append(options, testkit.Header("Content-Encoding", "gzip"))
	}
	if s.rarely() {
		options = append(options, testkit.Header("Mcp-Method", s.oneOf("tools/call", "ping")),
			testkit.Header("Mcp-Name", s.oneOf(tool, other)))
	}
	return media + " " + text, append(options, testkit.Body(media, content))
}

const spellingsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off, detector: {malformed: {count: 1000000}, scanning: {count: 1000000}}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example}]}
tiers: {standard: {requests: 10000000, per: 30d}}
services: {tools: {upstreams: ["{{.Server}}"]}}
routes:
  - path: /mcp
    service: tools
    mcp:
      tools:
        search: {cost: 3, limit: {requests: 10000000, per: 30d}}
        "delete_*": {require: ["items:delete"]}
logs: {access: {file: "off"}}
`

// PlaySpellings sends generated messages to a stateless server, directly and through the guard. The server says what it
// has run, and the gateway's headers what it has counted.
func PlaySpellings(t *testing.T, server string) {
	tokens := issuers.Start(t)
	gateway := testkit.StartGateway(t, spellingsConfig, map[string]any{"Issuer": tokens.URL(), "Server": server})
	bearer := testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"}))
	seed := long.Seed(t, 1)
	play := func(client *testkit.Client, see func(description string, response *testkit.Response)) {
		s := speller{rand.New(rand.NewPCG(seed, 73))}
		for range spellings {
			tools := []string{"search", "delete_all"}
			first := s.IntN(2)
			description, options := s.request(tools[first], tools[1-first])
			see(description, client.Post("/mcp", append(options, bearer)...))
		}
	}

	client := gateway.Client(t)
	allowed := 0
	play(client, func(description string, response *testkit.Response) {
		switch {
		case bytes.Contains(response.Body, []byte(`"text":"delete_all"`)):
			t.Errorf("the forbidden tool has run for: %s", description)
		case bytes.Contains(response.Body, []byte(`"text":"search"`)):
			allowed++
		case strings.Contains(response.Header.Get("RateLimit"), "tool:search"):
			t.Errorf("%d %s for the counted call: %s", response.Status, response.Body, description)
		}
	})
	ran, forbidden := ToolRuns(t, "search", server), ToolRuns(t, "delete_all", server)
	last := client.Post("/mcp", bearer, testkit.Header("Accept", "application/json, text/event-stream"),
		testkit.Body("application/json", []byte(`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"search"}}`)))
	used := func(limit string) int {
		left := regexp.MustCompile(`"` + limit + `";r=(\d+)`).FindStringSubmatch(last.Header.Get("RateLimit"))
		n, _ := strconv.Atoi(left[1])
		return 10_000_000 - n
	}
	attempts, billed := used("tool:search")-1, used("tenant")-3
	if forbidden != 0 || ran != allowed || attempts != ran || billed != 3*ran {
		t.Errorf("delete_all ran %d times; search ran %d times and was allowed %d times; "+
			"%d attempts and a cost of %d were counted", forbidden, ran, allowed, attempts, billed)
	}

	play(testkit.NewClient(t, server), func(string, *testkit.Response) {})
	unguarded := ToolRuns(t, "delete_all", server)
	t.Logf("seed %d, %d messages: search ran %d times, %d attempts were counted; delete_all ran %d times, "+
		"and %d times without the guard", seed, spellings, ran, attempts, forbidden, unguarded)
	if ran < spellings/10 || unguarded < spellings/10 {
		t.Error("too few of the messages make the server run a tool")
	}
}
