package admin

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/banapi"
	"sluice/node/admin/logapi"
	"sluice/waf/bans"
)

// changeBan sends an operator's call with a precondition, such as "If-None-Match: *", and checks its status.
func changeBan(t *testing.T, s *fixture, call, precondition, body string, want int) (b banapi.Ban) {
	t.Helper()
	method, path, _ := strings.Cut(call, " ")
	r := httptest.NewRequest(method, "/api/v1/"+path, strings.NewReader(body))
	r.Header.Set("Authorization", asOperator)
	if name, value, ok := strings.Cut(precondition, ": "); ok {
		r.Header.Set(name, value)
	}
	w := do(t, s, r)
	if w.Code != want {
		t.Fatalf("%s with %q: %d %s, want %d", call, precondition, w.Code, w.Body, want)
	}
	_ = json.Unmarshal(w.Body.Bytes(), &b) // a deletion has no body
	return b
}

func banOf(target, reason string) string {
	return fmt.Sprintf(`{"target":%q,"for":"1h","reason":%q}`, target, reason)
}

func seenBan(b *banapi.Ban) string { return fmt.Sprintf(`If-Match: "%d"`, b.Revision) }

const onlyNewBan = "If-None-Match: *"

func TestPreconditionsProtectBansAndExceptions(t *testing.T) {
	for _, list := range []string{"bans", "allowances"} {
		s, _ := newServer(t, new(bool))
		post, remove := "POST "+list, "DELETE "+list+"/203.0.113.7"
		first := changeBan(t, s, post, onlyNewBan, banOf("203.0.113.7", "first"), 201)
		changeBan(t, s, post, onlyNewBan, banOf("203.0.113.7/32", "again"), 412)
		second := changeBan(t, s, post, "", banOf("203.0.113.7", "a script"), 201)
		if second.Before == nil || second.Before.Reason != "first" {
			t.Errorf("%s: it has replaced %+v, want the first", list, second.Before)
		}
		changeBan(t, s, post, seenBan(&first), banOf("203.0.113.7", "stale"), 412)
		changeBan(t, s, remove, seenBan(&first), "", 412)
		third := changeBan(t, s, post, seenBan(&second), banOf("203.0.113.7", "seen"), 201)
		changeBan(t, s, remove, seenBan(&third), "", 204)
		changeBan(t, s, post, seenBan(&third), banOf("203.0.113.7", "after its end"), 412)
	}
}

func TestBansOfTheDetectorAndTheFileExistAndOutlastAnUndo(t *testing.T) {
	s, _ := newServer(t, new(bool))
	changeBan(t, s, "POST bans", onlyNewBan, banOf("country=KP", "again"), 412)

	book, target := s.bans.Bans, bans.Target{Kind: bans.Address, Value: "203.0.113.7"}
	for _, l := range []bans.List{bans.Detected, bans.RecentlyBanned} {
		if _, err := book.Add(bans.Entry{Target: target, List: l, Reason: "scan", Until: time.Now().Add(time.Hour)}); err != nil {
			t.Fatal(err)
		}
	}
	changeBan(t, s, "POST allowances", "", `{"target":"tenant=acme","ban":"203.0.113.7","reason":"office"}`, 201)
	body := banOf("203.0.113.7", "mine")
	changeBan(t, s, "POST bans", onlyNewBan, body, 412)
	automatic := changeBan(t, s, "POST bans?dry_run=true", "", body, 200).Before
	own := changeBan(t, s, "POST bans", seenBan(automatic), body, 201)
	left := func() (n int) {
		for _, l := range []bans.List{bans.Banned, bans.Detected, bans.RecentlyBanned, bans.Allowed} {
			n += len(book.Entries(l))
		}
		return n
	}
	changeBan(t, s, "DELETE bans/203.0.113.7", seenBan(&own), "", 204)
	if left() != 3 {
		t.Errorf("%d entries are left, want the detector's ban, its strike and its exception", left())
	}
	changeBan(t, s, "DELETE bans/203.0.113.7", seenBan(automatic), "", 204)
	if left() != 0 {
		t.Errorf("%d entries are left, want none", left())
	}
}

func TestNetworksAreBansOfSeveralAddresses(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, target := range []string{"2001:db8::/32", "2001:db8::1/128", "203.0.113.7/32", "203.0.113.0/31", "path=/a/24"} {
		changeBan(t, s, "POST bans", "", banOf(target, "scan"), 201)
	}
	got := get[struct{ Items []struct{ Target string } }](t, s, "/api/v1/bans?networks=true").Items
	if want := "[{2001:db8::/32} {203.0.113.0/31}]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestAPreviewSeparatesExemptCallersAndAttacksThatPassed(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const attack = `,"waf":{"score":5,"rules":[942100]}`
	log := accessLine(time.Minute, "203.0.113.1", 200, "") + accessLine(time.Minute, "203.0.113.200", 200, `,"tenant":"acme"`) +
		accessLine(time.Minute, "203.0.113.200", 200, "") + accessLine(time.Minute, "203.0.113.200", 200, attack) +
		accessLine(time.Minute, "203.0.113.200", 403, `,"origin":"blocked"`+attack)
	s.logNodes = func() []logapi.Node {
		return []logapi.Node{memoryNode{name: "gw-1", text: log, exemption: s.bans.Exemption}.node()}
	}
	changeBan(t, s, "POST allowances", "", banOf("203.0.113.0/28", "office"), 201)
	changeBan(t, s, "POST allowances", "", banOf("tenant=acme", "customer"), 201)
	p := get[banapi.Preview](t, s, "/api/v1/bans:preview?target=203.0.113.0/24")
	if p.ExemptBy != "" || p.Exempt != 2 || p.Total.Good != 1 || p.Total.Attack != 2 || p.PassedAttacks != 1 {
		t.Errorf("got %q, %+v and %+v", p.ExemptBy, p.BanCounts, p.Total)
	}
	for target, want := range map[string]string{
		"203.0.113.1": "203.0.113.0/28", "203.0.113.0/27": "", "tenant=acme and path=/a": "tenant=acme", "path=/a": "",
	} {
		if got := changeBan(t, s, "POST bans", "", banOf(target, "scan"), 201).ExemptBy; got != want {
			t.Errorf("the ban of %s is overridden by %q, want %q", target, got, want)
		}
	}
}
