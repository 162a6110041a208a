package cli

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestTheDifferenceIsWhatHasToChange(t *testing.T) {
	now := &currentPolicies{policyFile{
		Tiers:        map[string]map[string]any{"gold": {"requests": 5.0, "per": "1h"}, "old": {"requests": 1.0, "per": "1h"}},
		Tenants:      map[string]map[string]any{"acme": {"tier": "gold"}, "globex": {"tier": "old", "notes": "x"}, "same": {"name": "Same"}},
		AddressLists: map[string]map[string]any{"office": {"action": "allow"}},
	}, map[string]string{"/api/v1/tenants/globex": `"7"`}}
	want, err := parsePolicies("f.yaml", []byte("tiers: {gold: {requests: 6}, silver: {requests: 2, per: 1m}}\ntenants: {globex: {tier: silver, notes: x}, same: {name: Same}, empty: }\nsecurity_rules: {lab: {mode: detect}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	names := func(list []change) string {
		var b strings.Builder
		for _, c := range list {
			verb := "~"
			switch {
			case c.before == nil:
				verb = "+"
			case c.after == nil:
				verb = "-"
			}
			b.WriteString(verb + c.name + c.etag + " ")
		}
		return b.String()
	}
	if got, want := names(difference(now, want, false)), `~tiers.gold +tiers.silver +tenants.empty ~tenants.globex"7" +security_rules.lab `; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	pruned := difference(now, want, true)
	if got, want := names(pruned), `~tiers.gold +tiers.silver +tenants.empty ~tenants.globex"7" +security_rules.lab -address_lists.office -tenants.acme -tiers.old `; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got, want := pruned[3].diff(false), "tenants.globex:\n-   tier: old\n+   tier: silver\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPolicyFileSaysWhereItIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		"tenant: {}":                  "f.yaml:1: \"tenant\" is not a kind of policy; did you mean \"tenants\"?",
		"tiers: [a]":                  "f.yaml:1: these are not names",
		"tenants:\n  acme: premium\n": "f.yaml:2: these are not names with what belongs to them; write it as {tier: gold}",
		"tenants:\n  a: {x: [}\n":     "f.yaml:2:",
		"tiers: {a: {}, a: {}}":       "given twice",
	} {
		if _, err := parsePolicies("f.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), "f.yaml") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
	for text, silent := range map[string]bool{"": true, "# none\n": true, "tenants:\n": true, "tenants: {}\n": false} {
		if f, err := parsePolicies("f.yaml", []byte(text)); err != nil || f.empty != silent {
			t.Errorf("%q: %+v, %v", text, f, err)
		}
	}
	if _, err := parsePolicies("f.yaml", []byte("tiers:\ntenants: {a: &a {tier: x}, b: *a, c: {<<: *a, name: c}, d: }\n")); err != nil {
		t.Errorf("references and what is empty: %v", err)
	}
}

// TestAnotherSpellingIsNoDifference: a value can be written in several ways.
func TestAnotherSpellingIsNoDifference(t *testing.T) {
	now := &currentPolicies{policyFile{
		Tiers:   bodies{"gold": {"requests": 5.0, "per": "1d", "burst": map[string]any{"rate": "10/s"}}},
		Tenants: bodies{"acme": {"limit": map[string]any{"requests": 7.0, "per": "1h"}}},
	}, nil}
	want, err := parsePolicies("f.yaml", []byte(`
tiers: {gold: {name: gold, requests: 5, per: 24h, burst: {rate: 600/m}}}
tenants: {acme: {tier: "", limit: {requests: 7, per: 60m}}}
`))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range difference(now, want, false) {
		t.Error(c.diff(false))
	}
	if want, err = parsePolicies("f.yaml", []byte("tiers: {gold: {requests: 5, per: soon}}")); err != nil || want.Tiers["gold"]["per"] != "soon" {
		t.Errorf("a value that the API refuses: %v, %v", want, err)
	}
}

// TestAPolicyFileIsReadAsItWasTyped expects the values that the author of the file meant.
func TestAPolicyFileIsReadAsItWasTyped(t *testing.T) {
	rocket := `{"tenants": {"a": {"name": "Rocket \ud83d\ude80 \ud842\udfb7", "tier": "x"}}}`
	for text, want := range map[string]map[string]any{
		"tenants: {a: {notes: 2026-12-20}}":                  {"notes": "2026-12-20"},
		"tenants: {a: {name: 4711, tier: 007}}":              {"name": "4711", "tier": "007"},
		"tenants: {a: {name: true, notes: 1.50}}":            {"name": "true", "notes": "1.50"},
		"tenants: {a: {limit: {requests: 1000.0, per: 1h}}}": {"limit": map[string]any{"requests": 1000.0, "per": "1h"}},
		"tenants: {a: {limit: {requests: 1e+06, per: 1h}}}":  {"limit": map[string]any{"requests": 1e6, "per": "1h"}},
		"\ufefftenants: {a: {name: x}}":                      {"name": "x"},
		"---\r\ntenants:\r\n  a: {name: x}\r\n---\r\n":       {"name": "x"},
		rocket: {"name": "Rocket 🚀 𠮷", "tier": "x"},
		`tenants: {a: {name: "\ud83d\ude80", notes: '\ud83d\ude80'}}`: {"name": "🚀", "notes": `\ud83d\ude80`},
	} {
		f, err := parsePolicies("f.yaml", []byte(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := f.Tenants["a"]; !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
	for text, want := range map[string]string{
		"tenants: {a: {limit: {requests: 0500}}}":   "begins with a zero",
		"tenants: {a: {limit: {requests: 1.5}}}":    "not a fraction",
		"tenants: {a: {}}\n---\ntenants: {b: {}}\n": "f.yaml:2:1: a second document",
		"tenants: {a: {name: M\xfcller}}":           "f.yaml:1:22: the byte 0xFC is not UTF-8",
		"\xff\xfet":                                 "UTF-16",
	} {
		if _, err := parsePolicies("f.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// FuzzParsePolicies checks that any text is either read or refused.
func FuzzParsePolicies(f *testing.F) {
	f.Add("tiers: {gold: {requests: 6}}\ntenants: {acme: {tier: gold, limit: {requests: 5, burst: {rate: 5/s}}}}\n")
	f.Add("tenants: {a: {1: 2}}")
	f.Add("tenants: {a: {? [b] : c}}")
	f.Add("a: &a [*a]")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePolicies("f.yaml", []byte(text))
		if err != nil {
			return
		}
		for _, c := range difference(&currentPolicies{policyFile{}, nil}, p, true) {
			if c.after == nil {
				t.Errorf("%s is deleted, but did not exist", c.name)
			}
			c.diff(false)
		}
	})
}

func TestTextThatLooksRightInAPolicyFileIsNamed(t *testing.T) {
	wide := "\xff\xfe" + strings.Join(strings.Split("tenants: {a: {tier: '${TIER}'}}\r\n", ""), "\x00") + "\x00"
	for text, want := range map[string]string{wide: "not replaced", "tenants: {a\u200b: {}}": "U+200B", "tenants: {a: {tier: x\u00a0}}": "U+00A0"} {
		f, err := parsePolicies("f.yaml", []byte(text))
		if err != nil || len(f.Tenants) != 1 || len(f.warnings) != 1 || !strings.Contains(f.warnings[0].Message, want) {
			t.Errorf("%q: %+v, %v; want a warning with %q", text, f, err, want)
		}
	}
}

func TestAFileKeepsWhatTheOnCallHasSetUnlessItNamesIt(t *testing.T) {
	stored := map[string]any{
		"notes": "x", "suspended": "unpaid", "billing_id": "cus_1", "billing_day": 17.0,
		"raise": map[string]any{"reason": "launch"}, "route_raises": map[string]any{"export": "raised"},
	}
	for file, want := range map[string]string{
		"{}":                                 "billing_day billing_id raise route_raises suspended",
		"{suspended: null, raise: ~}":        "billing_day billing_id route_raises",
		`{billing_id: "", route_raises: {}}`: "billing_day raise suspended",
		"{billing_day: , tier: gold}":        "billing_id raise route_raises suspended tier",
	} {
		f, err := parsePolicies("f.yaml", []byte("tenants: {acme: "+file+"}"))
		if err != nil {
			t.Fatal(err)
		}
		kept := keepRunTimeSettings(&currentPolicies{file: policyFile{Tenants: bodies{"acme": stored}}}, f)
		if got := strings.Join(slices.Sorted(maps.Keys(f.Tenants["acme"])), " "); got != want {
			t.Errorf("with %s, the tenant has %s; want %s", file, got, want)
		}
		if got := strings.Join(slices.Sorted(maps.Keys(kept)), " "); got != strings.TrimSuffix(want, " tier") {
			t.Errorf("with %s, apply says that it keeps %s", file, got)
		}
	}
}
