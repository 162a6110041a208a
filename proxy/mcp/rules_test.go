package mcp

import (
	"strconv"
	"testing"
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
