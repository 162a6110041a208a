package mcp

import (
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/conf"
)

func TestANameHasItsMostSpecificRuleInEverySpellingOrNone(t *testing.T) {
	const none, rejected = "", "rejected"
	for k, c := range map[kind]struct {
		patterns []string
		want     map[string]string
	}{
		tool: {[]string{"delete_*", "delete_draft", "del*", "export", "Export"}, map[string]string{
			"delete_all": "delete_*", "delete_draft": "delete_draft", "delay": "del*", "search": none, "Export": "Export",
			"EXPORT": rejected, "export ": rejected, "Delete_all": rejected, "delete_Draft": rejected,
		}},
		resource: {[]string{"file:///docs/*", "file:///secret", "users://*", "db*"}, map[string]string{
			"file:///docs/a%20b.txt?v=1": "file:///docs/*", "users://{id}/profile": "users://*", "file:///other": none,
			"file:///docs2": none, "db://x": "db*", "file:///secret": "file:///secret",
			"file:///docs/../other": rejected, "file:///docs/%2e%2E/other": rejected, `file:///docs/..\other`: rejected,
			"file:///a/../secret": rejected, "FILE:///secret": rejected, "file:///%73ecret": rejected,
			"file:///secret/": rejected, "file:///secret#a": rejected, "file:/secret": rejected,
			"file://localhost/secret": rejected, "file:////secret": rejected, "Users://7": rejected,
		}},
	} {
		rules := table{kind: k, unlisted: new(rule)}
		for _, pattern := range c.patterns {
			rules.add(&rule{pattern: pattern})
		}
		for name, want := range c.want {
			found := rules.find(name)
			got := found.pattern
			if found == unclear {
				got = rejected
			}
			if got != want {
				t.Errorf("%q has the rule %q, want %q", name, got, want)
			}
		}
	}
}

// resolve returns the path at which a server finds a URI below file:///. It decodes so often before and after it
// removes dot segments (RFC 3986 §5.2.4), and may take a backslash for a slash, and drop empty segments.
func resolve(uri string, decodesBefore, decodesAfter int, backslash, dropsEmpty bool) string {
	text := strings.TrimPrefix(uri, "file:///")
	for _, times := range []int{decodesBefore, decodesAfter} {
		for range times {
			if decoded, err := url.PathUnescape(text); err == nil {
				text = decoded
			}
		}
		if backslash {
			text = strings.ReplaceAll(text, `\`, "/")
		}
		var segments []string
		for segment := range strings.SplitSeq(text, "/") {
			switch {
			case segment == "..":
				segments = segments[:max(0, len(segments)-1)]
			case segment != "." && (segment != "" || !dropsEmpty):
				segments = append(segments, segment)
			}
		}
		text = strings.Join(segments, "/")
	}
	return text
}

func TestNoServerLeavesThePermittedResources(t *testing.T) {
	docs := &rule{pattern: "file:///docs/*"}
	rules := table{kind: resource, unlisted: new(rule)}
	rules.add(docs)
	rules.add(&rule{pattern: "file:///docs/staff/*", MCPRule: conf.MCPRule{Require: []string{"staff"}}})
	rules.add(&rule{pattern: "*", MCPRule: conf.MCPRule{Deny: true}})
	names := []string{"a", "a", "staff", "docs", "", ".", "..", "..", "%2e%2E", ".%2e", "%252e%252e", "...", "a..b"}
	separators := []string{"/", "/", "/", `\`, "%2f", "%5C"}
	rnd, passed := rand.New(rand.NewPCG(1, 2)), 0
	for range 20_000 {
		uri := "file:///docs/"
		for range rnd.IntN(6) {
			uri += names[rnd.IntN(len(names))] + separators[rnd.IntN(len(separators))]
		}
		uri += "x"
		if rules.find(uri) != docs {
			continue
		}
		passed++
		for server := range 16 {
			read := resolve(uri, server&1, server>>1&1, server&4 != 0, server&8 != 0)
			if !strings.HasPrefix(read, "docs/") || strings.HasPrefix(read, "docs/staff/") {
				t.Fatalf("%s passes, and server %04b reads %s", uri, server, read)
			}
		}
	}
	if passed < 2000 {
		t.Errorf("only %d URIs have passed", passed)
	}
}

func TestOnlyWholeSegmentsOfDotsAreRejected(t *testing.T) {
	rejected := []string{"db:../x", "db://../x", "db://a/..", "db://a/..?b", "db://a/.#b", "db://a/..;b/c", "db://a?b/../c"}
	for _, uri := range append(rejected, "db://a/.env", "db://a/v1..v2", "db://a/.../b", "db://a/b.", "db://a?up=..") {
		for _, restricts := range []bool{false, true} {
			rules := table{kind: resource, unlisted: new(rule)}
			rules.add(&rule{pattern: "other://*", MCPRule: conf.MCPRule{Deny: restricts}})
			want := restricts && slices.Contains(rejected, uri)
			if got := rules.find(uri) == unclear; got != want {
				t.Errorf("%s with rules that restrict (%v): rejected is %v", uri, restricts, got)
			}
		}
	}
}

func TestOnlySoManyCompletedNamesBecomeKnown(t *testing.T) {
	var names knownNames
	if names.has("invented", false) {
		t.Error("a name is known that no server has completed")
	}
	for i := range maxKnownNames + 1 {
		if got := names.has(strconv.Itoa(i), true); got != (i < maxKnownNames) {
			t.Fatalf("name %d is known: %v", i, got)
		}
	}
	if !names.has("0", false) {
		t.Error("a known name is forgotten when its call fails")
	}
}
