package proxy

import (
	"encoding/binary"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestPaddingDoesNotGetPastBlock(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echoBody), `
limits: {anonymous: {requests: 100000}}
waf: {mode: block, limits: {body: 4KiB}, engine: {time: 1m}}
routes:
  - {path: /plain, service: app, auth: none}
  - {path: /large, service: app, auth: none, max_body: 1MiB}
  - {path: /inspected, service: app, auth: none, max_body: 8KiB, waf: {body: 8KiB}}
  - {path: /pass, service: app, auth: none, waf: {over: pass}}
  - {path: /deny, service: app, auth: none, max_body: 1MiB, waf: {over: deny}}
  - {path: /detect, service: app, auth: none, waf: {mode: detect}}
`)
	padding := strings.Repeat(" ", 16<<10)
	const document = `{"name":"x' OR 1=1--"}`
	words := strings.Repeat("good day ", 2000)
	part := func(more string) string {
		return "--b\r\nContent-Disposition: form-data; name=\"a\"" + more + "\r\n\r\n" + words + "\r\n--b--\r\n"
	}
	for _, c := range []struct {
		media, coding, body string
		isText              bool
	}{
		{"application/json", "", padding + document, true},
		{"application/json", "gzip", packed(t, "gzip", padding+document), true},
		{"application/json", "unknown", padding + document, true},
		{"", "", padding + document, true},
		{"", "", `{"a":"` + words + `"}`, true},
		{"", "", "pad=" + strings.Repeat("a", 16<<10) + "&q=x'+OR+1=1--", true},
		{"application/xml", "", "<a>" + padding + "</a>", true},
		{"application/x-www-form-urlencoded", "", "a=" + strings.Repeat("b+", 8000), true},
		{"text/plain", "", words, true},
		{"multipart/form-data; boundary=b", "", part(""), true},
		{"multipart/mixed; boundary=b", "", part(""), true},

		{"multipart/form-data; boundary=b", "", part(`; filename="a.txt"`), false},
		{"multipart/related; boundary=b", "", "--b\r\nContent-Type: text/csv\r\n\r\n" + words + "\r\n--b--\r\n", false},
		{"application/octet-stream", "", `{"a":"` + words + `"}`, false},
		{"multipart/related; boundary=b", "", "--b\nContent-Type: text/csv\n\n" + words + "\n--b--\n", false},
		{"", "", words, false},
		{"", "", strings.Repeat("level=info status=200\n", 1000), false},
		{"", "", "a=" + strings.Repeat("\x00\x01\xff", 6000), false},
	} {
		want := map[string]int{"/plain": 200, "/large": 200, "/pass": 200, "/detect": 200}
		if c.isText {
			want["/plain"], want["/inspected"], want["/deny"] = 413, 413, 413
		}
		var head []string
		if c.media != "" {
			head = append(head, "Content-Type: "+c.media)
		}
		if c.coding != "" {
			head = append(head, "Content-Encoding: "+c.coding)
		}
		for path, status := range want {
			for _, body := range []io.Reader{strings.NewReader(c.body), io.MultiReader(strings.NewReader(c.body))} {
				if a := g.do("POST", path, body, head...); a.StatusCode != status || status == 200 && a.body != c.body {
					t.Errorf("%s, %q, %T: status %d with %d bytes, want %d", path, head, body, a.StatusCode, len(a.body), status)
				}
			}
		}
	}
}

func TestNoMessageOfACallHidesItsJSON(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echoBody), `
waf: {mode: block, limits: {body: 32KiB}, engine: {time: 1m}}
routes: [{path: /*, service: app, auth: none}]
`)
	const attack = `"name":"x' OR 1=1--"}`
	deep := strings.Repeat("[", 10_100) + strings.Repeat("]", 10_100)
	for _, c := range []struct {
		what, media, message string
		passes               bool
	}{
		{"deep JSON", "application/grpc-web", `{"a":` + deep + "," + attack, false},
		{"padded JSON", "application/grpc-web+json", "{" + strings.Repeat(" ", 64<<10) + attack, false},
		{"Protobuf that begins like JSON", "application/grpc-web", "\n{" + strings.Repeat("a", 64<<10), true},
	} {
		body := string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(c.message)))) + c.message
		a := g.do("POST", "/a.B/C", strings.NewReader(body), "Content-Type: "+c.media)
		if (a.body == body) != c.passes {
			t.Errorf("%s: status %d with %d bytes, want it to pass: %v", c.what, a.StatusCode, len(a.body), c.passes)
		}
	}
}
