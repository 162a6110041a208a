package upstream

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// tellsUpgrade declines every upgrade, and responds with the offered protocol and the body.
func tellsUpgrade(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%s|%s", r.Header.Get("Upgrade"), body)
}

func TestAnUpgradeIsOfferedOnlyWithASingleLineOfBody(t *testing.T) {
	e := endpointOf(t, serve(t, tellsUpgrade))
	for body, offered := range map[string]bool{
		"": true, "x": true, "\n": true, "x\r": true, `{"Detach":false,"Tty":false}` + "\n": true,
		strings.Repeat("x", maxBufferedBody): true,

		"\n\n": false, "x\r\n": false, "x\ry": false, "\nx": false, "GET /admin HTTP/1.1\n\n": false,
		strings.Repeat("x", maxBufferedBody-2) + "\nx": false,
		strings.Repeat("x", maxBufferedBody+1):         false, // it is streamed
	} {
		out := post(strings.NewReader(body), int64(len(body)))
		out.Upgrade = "tcp"
		want := "|" + body
		if offered {
			want = "tcp" + want
		}
		if _, got := fetch(t, e, out); got != want {
			t.Errorf("%.40q: the upstream got %.50q, want %.50q", body, got, want)
		}
	}
}

// endOfHead matches a line and an empty one, with the line ends that any server accepts.
var endOfHead = regexp.MustCompile(`[^\r\n](\n\n|\r\r|\n\r|\r\n[\r\n])`)

// The upstream may begin to parse anywhere in the body of an upgrade, so no part of that may hold a whole head.
func TestInvariant10_NoPartOfAnUpgradesBodyIsARequest(t *testing.T) {
	e := endpointOf(t, serve(t, tellsUpgrade))
	random := rand.New(rand.NewPCG(1, 0))
	parts := []string{"GET /admin HTTP/1.1", "Host: a", "\r\n", "\n", "\r", "{}", strings.Repeat("x", 20000)}
	offers, heads := 0, 0
	for range 500 {
		var body string
		for range 1 + random.IntN(5) {
			body += parts[random.IntN(len(parts))]
		}
		out := post(strings.NewReader(body), int64(len(body)))
		out.Method = []string{"GET", "OPTIONS", "POST", "DELETE"}[random.IntN(4)]
		out.Upgrade = "example/1"
		switch random.IntN(6) {
		case 0:
			out.BodyLength = -1
		case 1:
			out.Expect = true
		}
		_, got := fetch(t, e, out)
		protocol, arrived, _ := strings.Cut(got, "|")
		if arrived != body {
			t.Fatalf("%.60q has arrived as %.60q", body, arrived)
		}
		hasHead := endOfHead.MatchString(body)
		if hasHead && protocol != "" {
			t.Errorf("%s offers an upgrade with the body %.60q", out.Method, body)
		}
		if hasHead {
			heads++
		}
		if protocol != "" {
			offers++
		}
	}
	if offers == 0 || heads == 0 {
		t.Errorf("%d requests have offered an upgrade, and %d bodies had a head; want some of each", offers, heads)
	}
}

func TestAConnectionEndsWithADeclinedUpgrade(t *testing.T) {
	const sized, chunked = "Content-Length: 2\r\n\r\nok", "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n"
	for _, c := range []struct {
		name, status, rest, body, credential string
		reused                               bool
	}{
		{name: "a response with a length", status: "200 OK", rest: sized},
		{name: "a response in chunks", status: "404 Not Found", rest: chunked},
		{name: "no content", status: "204 No Content", rest: "\r\n"},
		{name: "a body of one line", status: "200 OK", rest: sized, body: "GET /admin?"},
		{name: "a 401", status: "401 Unauthorized", rest: sized},
		{name: "a login with a body", status: "401 Unauthorized", rest: sized, body: "x", credential: "NTLM a"},
		{name: "the end of a login", status: "200 OK", rest: sized, credential: "NTLM a"},

		{name: "the challenge of a login", status: "401 Unauthorized", rest: sized, credential: "NTLM a", reused: true},
		{name: "an upgrade that is not offered", status: "200 OK", rest: sized, body: "two\nlines", reused: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := endpointOf(t, script(t, func(n int, conn *net.TCPConn, r *bufio.Reader) {
				for readRequest(r) != nil {
					fmt.Fprintf(conn, "HTTP/1.1 %s\r\nKeep-Alive: timeout=60\r\nNumber: %d\r\n%s", c.status, n, c.rest)
				}
			}))
			var pinned PinnedConns
			defer pinned.Close()
			first, second := upgrade(), get("/")
			first.Body, first.BodyLength = strings.NewReader(c.body), int64(len(c.body))
			if c.credential != "" {
				first.Header = http.Header{"Authorization": {c.credential}}
				first.PinnedConns, second.PinnedConns = &pinned, &pinned
			}
			fetch(t, e, first)
			in, _ := fetch(t, e, second)
			if reused := in.Header.Get("Number") == "0"; reused != c.reused {
				t.Errorf("the connection is used again: %t, want %t", reused, c.reused)
			}
		})
	}
}
