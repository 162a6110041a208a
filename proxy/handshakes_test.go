package proxy

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/proxy/wire/httpserver"
)

// handshakeFixture is a listener whose handshakes a test reports.
type handshakeFixture struct {
	*Listeners
	log     textLog
	observe func(*httpserver.Handshake)
}

func newHandshakeFixture() *handshakeFixture {
	f := new(handshakeFixture)
	f.Listeners = NewListeners(new(Gateway), Sockets{}, slog.New(slog.NewJSONHandler(lineWriter{&f.log}, nil)))
	f.open[":443"] = newListener(conf.Listener{Address: ":443"}, nil, nil, newHandshakes())
	f.observe = f.observeHandshakes(f.open[":443"])
	return f
}

func (f *handshakeFixture) end(n int, failure httpserver.HandshakeFailure) {
	for range n {
		f.observe(&httpserver.Handshake{Remote: "192.0.2.7:40000", Failure: failure, Err: errors.New("why")})
	}
}

// after lets some seconds pass, and returns the problem.
func (f *handshakeFixture) after(seconds int) (problem string) {
	for range seconds {
		time.Sleep(time.Second)
		problem = ""
		if err := f.HandshakeTrouble(time.Now()); err != nil {
			problem = err.Error()
		}
	}
	return problem
}

func TestRejectedHandshakesAreAProblemWhileTheyAreManyAndMost(t *testing.T) {
	type counts = map[httpserver.HandshakeFailure]int
	const success = 0
	for name, c := range map[string]struct {
		ended counts
		want  string
	}{
		"19":                   {counts{httpserver.ClientAlert: 19}, ""},
		"20":                   {counts{httpserver.ClientAlert: 20}, "at :443, most TLS handshakes fail (client_alert)"},
		"as many as succeed":   {counts{httpserver.ClientAlert: 30, success: 30}, ""},
		"one more":             {counts{httpserver.ClientAlert: 31, success: 30}, "(client_alert)"},
		"20 of two reasons":    {counts{httpserver.ClientAlert: 9, httpserver.NoVersion: 11}, "(no_version)"},
		"checks and leavers":   {counts{httpserver.NoHello: 99, httpserver.ClientLeft: 99, httpserver.TimedOut: 99}, ""},
		"20 among many checks": {counts{httpserver.NoHello: 99, httpserver.PlainHTTP: 20}, "(plain_http)"},
		"a new balancer":       {counts{httpserver.ProxyHeader: 20}, "192.0.2.7 sends a PROXY header"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newHandshakeFixture()
			f.end(1000, success) // of an earlier minute
			f.after(90)
			for failure, n := range c.ended {
				f.end(n, failure)
			}
			if got := f.after(59); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("%s: got the problem %q, want %q", name, got, c.want)
			}
			if got := f.after(2); got != "" {
				t.Errorf("%s: after a minute, the problem is still %q", name, got)
			}
			if n := len(f.open[":443"].handshakes.past); n > 61 {
				t.Errorf("%s: %d counts are kept, want those of a minute", name, n)
			}
		})
	}
}

func TestTheHandshakesOfHealthChecksAreNoSuccesses(t *testing.T) {
	for name, c := range map[string]struct {
		path             string
		keepAlive, http2 bool
		clients          int // whose handshakes succeed, beside 20 that are rejected
		want             bool
	}{
		"a connection for each check":       {path: "/readyz", want: true},
		"the same over HTTP/2":              {path: "/healthz", http2: true, want: true},
		"as many clients succeed":           {path: "/readyz", clients: 20},
		"checks with keep-alive":            {path: "/readyz", keepAlive: true, clients: 20},
		"checks with keep-alive and HTTP/2": {path: "/readyz", keepAlive: true, http2: true, clients: 20},
		"other requests":                    {path: "/api/200"},
	} {
		t.Run(name, func(t *testing.T) {
			s, f := newSecuredSite(t), newHandshakeFixture()
			o := newListener(s.live().doc.Listeners[0], nil, nil, f.open[":443"].handshakes)
			o.conf.TLS = new(conf.TLS)
			o.tls.Store(s.server)
			server, socket := s.listeners.newServer(o), must.Get(net.Listen("tcp", "127.0.0.1:0"))
			server.IsProxy = nil
			go server.Serve(socket)
			defer server.Close()

			client := &http.Transport{TLSClientConfig: s.client.Clone(), ForceAttemptHTTP2: c.http2}
			client.DisableKeepAlives = !c.keepAlive
			defer client.CloseIdleConnections()
			for range 30 {
				r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+socket.Addr().String()+c.path, nil))
				response := must.Get(client.RoundTrip(r))
				must.Get(io.ReadAll(response.Body))
				response.Body.Close()
			}
			f.end(c.clients, 0)
			f.end(20, httpserver.ClientAlert)
			if got := f.HandshakeTrouble(time.Now()); (got != nil) != c.want {
				t.Errorf("got the problem %v, want one: %v", got, c.want)
			}
		})
	}
}

func TestEachReasonOfARejectionHasItsOwnWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newHandshakeFixture()
		for failure := range httpserver.HandshakeFailures {
			f.end(50, failure)
		}
		time.Sleep(10 * time.Minute)
		f.end(1, httpserver.ClientAlert)
		text := f.log.text()
		for reason, want := range map[string]int{
			"no_hello": 0, "client_left": 0, "timeout": 0, "client_alert": 2, "client_certificate": 1, "no_version": 1,
			"no_cipher": 1, "plain_http": 1, "untrusted_proxy": 1, "other": 1,
		} {
			if got := strings.Count(text, fmt.Sprintf(`"client_ip":"192.0.2.7","reason":%q`, reason)); got != want {
				t.Errorf("got %d warnings of %s, want %d", got, reason, want)
			}
		}
		if !strings.Contains(text, `"suppressed":49`) || strings.Contains(text, `"msg":""`) {
			t.Errorf("a warning lacks its message, or how many were suppressed:\n%s", text)
		}
	})
}

func TestAClientsTextInAWarningIsShort(t *testing.T) {
	f := newHandshakeFixture()
	long := strings.Repeat("A\n\xff", 20_000)
	f.observe(&httpserver.Handshake{
		Remote: "192.0.2.7:40000", ServerName: long, Failure: httpserver.OtherRejection, Err: errors.New(long),
	})
	if text := f.log.text(); len(text) > 2000 || strings.Count(text, "\n") != 1 || !strings.Contains(text, `"name":"a\n`) {
		t.Errorf("got %d bytes, want one short line with the name: %.2000s", len(text), text)
	}
}

func TestAListenerWithoutTLSNamesThePeerOfAProxyHeader(t *testing.T) {
	const request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	for sent, isHeader := range map[string]bool{
		"PROXY TCP4 198.51.100.7 192.0.2.1 40000 80\r\n" + request:                                   true,
		"\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc6\x33\x64\x07\xc0\x00\x02\x01\x9c@\x00P" + request: true,
		"PROXY / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n":                                             false,
		"\r\n\r\n" + request: false,
	} {
		g := newFixture(t, http.HandlerFunc(seen), "")
		socket, log := must.Get(net.Listen("tcp", "127.0.0.1:0")), new(textLog)
		listeners := NewListeners(g.Gateway, Sockets{Listen: func(string, string) (net.Listener, error) { return socket, nil }},
			slog.New(slog.NewJSONHandler(lineWriter{log}, nil)))
		reload(t, listeners, g.live().doc.Listeners[0])
		c := must.Get(net.Dial("tcp", socket.Addr().String()))
		must.Get(io.WriteString(c, sent))
		response := string(must.Get(io.ReadAll(c)))
		c.Close()
		listeners.Drain(t.Context(), 0)
		isNamed := strings.Contains(log.text(), `"client_ip":"127.0.0.1","reason":"untrusted_proxy"`)
		isLogged := strings.Contains(fmt.Sprint(g.lines()), "PROXY header")
		if !strings.HasPrefix(response, "HTTP/1.1 400 ") || isNamed != isHeader || isLogged != isHeader {
			t.Errorf("%q: got %.12q, a warning: %v, in the access log: %v; want 400 and %v", sent, response, isNamed, isLogged, isHeader)
		}
	}
}
