package h1

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseResponseReadsWhatIsThere(t *testing.T) {
	var m Response
	err := ParseResponse([]byte("HTTP/1.1 404 Not here\r\nserver: x\r\nSet-Cookie: a=b\r\nset-cookie: c=d\r\nTransfer-Encoding: chunked\r\n\r\n"), "GET", &m, Limits{})
	if err != nil {
		t.Fatal(err)
	}
	if m.Status != 404 || m.Reason != "Not here" || m.Minor != 1 || m.Framing != chunked || m.Close {
		t.Errorf("got %+v", m)
	}
	want := http.Header{"Server": {"x"}, "Set-Cookie": {"a=b", "c=d"}}
	if diff := cmp.Diff(want, m.Header); diff != "" {
		t.Errorf("Header (-want +got):\n%s", diff)
	}
}

func TestParseResponseStatusLine(t *testing.T) {
	good := map[string]struct {
		status int
		reason string
		close  bool
	}{
		"HTTP/1.1 200 OK":   {200, "OK", true}, // no framing: the body ends with the connection
		"HTTP/1.1 200 ":     {200, "", true},
		"HTTP/1.1 200":      {200, "", true},
		"HTTP/1.0 204 OK":   {204, "OK", true},
		"HTTP/1.1 204 a\tb": {204, "a\tb", false},
		"HTTP/1.1 599 \xff": {599, "\xff", true},
		"HTTP/1.1 999 A":    {999, "A", true},
	}
	for line, want := range good {
		var m Response
		err := ParseResponse([]byte(line+"\r\n\r\n"), "GET", &m, Limits{})
		if err != nil || m.Status != want.status || m.Reason != want.reason || m.Close != want.close {
			t.Errorf("%q: %d %q close %v, %v, want %+v", line, m.Status, m.Reason, m.Close, err, want)
		}
	}
	for _, line := range []string{
		"", "HTTP/1.1", "HTTP/1.1 ", "HTTP/1.1 20", "HTTP/1.1 2000", "HTTP/1.1 +20 OK", "HTTP/1.1 099 A",
		"HTTP/1.1\t200 OK", "HTTP/1.1 200\tOK",
		"http/1.1 200 OK", "HTTP/0.9 200 OK", "ICY 200 OK", "HTTP/11 200 OK", " HTTP/1.1 200 OK",
	} {
		var m Response
		if err := ParseResponse([]byte(line+"\r\n\r\n"), "GET", &m, Limits{}); err == nil {
			t.Errorf("%q is accepted as %d %q", line, m.Status, m.Reason)
		}
	}
}

// RFC 9112 §2.2, §5.1, §5.2, §6.1, §6.3 and RFC 9110 §5.5, §8.6 say what a proxy may or must repair. curl,
// nginx and HAProxy handle most of these cases alike.
func TestParseResponseRepairsWhatServicesGetWrong(t *testing.T) {
	five := Framing{Sized, 5}
	for name, c := range map[string]struct {
		fields  string
		header  http.Header
		framing Framing
		close   bool
	}{
		"space before the colon": {
			"X-A : 1\r\nContent-Length \t: 5\r\n", http.Header{"X-A": {"1"}, "Content-Length": {"5"}}, five, false,
		},
		"bare line feeds": {"X-A: 1\nContent-Length: 5\n", http.Header{"X-A": {"1"}, "Content-Length": {"5"}}, five, false},
		"folded": {
			"X-A: 1\r\n\t2 \r\n  3\r\nX-B:\r\n 4\r\n \r\nContent-Length: 0\r\n",
			http.Header{"X-A": {"1 2 3"}, "X-B": {"4"}, "Content-Length": {"0"}}, noBody, false,
		},
		"control characters": {
			"X-A: a\x00b\rc\x7f\r\nContent-Length: 0\r\n",
			http.Header{"X-A": {"a b c"}, "Content-Length": {"0"}}, noBody, false,
		},
		"one length, two lines": {
			"Content-Length: 5\r\ncontent-length: 5\r\n", http.Header{"Content-Length": {"5"}}, five, false,
		},
		"one length in a list":    {"Content-Length: 5, 5\r\n", http.Header{"Content-Length": {"5"}}, five, false},
		"coding and length":       {"Content-Length: 5\r\nTransfer-Encoding: chunked\r\n", http.Header{}, chunked, true},
		"coding, space and colon": {"Transfer-Encoding : chunked\r\n", http.Header{}, chunked, false},
	} {
		var m Response
		err := ParseResponse([]byte("HTTP/1.1 200 OK\r\n"+c.fields+"\r\n"), "GET", &m, Limits{})
		if err != nil || m.Framing != c.framing || m.Close != c.close {
			t.Errorf("%s: %+v, close %v, %v, want %+v, %v", name, m.Framing, m.Close, err, c.framing, c.close)
		}
		if diff := cmp.Diff(c.header, m.Header); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	var old Response
	head := "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n"
	err := ParseResponse([]byte(head), "GET", &old, Limits{})
	if err != nil || old.Framing != chunked || !old.Close {
		t.Errorf("chunks in HTTP/1.0: %+v, close %v, %v", old.Framing, old.Close, err)
	}
	for name, fields := range map[string]string{
		"two lengths": "Content-Length: 5\r\nContent-Length: 6\r\n", "two in a list": "Content-Length: 5, 6\r\n",
		"nothing to continue": " X-A: 1\r\n", "space in a name": "X A: 1\r\n", "no colon": "X-A\r\n", "no name": " : 1\r\n",
	} {
		if err := ParseResponse([]byte("HTTP/1.1 200 OK\r\n"+fields+"\r\n"), "GET", new(Response), Limits{}); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

// nginx 1.22 and HAProxy 2.6 pass these on.
func TestSloppyStatusLinesAreRead(t *testing.T) {
	for line, reason := range map[string]string{
		"HTTP/2.0 404 Gone": "Gone", "HTTP/1.2 404 Gone": "Gone", "HTTP/1.1  404 Gone": "Gone", "\r\nHTTP/1.1 404 Gone": "Gone",
		"HTTP/1.1 404 a\x00b\rc": "a b c", "HTTP/1.1 404": "",
	} {
		var r Reader
		r.Reset(strings.NewReader(line + "\r\nContent-Length: 0\r\n\r\n"))
		var m Response
		head, err := r.ReadResponseHead(Limits{})
		if err == nil {
			err = ParseResponse(head, "GET", &m, Limits{})
		}
		if err != nil || m.Status != 404 || m.Reason != reason || m.Close {
			t.Errorf("%q: %d %q, close %v, %v", line, m.Status, m.Reason, m.Close, err)
		}
	}
}
