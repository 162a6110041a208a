package proxy

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"sluice/waf/crs"
)

// A dry run says what the pipeline would do, and is neither counted nor logged.
func TestADryRunSaysWhatThePipelineWouldDo(t *testing.T) {
	served := 0
	g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ }), `
waf:
  mode: block
  limits: {body: 4KiB, arguments: 20, over: deny}
  tenants: {lab: {mode: detect}, quiet: {mode: "off"}}
  exclude: [{route: notes, tag: attack-sqli, argument: json.note, reason: "a forum about SQL"}]
routes:
  - {name: block, path: /block/*, service: app, auth: optional}
  - {name: notes, path: /notes/*, service: app, auth: none}
  - {name: large, path: /large/*, service: app, auth: none, waf: {over: pass}}
`)
	const sqli = "1%27%20UNION%20SELECT%20password%20FROM%20users--"
	const note = `{"note":"1' UNION SELECT password FROM users--"}`
	for _, c := range []struct {
		what, target, body, tenant string

		route, mode, limit string
		attack, refused    bool
	}{
		{"ordinary", "/block/items?q=chair", "", "", "block", "block", "", false, false},
		{"attack", "/block/items?q=" + sqli, "", "", "block", "block", "", true, true},
		{"attack in a body", "/block/items", note, "", "block", "block", "", true, true},
		{"tenant in detect", "/block/items?q=" + sqli, "", "lab", "block", "detect", "", true, false},
		{"tenant without a firewall", "/block/items?q=" + sqli, "", "quiet", "block", "off", "", false, false},
		{"excluded", "/notes/1", note, "", "notes", "block", "", false, false},
		{"many arguments", "/block/items?" + strings.Repeat("a=1&", 30), "", "", "block", "block", "arguments", true, true},
		{"large body", "/block/items", `{"a":"` + strings.Repeat("x", 5000) + `"}`, "", "block", "block", "body", true, true},
		{"large body, passed on", "/large/items", `{"a":"` + strings.Repeat("x", 5000) + `"}`, "", "large", "block", "body", false, false},
	} {
		r := &crs.Request{
			Client: netip.IPv4Unspecified(), Method: "POST", Target: c.target, Proto: "HTTP/1.1", Host: "api.example.com",
			Header: http.Header{"Accept": {"*/*"}, "User-Agent": {"test"}, "Content-Type": {"application/json"}}, Body: []byte(c.body),
		}
		route, got, err := g.DryRun().Inspect(r, c.tenant)
		if err != nil || route != c.route || got.Mode != c.mode || got.Verdict.Exceeded != c.limit || got.Verdict.Refused != c.attack || got.Refused != c.refused {
			t.Errorf("%s: %+v, %v", c.what, got, err)
		}
		if c.attack && c.limit == "" && (len(got.Families) != len(got.Verdict.Findings) || !slices.Contains(got.Families, "sqli")) {
			t.Errorf("%s: families %v", c.what, got.Families)
		}
	}
	for target, want := range map[string]error{"/elsewhere": ErrNoRoute, "/block/%zz": ErrBadTarget, "": ErrBadTarget} {
		if _, _, err := g.DryRun().Inspect(&crs.Request{Method: "GET", Target: target, Proto: "HTTP/1.1"}, ""); err != want {
			t.Errorf("%q: %v, want %v", target, err, want)
		}
	}
	if lines := g.lines(); served != 0 || len(lines) != 0 || g.events.text() != "" {
		t.Errorf("%d requests were served; the log says %v, the security log %s", served, lines, g.events.text())
	}
}

// Both inspect the same types of bodies: JSON, although it is called an image or a call of gRPC.
func TestADryRunInspectsTheBodiesThatThePipelineInspects(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
waf: {mode: block}
routes: [{path: /*, service: app, auth: none}]
`)
	const attack = `{"note":"1' UNION SELECT password FROM users--"}`
	for media, refused := range map[string]bool{"application/json": true, "image/png": true, "application/grpc": true} {
		a := g.do("POST", "/x", strings.NewReader(attack),
			"Host: api.example.com", "User-Agent: curl/8.5.0", "Accept: */*", "Content-Type: "+media)
		_, got, err := g.DryRun().Inspect(&crs.Request{
			Client: netip.IPv4Unspecified(), Method: "POST", Target: "/x", Proto: "HTTP/1.1", Host: "api.example.com",
			Header: http.Header{"Accept": {"*/*"}, "User-Agent": {"curl/8.5.0"}, "Content-Type": {media}}, Body: []byte(attack),
		}, "")
		if err != nil || got.Refused != refused || (a.StatusCode == http.StatusForbidden) != refused {
			t.Errorf("%s: the dry run refuses: %v, %v; the pipeline answers %d; want refused: %v",
				media, got.Refused, err, a.StatusCode, refused)
		}
	}
}
