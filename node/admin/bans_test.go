package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/node/admin/banapi"
	"sluice/waf/bans"
)

// localState is replicated state of a single node, without gossip.
type localState struct{ book *bans.Registry }

func (s *localState) Set(kind, key string, value []byte, expires time.Time) error {
	s.book.Apply([]bans.StoredEntry{{Kind: kind, Key: key, Value: value, Expires: expires}})
	return nil
}

func (s *localState) Delete(kind, key string) error {
	s.book.Apply([]bans.StoredEntry{{Kind: kind, Key: key, Gone: true}})
	return nil
}

// fakeBans are the bans of a single node, whose detector watches some addresses.
type fakeBans struct{ *bans.Registry }

func newFakeBans() fakeBans {
	s := new(localState)
	s.book = bans.NewRegistry(s, nil)
	return fakeBans{s.book}
}

func (b fakeBans) exemption(network netip.Prefix, id *bans.Identity) string {
	view := bans.NewView(b.Registry, nil)
	if e := view.Allowance(network, id, time.Now()); e != nil {
		return e.Target.String()
	}
	return ""
}

func (b fakeBans) NodesWith(_ context.Context, l bans.List, t bans.Target) banapi.Nodes {
	if b.Find(l, t) == nil {
		return banapi.Nodes{Nodes: []string{}, Waiting: []string{"gw-1"}, Missing: []string{"gw-2"}}
	}
	return banapi.Nodes{Nodes: []string{"gw-1"}, Waiting: []string{}, Missing: []string{"gw-2"}}
}

func (fakeBans) Suspects(context.Context) ([]banapi.Suspect, []string) {
	at := time.Date(2026, 12, 20, 3, 0, 0, 0, time.UTC)
	return []banapi.Suspect{
		{Target: "203.0.113.7", Rule: "brute_force", What: "failed authentications", Count: 12, Limit: 20, Seen: at},
		{Target: "203.0.113.9", Rule: "scanning", What: "different paths rejected or missing", Count: 9, Limit: 10, Seen: at},
		{Target: "203.0.113.7", Rule: "brute_force", What: "failed authentications", Count: 14, Limit: 20, Seen: at.Add(time.Second)},
	}, nil
}

func fileBans() []*bans.Entry {
	return []*bans.Entry{bans.FromConfig(bans.Target{Kind: bans.Country, Value: "KP"}, bans.Block, "sanctions", time.Now().Add(time.Hour))}
}

func TestBansAreMadeListedAndEnded(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const asOperator, asViewer = "Bearer oidc-operator", "Bearer oidc-viewer"
	journal := s.deps.Audit.(*journal)
	book := s.bans.Bans

	w := send(t, s, "POST", "/api/v1/bans?dry_run=true", asOperator, `{"target":"203.0.113.77/24","for":"1h","reason":"scan"}`)
	if w.Code != http.StatusOK || len(book.Entries(bans.Banned)) != 0 {
		t.Fatalf("a dry run: %d %s", w.Code, w.Body)
	}
	for _, body := range []string{
		`{"target":"203.0.113.77/24","for":"1h","reason":"scan"}`,
		`{"target":"path=/api/export/*","for":"7d","reason":"leak","action":"challenge"}`,
		`{"target":"tenant=acme","until":"` + time.Now().Add(time.Hour).UTC().Format(time.RFC3339) + `","reason":"unpaid"}`,
	} {
		if w := send(t, s, "POST", "/api/v1/bans", asOperator, body); w.Code != http.StatusCreated {
			t.Errorf("%s: %d %s", body, w.Code, w.Body)
		}
	}
	if e := journal.last(t); e.Kind != "ban" || e.ID != "tenant=acme" || e.Reason != "unpaid" {
		t.Errorf("audit: %+v", e)
	}
	targets := func(query string) string {
		w := ask(t, s, "GET", "/api/v1/bans?"+query, asViewer)
		var page struct{ Items []banapi.Ban }
		if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil || w.Code != http.StatusOK {
			t.Fatal(w.Code, w.Body)
		}
		var names []string
		for _, b := range page.Items {
			names = append(names, b.Target)
		}
		return strings.Join(names, " ")
	}
	for query, want := range map[string]string{
		"": "203.0.113.0/24 country=KP path=/api/export/* tenant=acme", "kind=address": "203.0.113.0/24", "source=file": "country=KP",
		"sort=-until&kind=path": "path=/api/export/*", "sort=hits&limit=1": "203.0.113.0/24", "sort=since&kind=tenant": "tenant=acme",
	} {
		if got := targets(query); got != want {
			t.Errorf("%q: got %s, want %s", query, got, want)
		}
	}
	if w := ask(t, s, "GET", "/api/v1/bans?kind=house", asViewer); w.Code != http.StatusUnprocessableEntity {
		t.Errorf("an unknown kind: %d", w.Code)
	}
	for target, want := range map[string]int{
		"203.0.113.0/24": 204, "203.0.113.0/25": 404, "path=/api/export/*": 204, "country=KP": 409, "house=7": 422,
	} {
		if w := ask(t, s, "DELETE", "/api/v1/bans/"+url.PathEscape(target)+"?reason=over", asOperator); w.Code != want {
			t.Errorf("end %s: %d, want %d: %s", target, w.Code, want, w.Body)
		}
	}
	if got := targets("source=operator"); got != "tenant=acme" {
		t.Errorf("left: %s", got)
	}
	if w := send(t, s, "POST", "/api/v1/bans", asViewer, `{"target":"203.0.113.7","for":"1h","reason":"scan"}`); w.Code != http.StatusForbidden {
		t.Errorf("a viewer bans: %d", w.Code)
	}
}

func TestBansOfTheDetectorAreLiftedTogether(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const asOperator = "Bearer oidc-operator"
	book := s.bans.Bans
	now := time.Now()
	for target, list := range map[string]bans.List{"key=k1": bans.Detected, "203.0.113.7": bans.Detected, "203.0.113.8": bans.Banned} {
		at, err := bans.ParseTarget(target)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range []bans.List{list, bans.RecentlyBanned} {
			if _, err := book.Add(bans.Entry{Target: at, List: l, Reason: "scanning", Until: now.Add(time.Hour), Strikes: 1}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct {
		query, body   string
		code, left    int
		lifted, audit string
	}{
		{"", `{"last":"soon"}`, 422, 2, "", ""},
		{"?dry_run=true", `{"last":"5m"}`, 200, 2, "203.0.113.7 key=k1", ""},
		{"", `{"last":"5m","reason":"bad deploy"}`, 200, 0, "203.0.113.7 key=k1", "bad deploy"},
	} {
		w := send(t, s, "POST", "/api/v1/bans:lift"+c.query, asOperator, c.body)
		var response struct{ Lifted []banapi.Ban }
		if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, b := range response.Lifted {
			names = append(names, b.Target)
		}
		left := len(book.Entries(bans.Detected))
		if w.Code != c.code || strings.Join(names, " ") != c.lifted || left != c.left {
			t.Errorf("%s: %d %v, %d left: %s", c.body, w.Code, names, left, w.Body)
		}
		if e := s.deps.Audit.(*journal); c.audit != "" && e.last(t).Reason != c.audit {
			t.Errorf("audit: %+v", e.last(t))
		}
	}
	if len(book.Entries(bans.Banned)) != 1 || len(book.Entries(bans.RecentlyBanned)) != 1 {
		t.Error("an operator's ban is gone, or a strike is left")
	}
}

func TestABanNeedsAReasonAndAnEnd(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for body, pointer := range map[string]string{
		`{"target":"203.0.113.7","for":"1h"}`:                                             "#",
		`{"target":"203.0.113.7","for":"1h","reason":" "}`:                                "#/reason",
		`{"target":"203.0.113.7","reason":"r"}`:                                           "#/for",
		`{"target":"203.0.113.7","for":"soon","reason":"r"}`:                              "#/for",
		`{"target":"203.0.113.7","for":"0s","reason":"r"}`:                                "#/for",
		`{"target":"203.0.113.7","for":"1h","until":"2999-01-01T00:00:00Z","reason":"r"}`: "#/until",
		`{"target":"203.0.113.7","until":"2020-01-01T00:00:00Z","reason":"r"}`:            "#/until",
		`{"target":"203.0.113.7","until":"2999-01-01T00:00:00Z","reason":"r"}`:            "#/until",
		`{"target":"nobody","for":"1h","reason":"r"}`:                                     "#/target",
		`{"target":"203.0.113.7","for":"1h","reason":"r","action":"nuke"}`:                "#/action",
	} {
		w := send(t, s, "POST", "/api/v1/bans", "Bearer oidc-operator", body)
		if w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), `"pointer": "`+pointer+`"`) && !strings.Contains(w.Body.String(), `"pointer":"`+pointer) {
			t.Errorf("%s: %d %s, want a fault at %s", body, w.Code, w.Body, pointer)
		}
	}
}

func TestAllowancesAreForWhoCanBeVerified(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const asOperator = "Bearer oidc-operator"
	if w := send(t, s, "POST", "/api/v1/allowances", asOperator, `{"target":"tenant=acme","for":"1h","reason":"VIP"}`); w.Code != http.StatusCreated {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := send(t, s, "POST", "/api/v1/allowances?dry_run=true", asOperator, `{"target":"198.51.100.7","for":"1h","reason":"office"}`); w.Code != http.StatusOK {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := send(t, s, "POST", "/api/v1/allowances", asOperator, `{"target":"agent=curl","for":"1h","reason":"r"}`); w.Code != http.StatusUnprocessableEntity {
		t.Errorf("every client can claim to be curl: %d", w.Code)
	}
	if w := ask(t, s, "GET", "/api/v1/allowances", "Bearer oidc-viewer"); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "tenant=acme") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	for _, want := range []int{204, 404} {
		if w := ask(t, s, "DELETE", "/api/v1/allowances/tenant=acme", asOperator); w.Code != want {
			t.Errorf("%d, want %d", w.Code, want)
		}
	}
}

func TestABanThatWouldStopNoRequestIsRefused(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.doc.Routes = []conf.Route{{Name: "export"}}
	for target, want := range map[string]int{
		"route=export": 201, "route=exprot": 422, "route=exprot and agent=curl": 422, "country=KP": 422, "asn=64496": 422,
	} {
		body := `{"target":"` + target + `","for":"1h","reason":"x"}`
		if w := send(t, s, "POST", "/api/v1/bans", asOperator, body); w.Code != want {
			t.Errorf("%s: %d %s, want %d", target, w.Code, w.Body, want)
		}
	}
}
