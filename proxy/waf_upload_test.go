package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// The files of a form may be larger than what is inspected. An attack in its fields is refused wherever they stand, and
// the service gets no complete request with one.
func TestFormsWithLargeFiles(t *testing.T) {
	complete := make(chan string, 100)
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			complete <- string(body)
		}
		fmt.Fprint(w, len(body))
	}), `
waf: {mode: block, limits: {body: 64KiB}, engine: {time: 1m}}
routes: [{path: /*, service: app, auth: none}]
`)
	const border, sqli = "----WebKitFormBoundary7MA4YWxkTrZu0gW", "1' UNION SELECT password FROM users--"
	field := func(value string) string {
		return "--" + border + "\r\nContent-Disposition: form-data; name=\"title\"\r\n\r\n" + value + "\r\n"
	}
	file := "--" + border + "\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.sql\"\r\nContent-Type: text/plain\r\n\r\n" +
		strings.Repeat(sqli+"\n", 20_000) + "\r\n"
	end := "--" + border + "--\r\n"
	head := []string{"Content-Type: multipart/form-data; boundary=" + border, "Host: api.example.com", "Accept: */*", "User-Agent: python-httpx/0.27.0"}
	requests := []struct {
		what, body string
		status     int
		logged     string // action and limit in the access log
	}{
		{"a file", file + end, 200, "<nil> <nil>"},
		{"a file between fields", field("Spring") + file + field("Summer") + end, 200, "<nil> <nil>"},
		{"an attack before a file", field(sqli) + file + end, 403, "block <nil>"},
		{"an attack behind a file", file + field(sqli) + end, 403, "block <nil>"},
		{"an attack behind two files", file + file + field(sqli) + end, 403, "block <nil>"},
		{"a long field", field(strings.Repeat("good day ", 20_000)) + end, 413, "block body"},
	}
	for i, c := range requests {
		for _, known := range []bool{true, false} { // whether the length is known
			var body io.Reader = strings.NewReader(c.body)
			if !known {
				body = struct{ io.Reader }{body}
			}
			a := g.do("POST", fmt.Sprint("/", i), body, head...)
			if a.StatusCode != c.status {
				t.Errorf("%s, known length %v: status %d, want %d: %s", c.what, known, a.StatusCode, c.status, a.body)
			}
			if c.status == 200 {
				if got := <-complete; got != c.body {
					t.Errorf("%s: the service got %d bytes of %d", c.what, len(got), len(c.body))
				}
			}
		}
	}
	g.get("/") // is answered after the previous request on the connection has ended
	if len(complete) != 1 {
		t.Errorf("the service got %d complete requests with an attack", len(complete)-1)
	}
	seen := 0
	for _, l := range g.lines() {
		i, err := strconv.Atoi(strings.TrimPrefix(l["path"].(string), "/"))
		if err != nil {
			continue
		}
		seen++
		w, _ := l["waf"].(map[string]any)
		if got := fmt.Sprint(w["action"], " ", w["limit"]); got != requests[i].logged {
			t.Errorf("%s: the access log says %v, want %s", requests[i].what, l["waf"], requests[i].logged)
		}
	}
	if seen != 2*len(requests) {
		t.Errorf("%d lines in the access log, want %d", seen, 2*len(requests))
	}
}
