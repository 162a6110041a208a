package bans

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestCombinationsHaveOneForm(t *testing.T) {
	for text, want := range map[string]string{
		"agent=Python and path=/api/login":              "path=/api/login and agent=python",
		"route=login and  203.0.113.9/24":               "203.0.113.0/24 and route=login",
		"agent=rock and roll":                           "agent=rock and roll",
		"agent=rock and roll and country=kp":            "country=KP and agent=rock and roll",
		"agent=curl and pth=/login":                     `"pth" is not a kind`,
		"192.0.2.1 and 192.0.2.2":                       "address stands twice",
		"path=/a and agent=":                            "agent: the value is empty",
		"path=/a and agent=x AND PATH=/b":               "a value has the word and",
		"path=/a and agent=" + strings.Repeat("x", 235): "the conditions are longer",
	} {
		target, err := ParseTarget(text)
		got := target.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) || err == nil && got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

// Every node must read a combination as the one that wrote it.
func TestCombinationsSurviveTheStore(t *testing.T) {
	words := []string{"path=/a", "agent=X", " and ", " and ", " AND ", "and", " ", "10.0.0.1", "::1", "all=", "tenant=t", "=", "*"}
	random, combined := rand.New(rand.NewPCG(1, 2)), 0
	for range 50_000 {
		text := ""
		for range 1 + random.IntN(6) {
			text += words[random.IntN(len(words))]
		}
		target, err := ParseTarget(text)
		if err != nil || target.Kind != All {
			continue
		}
		combined++
		stored, err := parseKey(target.key())
		if again, _ := ParseTarget(target.String()); err != nil || stored != target || again != target || len(target.Parts()) < 2 {
			t.Fatalf("%q is %q, from the store %q, %v; read again %q", text, target, stored, err, again)
		}
	}
	if combined < 50 {
		t.Errorf("only %d combinations were tried", combined)
	}
}

func TestACombinationNeedsAllItsConditions(t *testing.T) {
	b, _ := newRegistry(t)
	early, late := add(t, b, Banned, "agent=python and path=/api/login", time.Hour), add(t, b, Banned, "tenant=acme and 203.0.113.0/24", time.Hour)
	inside, outside := netip.MustParseAddr("::ffff:203.0.113.7"), netip.MustParseAddr("192.0.2.1")
	v, now := NewView(b, nil), time.Now()
	for id, want := range map[*Identity]string{
		{Caller: Caller{Path: "/api/login", Agent: "Python-requests/2"}}: "before " + early.Value,
		{Caller: Caller{Path: "/api/items", Agent: "Python-requests/2"}}: "",
		{Caller: Caller{Path: "/api/login", Agent: "Firefox"}}:           "",
		{Tenant: "acme", Caller: Caller{Address: inside}}:                "after " + late.Value,
		{Tenant: "acme", Caller: Caller{Address: outside}}:               "",
		{Tenant: "globex", Caller: Caller{Address: inside}}:              "",
	} {
		got := ""
		if e := v.BeforeAuth(&id.Caller, now); e != nil {
			got += "before " + e.Value
		}
		if e := v.AfterAuth(id, now); e != nil {
			got += "after " + e.Value
		}
		if got != want {
			t.Errorf("%+v: %q, want %q", id, got, want)
		}
	}
	if _, err := b.Remove(Banned, early.Target); err != nil {
		t.Fatal(err)
	}
	if v = NewView(b, nil); v.BeforeAuth(&Caller{Path: "/api/login", Agent: "python"}, now) != nil {
		t.Error("a ban that was removed applies")
	}
}
