package proxy

import (
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/maxmind/mmdbwriter/mmdbtype"

	"sluice/internal/testkit"
	"sluice/internal/testkit/geofile"
	"sluice/tenant/store"
	"sluice/waf/bans"
	"sluice/waf/openapi"
)

// wantTrouble checks that err has a text, or is nil for "".
func wantTrouble(t *testing.T, when string, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || (err != nil && !strings.Contains(err.Error(), text)) {
		t.Errorf("%s: the trouble is %v, want %q", when, err, text)
	}
}

func TestADocumentThatMatchesNoRequestIsAProblem(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
	}), "routes: [{path: /*, service: app, auth: none}]\n")
	file := filepath.Join(t.TempDir(), "api.yaml")
	if err := os.WriteFile(file, []byte(itemsDocument), 0o600); err != nil {
		t.Fatal(err)
	}
	g.deps.OpenAPI = openapi.NewLibrary("", nil)
	g.apply(strings.Replace(g.text, "app: {", "app: {openapi: {file: "+file+", undocumented: pass}, ", 1))
	g.send(http.MethodGet, "/items/2", "", "") // one path may be a health check
	for id := range 20 {
		g.send(http.MethodGet, "/api/items/"+strconv.Itoa(id), "", "")
	}
	testkit.Await(t, "the problem", func() bool { return g.ValidationTrouble() != nil })
	wantTrouble(t, "below a prefix", g.ValidationTrouble(), "none matches its OpenAPI document")
	g.send(http.MethodGet, "/items/1", "", "")
	testkit.Await(t, "its end", func() bool { return g.ValidationTrouble() == nil })
}

func TestValidationWithoutADocumentIsAProblem(t *testing.T) {
	wantTrouble(t, "with a document", described(t, ", validate: enforce", "").ValidationTrouble(), "")
	g := newFixture(t, http.NotFoundHandler(), apiRoutes)
	g.deps.OpenAPI = openapi.NewLibrary("", nil)
	for mode, want := range map[string]string{"enforce": "no OpenAPI document", "report": "no OpenAPI document", "off": ""} {
		g.apply(strings.Replace(g.text, "app: {", `app: {openapi: {url: auto, validate: "`+mode+`"}, `, 1))
		wantTrouble(t, mode, g.ValidationTrouble(), want)
	}
}

func TestGeoIPWithoutTheDataIsAProblem(t *testing.T) {
	file := filepath.Join(t.TempDir(), "countries.mmdb")
	country := mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String("KP")}}
	if err := geofile.Write(file, map[string]mmdbtype.DataType{"203.0.113.0/24": country}); err != nil {
		t.Fatal(err)
	}
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	wantTrouble(t, "unused", g.GeoIPTrouble(), "")
	put(t, g.deps.Bans, bans.Banned, bans.Block, "country=KP")
	wantTrouble(t, "a ban without a database", g.GeoIPTrouble(), "without waf.geo.database")
	g.apply(g.text + "waf: {geo: {database: " + file + "}}")
	wantTrouble(t, "a ban with a database", g.GeoIPTrouble(), "")
	g.apply(g.text + "waf: {geo: {database: " + file + ", deny_asn: [64496]}}")
	wantTrouble(t, "systems by a database of countries", g.GeoIPTrouble(), "has no autonomous systems")
}

func TestPoliciesWithoutEffectAreAProblem(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "routes: [{name: export, path: /export, service: app, auth: none}]\n")
	use := func(kind string, revision int64, body any) {
		g.UsePolicies([]store.Object{object(t, kind, "x", revision, body)}, false)
	}
	use(store.KindAddressList, 1, store.AddressList{Action: "deny", Networks: networks("192.0.2.0/24"), Route: "export"})
	wantTrouble(t, "a list", g.PolicyTrouble(), "")
	g.apply(strings.Replace(g.text, "name: export", "name: download", 1))
	wantTrouble(t, "its route is renamed", g.PolicyTrouble(), "there is no route export")
	g.apply(g.text)
	for _, kind := range []string{store.KindAddressList, store.KindTier} {
		use(kind, 2, map[string]any{"networks": 7, "limit": 7})
		g.apply(g.text)
		wantTrouble(t, "a damaged "+kind, g.PolicyTrouble(), kind+" x cannot be used")
		g.UsePolicies([]store.Object{{Kind: kind, ID: "x", Revision: 3}}, false)
		wantTrouble(t, "it is deleted", g.PolicyTrouble(), "")
	}
}

func TestAMissingKeySetIsAProblem(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	wantTrouble(t, "with keys", g.IssuerTrouble(), "")
	keys := strings.TrimPrefix(g.live().callers.KeySets()[0], "file://")
	if err := os.WriteFile(keys+".other", []byte("<html>"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.apply(strings.Replace(g.text, keys, keys+".other", 1))
	testkit.Await(t, "the problem", func() bool { return g.IssuerTrouble() != nil })
	wantTrouble(t, "without", g.IssuerTrouble(), "there is no key set")
}
