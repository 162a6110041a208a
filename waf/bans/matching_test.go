package bans

import (
	"cmp"
	"net/netip"
	"slices"
	"testing"
	"time"

	"sluice/internal/must"
)

// The expected values of this file are those of docs/guides/bans.md.

var noon = time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC)

// fileWith returns the bans of a configuration, which end an hour after noon.
func fileWith(action Action, targets ...string) *Set {
	var entries []*Entry
	for _, text := range targets {
		entries = append(entries, FromConfig(must.Get(ParseTarget(text)), action, "test", noon.Add(time.Hour)))
	}
	return NewSet(entries)
}

// stageOf returns at which stage of the pipeline a ban applies to a request.
func stageOf(v View, id Identity, now time.Time) string {
	before, after := v.BeforeAuth(&id.Caller, now) != nil, v.AfterAuth(&id, now) != nil
	switch {
	case before && after:
		return "twice"
	case before:
		return "before"
	case after:
		return "after"
	}
	return "never"
}

func TestABanMatchesItsTargetAtOneStageUntilItsEnd(t *testing.T) {
	request := Identity{Tenant: "acme", Subject: "auth0|7", Key: "k1", Route: "export", Caller: Caller{
		Address: netip.MustParseAddr("203.0.113.7"), Country: "KP", ASN: "64496",
		Path: "/api/export/7", Agent: "curl/8",
	}}
	for _, c := range []struct{ matches, misses, stage string }{
		{"203.0.113.7", "203.0.113.8", "before"},
		{"203.0.113.0/24", "2001:db8::/32", "before"},
		{"country=KP", "country=FR", "before"},
		{"asn=64496", "asn=6449", "before"},
		{"path=/api/export/*", "path=/api/export", "before"},
		{"agent=curl", "agent=sqlmap", "before"},
		{"tenant=acme", "tenant=Acme", "after"},
		{"subject=auth0|7", "subject=acme", "after"},
		{"key=k1", "key=k2", "after"},
		{"route=export", "route=exports", "after"},
	} {
		other := "agent=curl and "
		if c.matches == "agent=curl" {
			other = "path=/api/* and "
		}
		for target, want := range map[string]string{
			c.matches: c.stage, other + c.matches: c.stage, c.misses: "never", other + c.misses: "never",
		} {
			v := NewView(nil, fileWith(Block, target))
			if got := stageOf(v, request, noon.Add(time.Hour-1)); got != want {
				t.Errorf("%s applies %s, want %s", target, got, want)
			}
			if got := stageOf(v, request, noon.Add(time.Hour)); got != "never" {
				t.Errorf("at its end, %s applies %s", target, got)
			}
		}
	}
}

func TestAStarIsAnyRunOfCharacters(t *testing.T) {
	for target, c := range map[string]struct{ hits, misses []string }{
		"path=/login":      {[]string{"/login"}, []string{"/login/", "/a/login", "/logi", "/LOGIN"}},
		"path=/export/*":   {[]string{"/export/", "/export/a/b"}, []string{"/export", "/v1/export/a"}},
		"path=*.php":       {[]string{"/.php", "/a/b.php"}, []string{"/a.php/b", "/aphp"}},
		"path=/a*a":        {[]string{"/aa", "/a/b/a"}, []string{"/a", "/aab"}},
		"path=/*/x/*/x/*":  {[]string{"//x//x/", "/a/x/b/x/c"}, []string{"/a/x/b", "/a/x/x/"}},
		"path=/*ab*b":      {[]string{"/abb"}, []string{"/ab"}},
		"path=*":           {hits: []string{"/", "/a"}},
		"agent=sqlmap":     {[]string{"sqlmap", "Mozilla SQLMap/1.8"}, []string{"", "sql map"}},
		"agent=Mozilla*.8": {[]string{"mozilla/1.8"}, []string{"not mozilla/1.8", "mozilla/1.80"}},
	} {
		v := NewView(nil, fileWith(Block, target))
		for _, text := range slices.Concat(c.hits, c.misses) {
			got := v.BeforeAuth(&Caller{Path: text, Agent: text}, noon) != nil
			if want := slices.Contains(c.hits, text); got != want {
				t.Errorf("%s matches %q: %v, want %v", target, text, got, want)
			}
		}
	}
}

func TestAUserAgentMatchesInAnyCase(t *testing.T) {
	const lower, upper = "abcdefghijklmnopqrstuvwxyz", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	for _, c := range []struct {
		banned, sent string
		want         bool
	}{
		{lower, upper, true}, {upper, lower, true}, {upper, upper, true},
		{"@[", "@[", true}, {"`", "@", false}, {"{", "[", false}, // the neighbours of the letters have no case
	} {
		v := NewView(nil, fileWith(Block, "agent="+c.banned))
		if got := v.BeforeAuth(&Caller{Path: "/", Agent: c.sent}, noon) != nil; got != c.want {
			t.Errorf("agent=%s matches %s: %v, want %v", c.banned, c.sent, got, c.want)
		}
	}
}

func TestATargetContainsTheAddressesThatItsBanMatches(t *testing.T) {
	for _, c := range []struct {
		target, address string
		want            bool
	}{
		{"203.0.113.0/24", "203.0.113.255", true},
		{"203.0.113.0/24", "203.0.114.0", false},
		{"203.0.113.0/24", "::ffff:203.0.113.7", true},
		{"2001:db8::/32", "2001:db8:ffff::1", true},
		{"2001:db8::/32", "2001:db9::", false},
		{"path=/* and 203.0.113.0/24", "::ffff:203.0.113.7", true},
		{"path=/* and 203.0.113.0/24", "192.0.2.1", false},
		{"tenant=203.0.113.7", "203.0.113.7", false},
	} {
		address, v := netip.MustParseAddr(c.address), NewView(nil, fileWith(Block, c.target))
		banned := v.BeforeAuth(&Caller{Address: address, Path: "/"}, noon) != nil
		if contained := must.Get(ParseTarget(c.target)).Contains(address); banned != c.want || contained != c.want {
			t.Errorf("%+v: banned %v, contained %v", c, banned, contained)
		}
	}
}

func TestABanOfEverybodyIsRecognised(t *testing.T) {
	for target, want := range map[string]bool{
		"0.0.0.0/0": true, "::/0": true, "path=/*": true, "path=*": true, "0.0.0.0/0 and path=/*": true,
		"0.0.0.0/1": false, "path=/api/*": false, "path=/0": false, "route=/*": false, "path=/* and agent=curl": false,
	} {
		if got := must.Get(ParseTarget(target)).IsEverybody(); got != want {
			t.Errorf("%s is everybody: %v, want %v", target, got, want)
		}
	}
}

func TestAViewSaysWhatItsBansNeed(t *testing.T) {
	type needs struct{ geoIP, country, asn, combines bool }
	for target, want := range map[string]needs{
		"203.0.113.7":               {},
		"agent=curl":                {},
		"country=KP":                {geoIP: true, country: true},
		"asn=64496":                 {geoIP: true, asn: true},
		"path=/a and country=KP":    {geoIP: true, country: true, combines: true},
		"tenant=acme and asn=64496": {geoIP: true, asn: true, combines: true},
		"path=/a and agent=curl":    {combines: true},
	} {
		r, _ := newRegistry(t)
		add(t, r, Banned, target, time.Hour)
		views := map[string]View{"operator": NewView(r, nil), "file": NewView(nil, fileWith(Block, target))}
		for source, v := range views {
			if got := (needs{v.NeedsGeoIP(), v.Names(Country), v.Names(ASN), v.Combines()}); got != want {
				t.Errorf("%s of the %s: %+v, want %+v", target, source, got, want)
			}
		}
	}
}

func TestAnExceptionNamesAVerifiedTenantSubjectOrKey(t *testing.T) {
	id := Identity{Tenant: "acme", Subject: "auth0|7", Key: "k1"}
	for _, c := range []struct {
		target             string
		identities, exempt bool
	}{
		{"tenant=acme", true, true}, {"subject=auth0|7", true, true}, {"key=k1", true, true},
		{"tenant=k1", true, false}, {"subject=acme", true, false}, {"203.0.113.80", false, false},
	} {
		r, _ := newRegistry(t)
		e := add(t, r, Allowed, c.target, time.Hour)
		v := NewView(r, nil)
		identities, exempt := v.AllowsIdentities(), v.AllowsIdentity(&id, e.Until.Add(-1))
		if identities != c.identities || exempt != c.exempt {
			t.Errorf("%+v: got %v, %v", c, identities, exempt)
		}
		if v.AllowsIdentity(&id, e.Until) || stageOf(v, id, e.Since) != "never" {
			t.Errorf("the exception %s outlasts its end, or acts as a ban", c.target)
		}
	}
}

func TestATarpitAppliesUnlessAnotherBanRejects(t *testing.T) {
	id := Identity{Tenant: "acme", Route: "export", Caller: Caller{Path: "/export", Agent: "curl/8"}}
	for _, c := range []struct {
		tarpit, block string
		want          Action
	}{
		{"tenant=acme", "tenant=globex", Tarpit},
		{"path=/export and tenant=acme", "route=other", Tarpit},
		{"agent=curl", "path=/other", Tarpit},
		{"path=/export and tenant=acme", "route=export and agent=curl", Block},
		{"path=/export", "path=/export and agent=curl", Block},
	} {
		v := NewView(nil, NewSet(append(fileWith(Tarpit, c.tarpit).Entries(), fileWith(Block, c.block).Entries()...)))
		if e := cmp.Or(v.BeforeAuth(&id.Caller, noon), v.AfterAuth(&id, noon)); e == nil || e.Action != c.want {
			t.Errorf("%+v: got %+v", c, e)
		}
	}
}
