package proxy

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/klauspost/compress/gzip"

	"sluice/internal/issuer"
	"sluice/telemetry/payload"
)

func TestAValueStaysInItsPlaceInThePath(t *testing.T) {
	const routes = `
routes:
  - {path: "/orders/{id}", service: app, auth: none, request: {path: "/o/{path.id}"}}
  - {path: "/orders/{id}/*", service: app, auth: none, request: {path: "/o/{path.id}"}}
  - {path: /docs/*, service: app, auth: none, request: {path: "/files/{path.*}"}}
  - {path: /all/*, service: app, auth: none, request: {path: "/x{path}"}}
  - {path: /find, service: app, auth: none, request: {path: "/by/{query.id}/end"}}
  - {path: /region, service: app, auth: none, request: {path: "/r/{header.X-Region:-eu}"}}
  - {path: /num/*, service: app, auth: none, request: {path: {match: "/num/([0-9]+)(/.*)?", to: "/n/{match.1}{match.2}"}}}
`
	refused := ""
	for _, mode := range []string{"", "encoded_slash: keep"} {
		listener := []string{}
		if mode != "" {
			listener = append(listener, mode)
		}
		g := newFixture(t, http.HandlerFunc(seen), routes, listener...)
		for _, tt := range []struct{ target, want, kept string }{
			{"/orders/7?x=1", "/o/7?x=1", ""},
			{"/orders/a%20b%3F%23", "/o/a%20b%3F%23", ""},
			{"/orders/7/lines", "/o/7", ""},
			{"/orders/a%2Fb/lines", refused, "/o/a%2Fb"}, // a service that decodes the slash would get /o/a/b
			{"/orders/..%2F7/lines", refused, refused},
			{"/docs", "/files", ""},
			{"/docs/", "/files/", ""},
			{"/docs/a/b/", "/files/a/b/", ""},
			{"/docs/a%2Fb", "/files/a%2Fb", ""},
			{"/docs/../docs/a", "/files/a", ""},
			{"/all/a%20b", "/x/all/a%20b", ""},
			{"/find?id=a+b%26", "/by/a%20b%26/end?id=a+b%26", ""},
			{"/find?id=..", refused, refused},
			{"/find?id=%2e%2e", refused, refused},
			{"/find?id=.", refused, refused},
			{"/find?id=", refused, refused},
			{"/find", refused, refused},
			{"/find?id=a/b", refused, "/by/a%2Fb/end?id=a/b"},
			{"/find?id=../../x", refused, refused},
			{"/find?id=..%5cx", refused, refused},
			{"/find?id=..;x", refused, refused},
			{"/find?id=a%3fb%23c%25", "/by/a%3Fb%23c%25/end?id=a%3fb%23c%25", ""},
			{"/find?id=a%0d%0aX:+y", refused, refused},
			{"/region", "/r/eu", ""},
			{"/num/12/a", "/n/12/a", ""},
			{"/num/12", "/n/12", ""},
			{"/num/x/a", "/num/x/a", ""},
			{"/num/12;v=1", refused, refused}, // a service that drops parameters would read /num/12, which has another path
		} {
			want := tt.want
			if mode != "" && (tt.want == refused || tt.kept != "") {
				want = tt.kept
			}
			a := g.get(tt.target)
			if want == refused {
				if a.StatusCode != http.StatusBadRequest {
					t.Errorf("%s %s: status %d, want 400: %s", mode, tt.target, a.StatusCode, a.body)
				}
			} else if a.StatusCode != 200 || a.seen(t).Get("Seen-Path") != want {
				t.Errorf("%s %s: the service got %d %s, want %s", mode, tt.target, a.StatusCode, a.body, want)
			}
		}
	}
}

func TestTheCallerIsWhoTheCredentialSays(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - path: /*
    service: app
    auth: optional
    request:
      headers:
        rename: {X-Tenant-ID: X-Org, X-Old: X-New}
        set: {X-Who: "{tenant}/{subject}", X-Real-IP: "{client_ip}", X-Note: 'say "{query.note}"', Cookie: "note={query.note}"}
        remove: [X-Request-ID]
      query: {set: {org: "{tenant}"}}
`)
	claimed := []string{"X-Tenant-ID: evil", "X-Org: evil", "X_Org: evil", "X-Who: evil", "X-Real-IP: 6.6.6.6", "X-Request-ID: mine", "X-New: stays"}
	anonymous := g.get("/a?org=evil&%6frg=evil&b=%7E&c", claimed...).seen(t)
	for _, name := range []string{"X-Tenant-Id", "X-Org", "X_org", "X-Who", "X-Request-Id"} {
		if got := anonymous[name]; got != nil {
			t.Errorf("%s of an anonymous client: %q", name, got)
		}
	}
	if got := anonymous.Get("Seen-Path"); got != "/a?b=%7E&c" {
		t.Errorf("query of an anonymous client: %s", got)
	}
	if got := anonymous.Get("X-Real-Ip") + " " + anonymous.Get("X-New"); got != "127.0.0.1 stays" {
		t.Errorf("address and other header: %s", got)
	}
	who := append(claimed, "Authorization: "+g.token(issuer.Claims{Tenant: "acme", Subject: "ann"}))
	known := g.get("/a?org=evil&note="+url.QueryEscape("a\r\nX-Org: evil; \"b\\"), who...).seen(t)
	for name, want := range map[string]string{
		"X-Org": "acme", "X-Who": "acme/ann", "X-Tenant-Id": "", "X-Note": `say "a%0D%0AX-Org: evil; \"b\\"`,
		"Cookie": `note=a%0D%0AX-Org:%20evil%3B%20%22b%5C`, "Seen-Path": "/a?note=a%0D%0AX-Org%3A+evil%3B+%22b%5C&org=acme",
	} {
		if got := strings.Join(known[name], "|"); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// echo answers with the body of the request and its headers.
func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	for name, values := range r.Header {
		w.Header()["Got-"+name] = values
	}
	w.Header().Set("Got-Length", fmt.Sprint(r.ContentLength))
	w.Write(body)
}

func TestAJSONBodyIsChangedHoweverItComes(t *testing.T) {
	const routes = `
routes:
  - {path: /strict, service: app, auth: none, request: {body: {set: {org: "{method}"}, max: 1KiB}}}
  - {path: /lax, service: app, auth: none, request: {body: {set: {org: "{method}"}, max: 1KiB, over: pass}}}
`
	g := newFixture(t, http.HandlerFunc(echo), routes)
	wide := utf16.Encode([]rune(`{"org":"evil"}`))
	var utf16Text []byte
	for _, u := range wide {
		utf16Text = append(utf16Text, byte(u), byte(u>>8))
	}
	large := `{"org":"evil","x":"` + strings.Repeat("x", 2000) + `"}`
	const evil, good = `{"org":"evil", "n":1.50}`, `{"org":"POST", "n":1.50}`
	gzipped := packed(t, "gzip", evil)
	named := gzipped[:3] + "\x08" + gzipped[4:10] + strings.Repeat("a", 500) + "\x00" + gzipped[10:] // FNAME of RFC 1952
	padded, twice := packed(t, "gzip", strings.Repeat(" ", 5000)+evil), packed(t, "gzip", gzipped)
	var rows strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&rows, "%d,%d\n", i, i*i)
	}
	table := packed(t, "gzip", rows.String())
	for _, tt := range []struct {
		name, media, coding, body, want string
		status                          int // on the strict route
	}{
		{"JSON", "application/json", "", evil, good, 200},
		{"a kind of JSON", "application/merge-patch+json; charset=utf-8", "", evil, good, 200},
		{"no type", "", "", evil, good, 200},
		{"another type", "text/plain", "", evil, good, 200},
		{"curl without a type", "application/x-www-form-urlencoded", "", " \n" + evil, " \n" + good, 200},
		{"gzip", "application/json", "gzip", packed(t, "gzip", evil), good, 200},
		{"gzip and another type", "text/plain", "gzip", packed(t, "gzip", evil), good, 200},
		{"zstd and another type", "image/png", "zstd", packed(t, "zstd", evil), good, 200},
		{"gzip as a form", "application/x-www-form-urlencoded", "gzip", packed(t, "gzip", evil), good, 200},
		{"gzip with a long header", "text/plain", "gzip", named, good, 200},
		{"padding in gzip", "text/plain", "gzip", padded, padded, 413},
		{"gzip twice", "text/plain", "gzip, gzip", twice, twice, 415},
		{"a large table in gzip", "text/csv", "gzip", table, table, 200},
		{"a form", "application/x-www-form-urlencoded", "", "org=evil&x={", "org=evil&x={", 200},
		{"prose", "text/plain", "", "[1] a note", "[1] a note", 200},
		{"a list", "application/json", "", "[1, 2]", "[1, 2]", 200},
		{"a large upload", "application/octet-stream", "", strings.Repeat("x", 5000), strings.Repeat("x", 5000), 200},
		{"too large", "application/json", "", large, large, 413},
		{"too large unpacked", "application/json", "gzip", packed(t, "gzip", large), packed(t, "gzip", large), 413},
		{"too large, another type", "text/plain", "", large, large, 413},
		{"UTF-16", "text/plain", "", string(utf16Text), string(utf16Text), 400},
		{"malformed", "application/json", "", `{"org":"evil",}`, `{"org":"evil",}`, 400},
		{"not gzip", "application/json", "gzip", evil, evil, 415},
		{"another coding", "application/json", "br", evil, evil, 415},
	} {
		for _, chunked := range []bool{false, true} {
			headers := []string{"Digest: x"}
			if tt.media != "" {
				headers = append(headers, "Content-Type: "+tt.media)
			}
			if tt.coding != "" {
				headers = append(headers, "Content-Encoding: "+tt.coding)
			}
			body := func() io.Reader {
				if chunked {
					return io.MultiReader(strings.NewReader(tt.body))
				}
				return strings.NewReader(tt.body)
			}
			a := g.do("POST", "/strict", body(), headers...)
			if a.StatusCode != tt.status || tt.status == 200 && a.body != tt.want {
				t.Errorf("%s, chunked %v: %d %.200q, want %d %.200q", tt.name, chunked, a.StatusCode, a.body, tt.status, tt.want)
			}
			if changed := tt.want != tt.body; tt.status == 200 && changed {
				if got := a.Header.Get("Got-Length"); got != fmt.Sprint(len(tt.want)) || a.Header.Get("Got-Digest")+a.Header.Get("Got-Content-Encoding") != "" {
					t.Errorf("%s: length %s of %d bytes, %v", tt.name, got, len(tt.want), a.Header)
				}
			}
			if a := g.do("POST", "/lax", body(), headers...); a.StatusCode != 200 || a.body != tt.want {
				t.Errorf("%s, chunked %v, where it may pass: %d %.200q, want %.200q", tt.name, chunked, a.StatusCode, a.body, tt.want)
			}
		}
	}
	if line := g.lines()[0]; line["bytes_in"] != float64(len(evil)) {
		t.Errorf("the log has another length than the client's, %d: %v", len(evil), line)
	}
}

// The quota is charged after a request may have been refused.
func TestARefusedChangeCostsNoQuota(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echo), `
limits: {anonymous: {requests: 2, per: 1h}}
routes: [{path: /*, service: app, auth: none, request: {body: {remove: [a]}}}]
`)
	for range 5 {
		if a := g.do("POST", "/", strings.NewReader("{"), "Content-Type: application/json"); a.StatusCode != 400 {
			t.Fatalf("%d %s", a.StatusCode, a.body)
		}
	}
	if a := g.get("/"); a.StatusCode != 200 || a.Header.Get("X-RateLimit-Remaining") != "1" {
		t.Errorf("%d with %s left of 2", a.StatusCode, a.Header.Get("X-RateLimit-Remaining"))
	}
}

func TestAnswersAreChanged(t *testing.T) {
	const secret = `{"id": 7, "secret": "x"}`
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Type", "application/json")
		h.Set("ETag", `"v1"`)
		h.Set("Digest", "x")
		switch r.URL.Path {
		case "/item":
			if strings.HasSuffix(r.Header.Get("If-None-Match"), ` "v1"`) {
				w.WriteHeader(304)
				return
			}
			if r.Header.Get("Range") != "" {
				t.Error("the service was asked for a part")
			}
			if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
				h.Set("Content-Encoding", "gzip")
				io.WriteString(w, packed(t, "gzip", secret))
				return
			}
			h.Set("Content-Length", fmt.Sprint(len(secret)))
			io.WriteString(w, secret)
		case "/large":
			io.WriteString(w, `{"secret": "`+strings.Repeat("x", 5000)+`"}`)
		case "/malformed":
			io.WriteString(w, `{"secret": "x",}`)
		case "/brotli":
			h.Set("Content-Encoding", "br")
			io.WriteString(w, secret)
		case "/part":
			w.WriteHeader(206)
			io.WriteString(w, secret)
		case "/text":
			h.Set("Content-Type", "text/plain")
			io.WriteString(w, secret)
		case "/events":
			h.Set("Content-Type", "text/event-stream")
			io.WriteString(w, "data: "+secret+"\n\n")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		case "/slash/":
			io.WriteString(w, "{}")
		case "/slash":
			http.Redirect(w, r, "http://"+r.Host+"/slash/?a=1", http.StatusTemporaryRedirect)
		}
	}), `
routes:
  - {path: /api/*, service: app, auth: none, request: {path: "/{path.*}"}, response: {status: {2xx: 203}, body: {remove: [secret], max: 1KiB}}}
  - {path: /lax/*, service: app, auth: none, request: {path: "/{path.*}"}, response: {body: {remove: [secret], max: 1KiB, over: pass}}}
`)
	const changed = `{"id": 7}`
	plain := g.get("/api/item", "Accept-Encoding: identity", "Range: bytes=0-3")
	tag := plain.Header.Get("ETag")
	if plain.StatusCode != 203 || plain.body != changed || plain.ContentLength != int64(len(changed)) || plain.Header.Get("Digest") != "" || tag == `"v1"` {
		t.Errorf("%d %s %v", plain.StatusCode, plain.body, plain.Header)
	}
	zipped := g.get("/api/item", "Accept-Encoding: gzip")
	z, err := gzip.NewReader(strings.NewReader(zipped.body))
	if err != nil {
		t.Fatalf("%v in %q, %v", err, zipped.body, zipped.Header)
	}
	if text, err := io.ReadAll(z); string(text) != changed || err != nil {
		t.Errorf("with gzip: %s, %v", text, err)
	}
	if a := g.get("/api/item", "If-None-Match: W/\"v0\", "+tag); a.StatusCode != 304 || a.Header.Get("ETag") != tag {
		t.Errorf("the tag %s is not recognised: %d %v", tag, a.StatusCode, a.Header)
	}
	if a := g.do("HEAD", "/api/item", nil, "Accept-Encoding: identity"); a.StatusCode != 203 || a.ContentLength == int64(len(secret)) {
		t.Errorf("HEAD: %d %v", a.StatusCode, a.Header)
	}
	for path, want := range map[string]string{"/large": "", "/malformed": "", "/brotli": "", "/part": "", "/text": secret} {
		status := map[string]int{"/text": 203}[path]
		if a := g.get("/api" + path); want != "" && (a.body != want || a.StatusCode != status) || want == "" && (a.StatusCode != 502 || strings.Contains(a.body, "secret")) {
			t.Errorf("%s: %d %.100s", path, a.StatusCode, a.body)
		}
		if a := g.get("/lax" + path); !strings.Contains(a.body, "secret") {
			t.Errorf("%s where it may pass: %d %.100s", path, a.StatusCode, a.body)
		}
	}
	if location := g.get("/api/slash").Header.Get("Location"); location != "/api/slash/?a=1" {
		t.Errorf("a redirect to the trailing slash leads to %s", location)
	}
	r, err := http.Get(g.server.URL + "/api/events")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	event := make([]byte, len(secret)+8)
	if _, err := io.ReadFull(r.Body, event); err != nil || !json.Valid(event[6:len(event)-2]) {
		t.Errorf("the stream is held: %q, %v", event, err)
	}
}

func TestAnExplanationSaysWhatTheServiceGot(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes: [{path: "/orders/{id}", service: app, request: {path: "/o/{path.id}", method: PUT}}]
`)
	admin := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Permissions: []string{"platform:admin"}})
	a := g.get("/orders/7", admin, "X-Sluice-Explain: 1")
	if got := a.Header.Get("X-Sluice-Explain"); !strings.Contains(got, `"method":"PUT","path":"/o/7"`) {
		t.Errorf("%d, explained as %s", a.StatusCode, got)
	}
}

func TestFirewallAndPayloadLogGetWhatTheClientSent(t *testing.T) {
	const attack = `{"note":"1' UNION SELECT password FROM users--","n":1}`
	g := newFixture(t, http.HandlerFunc(echo), `
waf: {mode: detect}
routes: [{path: /*, service: app, auth: none, request: {body: {remove: [note]}}}]
`)
	g.deps.Payloads.Use([]payload.Rule{{Name: "all", Sample: 1, Until: time.Now().Add(time.Hour)}})
	a := g.do("POST", "/", strings.NewReader(attack), "Content-Type: application/json", "Host: api.example.com", "Accept: */*", "User-Agent: python-httpx/0.27.0")
	if a.body != `{"n":1}` {
		t.Errorf("the service got %s", a.body)
	}
	if v := g.payloads.next(t); v["request_body"] != attack || v["request_cut"] != nil {
		t.Errorf("the payload log has %v", v)
	}
	if l := g.lines()[0]; l["waf"] == nil {
		t.Errorf("the firewall found nothing: %v", l)
	}
}
