package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/node/admin/banapi"
	"sluice/node/admin/logapi"
	"sluice/waf/bans"
)

// accessLine returns a line of the access log with the fields that are counted.
func accessLine(ago time.Duration, client string, status int, more string) string {
	at := time.Now().Add(-ago).UTC().Format("2006-01-02T15:04:05.000Z")
	return fmt.Sprintf(`{"time":"%s","request_id":"r","client_ip":"%s","path":"/api/items","status":%d,"duration_ms":1.5%s}`+"\n", at, client, status, more)
}

// memoryNode is a node whose log is not in a file.
type memoryNode struct {
	name, text string
	exemption  bans.Exemption
}

func (n memoryNode) node() logapi.Node { return logapi.Node{Name: n.name, Search: n.Search} }

func (n memoryNode) Search(ctx context.Context, q logapi.Query) (*logapi.Slice, error) {
	recent := func(each func(time.Time, []byte)) {
		for i, line := range strings.Split(strings.TrimSpace(n.text), "\n") {
			each(time.Unix(int64(i), 0), []byte(line))
		}
	}
	return logapi.SearchSlice(ctx, logapi.Source{Recent: recent, GeoIP: where, Exemption: n.exemption}, q)
}

func where(a netip.Addr) (country, asn string) {
	if strings.HasPrefix(a.String(), "203.0.113.") {
		return "KP", "64496"
	}
	return "", ""
}

// attacked returns a server whose cluster has three nodes: one with a log, one without, and one that does not
// respond.
func attacked(t *testing.T) *fixture {
	t.Helper()
	dir := t.TempDir()
	login := `,"origin":"upstream","user_agent":"python-requests/2.31"`
	text := accessLine(time.Hour, "203.0.113.7", 401, login) + // before the counted time
		strings.Repeat(accessLine(2*time.Minute, "203.0.113.7", 401, login), 5) +
		accessLine(time.Minute, "203.0.113.8", 200, `,"origin":"upstream","tenant":"acme","user_agent":"Mozilla/5.0 \"quoted\""`) +
		accessLine(time.Minute, "198.51.100.1", 403, `,"origin":"blocked","waf":{"action":"block","score":5,"rules":[942100,942200]}`) +
		accessLine(time.Minute, "198.51.100.1", 200, `,"origin":"upstream","waf":{"action":"detect","score":3,"rules":[920300]}`) +
		accessLine(time.Minute, "198.51.100.2", 403, `,"origin":"blocked"`) +
		accessLine(time.Second, "198.51.100.2", 404, `,"origin":"no-route"`) + accessLine(time.Millisecond, "198.51.100.2", 502, `,"origin":"connect-failed"`)
	if err := os.WriteFile(filepath.Join(dir, "gw-1"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s, _ := newServer(t, new(bool))
	nodes := []logapi.Node{
		loggedNode("gw-1", filepath.Join(dir, "gw-1")), loggedNode("gone", ""),
		memoryNode{name: "gw-2", text: accessLine(time.Minute, "203.0.113.7", 429, `,"origin":"quota-exceeded","tenant":"globex"`)}.node(),
	}
	s.logNodes = func() []logapi.Node { return nodes }
	return s
}

func get[T any](t *testing.T, s *fixture, path string) (response T) {
	t.Helper()
	w := ask(t, s, http.MethodGet, path, "Bearer oidc-viewer")
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%s: %d %v %s", path, w.Code, err, w.Body)
	}
	return response
}

func TestRequestsAreCountedByOutcome(t *testing.T) {
	s := attacked(t)
	got := get[logapi.Summary](t, s, "/api/v1/requests:count?by=address,network,country,agent,rule,tenant,node")
	want := logapi.Tally{Requests: 12, Refused: 9, Good: 2, Failed: 1, Auth: 5, Limit: 1, Attack: 1, Ban: 1, Invalid: 1}
	if got.Total != want {
		t.Errorf("total %+v\nwant  %+v", got.Total, want)
	}
	if !slices.Equal(got.Missing, []string{"gone"}) || !got.Complete || !got.Sample {
		t.Errorf("missing %v, complete %t, sample %t", got.Missing, got.Complete, got.Sample)
	}
	var steps int64
	for _, step := range got.Steps {
		steps += step.Requests
	}
	if steps != want.Requests || len(got.Steps) < 60 || got.Seconds != 15 {
		t.Errorf("%d requests in %d steps of %g s", steps, len(got.Steps), got.Seconds)
	}
	for name, value := range map[string]string{
		"address": "203.0.113.7 6", "network": "203.0.113.0/24 7", "country": "KP 7", "agent": "python-requests/2.31 5", "rule": "942100 1", "tenant": "globex 1",
	} {
		if first := got.By[name][0]; fmt.Sprint(first.Value, " ", first.Requests) != value {
			t.Errorf("%s: %s %d stands out, want %s", name, first.Value, first.Requests, value)
		}
	}
	if byLimit := get[logapi.Summary](t, s, "/api/v1/requests:count?by=tenant,address&order=good&top=1"); byLimit.By["tenant"][0].Value != "acme" ||
		len(byLimit.By["address"]) != 1 {
		t.Errorf("in the order of the good ones: %+v", byLimit.By)
	}
	if !slices.ContainsFunc(got.By["agent"], func(i logapi.TalliedItem) bool { return i.Value == `Mozilla/5.0 "quoted"` }) {
		t.Errorf("agents %+v: want the text without the log's escapes", got.By["agent"])
	}
}

// A service's 404s to its tenants are no attack. The released counts and filters include them as before.
func TestAServicesOwnErrorsToTenantsAreNotHostile(t *testing.T) {
	const ofAcme = `,"origin":"upstream","tenant":"acme"`
	text := strings.Repeat(accessLine(time.Minute, "192.0.2.1", 404, ofAcme), 5) +
		accessLine(time.Minute, "192.0.2.1", 422, ofAcme) +
		accessLine(time.Minute, "192.0.2.2", 404, ofAcme+`,"waf":{"action":"detect","score":5,"rules":[930120]}`) +
		strings.Repeat(accessLine(time.Minute, "203.0.113.7", 404, `,"origin":"upstream"`), 2) + // a scan
		accessLine(time.Minute, "192.0.2.3", 404, `,"origin":"no-operation","tenant":"globex"`)
	s, _ := newServer(t, new(bool))
	s.logNodes = func() []logapi.Node { return []logapi.Node{memoryNode{name: "gw-1", text: text}.node()} }
	want := logapi.Tally{Requests: 10, Refused: 10, Attack: 1, Invalid: 9, Benign: 6, Passed: 1}
	for group, first := range map[string]string{"suspect": "192.0.2.1", "hostile": "203.0.113.7"} {
		got := get[logapi.Summary](t, s, "/api/v1/requests:count?by=address&top=1&order="+group)
		if got.Total != want || got.By["address"][0].Value != first {
			t.Errorf("order=%s: %+v and %+v, want %+v and %s first", group, got.Total, got.By, want, first)
		}
	}
	for group, lines := range map[string]int{"suspect": 10, "invalid": 9, "hostile": 4} {
		page := get[logapi.Page](t, s, "/api/v1/logs/access?scope=cluster&memory=true&since=15m&kind="+group)
		if len(page.Items) != lines {
			t.Errorf("kind=%s: %d lines, want %d", group, len(page.Items), lines)
		}
	}
}

// A filter selects the requests to which a ban of the same target would apply.
func TestRequestsAreFilteredByTheTargetsOfBans(t *testing.T) {
	s := attacked(t)
	for query, want := range map[string]int64{
		"address=203.0.113.7": 6, "address=203.0.113.0/24": 7, "country=kp": 7, "asn=AS64496": 7, "agent=Python-Requests": 5, "path=/api/*": 12, "path=/api": 0,
		"kind=auth": 5, "kind=refused": 9, "kind=good": 2, "rule=942200": 1, "rule=9422": 0, "tenant=acme": 1, "address=203.0.113.0/24&kind=good": 1,
	} {
		got := get[logapi.Summary](t, s, "/api/v1/requests:count?"+query)
		page := get[logapi.Page](t, s, "/api/v1/logs/access?scope=cluster&memory=true&since=15m&"+query)
		if lines := int64(len(page.Items)); got.Total.Requests != want || lines != want {
			t.Errorf("%s: %d counted, %d lines, want %d", query, got.Total.Requests, lines, want)
		}
	}
	for query, part := range map[string]string{
		"address=here": "is not an address", "kind=bad": "is not one of good", "rule=x": "number of a rule", "by=colour": "names other things", "top=0": "from 1 to 100", "order=size": "is none of requests",
		"since=1m&until=5m": "is not before until",
	} {
		if w := ask(t, s, http.MethodGet, "/api/v1/requests:count?"+query, "Bearer oidc-viewer"); w.Code != 422 || !strings.Contains(w.Body.String(), part) {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}

func TestABanIsPreviewed(t *testing.T) {
	s := attacked(t)
	got := get[banapi.Preview](t, s, "/api/v1/bans:preview?target=203.0.113.9/24")
	if got.Target != "203.0.113.0/24" || got.Total.Refused != 6 || got.Total.Good != 1 || got.Self {
		t.Errorf("%+v", got)
	}
	if hit := got.Hit["tenant"]; len(hit) != 1 || hit[0].Value != "acme" {
		t.Errorf("it would hit %+v, want acme", hit)
	}
	if got := get[banapi.Preview](t, s, "/api/v1/bans:preview?target=192.0.2.0/24&window=1h"); !got.Self {
		t.Error("the preview does not say that it includes the operator's own address")
	}
	if got := get[banapi.Preview](t, s, "/api/v1/bans:preview?target=country%3DKP"); got.Total.Requests != 7 {
		t.Errorf("of the country %d requests", got.Total.Requests)
	}
	for _, query := range []string{"", "?target=house%3D1", "?target=203.0.113.7&window=2d"} {
		if w := ask(t, s, http.MethodGet, "/api/v1/bans:preview"+query, "Bearer oidc-viewer"); w.Code != 422 {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}

func TestABansPreviewSaysWhatItLeavesOut(t *testing.T) {
	var log strings.Builder
	for i := range 1418 {
		tenant := fmt.Sprintf(`,"origin":"upstream","tenant":"org_%d"`, i/2)
		log.WriteString(accessLine(time.Minute, fmt.Sprintf("10.0.%d.%d", i/256, i%256), 200, tenant))
	}
	s, _ := newServer(t, new(bool))
	s.logNodes = func() []logapi.Node { return []logapi.Node{memoryNode{name: "gw-1", text: log.String()}.node()} }
	for query, listed := range map[string]int{"": 5, "&top=1000": 709} {
		got := get[banapi.Preview](t, s, "/api/v1/bans:preview?target=10.0.0.0/16"+query)
		if len(got.Hit["tenant"]) != listed || got.HitTotal["tenant"] != 709 {
			t.Errorf("%q lists %d tenants of %v, want %d of 709", query, len(got.Hit["tenant"]), got.HitTotal, listed)
		}
		if !slices.Equal(got.Cut, []string{"address"}) {
			t.Errorf("%q: the node has cut %q, want only its 1,418 addresses", query, got.Cut)
		}
	}
}

func TestABanIsShownWithItsNodes(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for path, body := range map[string]string{
		"/api/v1/bans": `{"target":"203.0.113.0/24","for":"1h","reason":"scan"}`, "/api/v1/allowances": `{"target":"tenant=acme","for":"1h","reason":"a customer"}`,
	} {
		if w := send(t, s, http.MethodPost, path, "Bearer oidc-operator", body); w.Code != http.StatusCreated {
			t.Fatal(w.Code, w.Body)
		}
	}
	for _, path := range []string{"/api/v1/bans/203.0.113.0%2F24", "/api/v1/allowances/tenant=acme"} {
		if got := get[banapi.Nodes](t, s, path); !slices.Equal(got.Nodes, []string{"gw-1"}) || !slices.Equal(got.Missing, []string{"gw-2"}) {
			t.Errorf("%s: %+v", path, got)
		}
	}
	if w := ask(t, s, http.MethodGet, "/api/v1/bans/203.0.113.7", "Bearer oidc-viewer"); w.Code != http.StatusNotFound {
		t.Errorf("an address in a banned network is not a ban: %d", w.Code)
	}
}

func TestSuspectsOfAllNodesAreOneList(t *testing.T) {
	s, _ := newServer(t, new(bool))
	got := get[struct{ Items []banapi.Suspect }](t, s, "/api/v1/suspects").Items
	if len(got) != 2 || got[0].Target != "203.0.113.9" || got[1].Count != 14 || got[1].Seen.Second() != 1 {
		t.Errorf("%+v", got)
	}
}

var errTooSlow = errors.New("no answer in time")

// slowNode has more lines than it can search in the time.
type slowNode struct{ asked int }

func (n *slowNode) Search(ctx context.Context, _ logapi.Query) (*logapi.Slice, error) {
	if n.asked++; n.asked > 2 {
		<-ctx.Done()
		return nil, errTooSlow
	}
	at := time.Now().Add(-time.Duration(n.asked) * time.Minute).UnixMilli()
	slice := &logapi.Slice{Counts: &logapi.Counts{Steps: map[int64]*logapi.OutcomeCounts{at / 15000 * 15000: {1}}, First: at}}
	slice.Scanned.Next = "1:1"
	return slice, nil
}

func TestACountSaysHowFarItCame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		got := logapi.CountNodes(t.Context(), []logapi.Node{{Name: "slow", Search: new(slowNode).Search}}, url.Values{}, logapi.CountQuery{StepMS: 15000}, now.Add(-15*time.Minute), now, 1, 50*time.Millisecond)
		if got.Complete || got.Total.Good != 2 || now.Sub(got.Since) > 3*time.Minute {
			t.Errorf("%+v", got)
		}
	})
}
