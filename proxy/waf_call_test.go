package proxy

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/proxy/wire/envelope"
)

const (
	goodMessage = `{"note":"a garden chair"}`
	badMessage  = `{"note":"1' UNION SELECT password FROM users--"}`
)

// enveloped returns messages as the body of a call.
func enveloped(flags byte, texts ...string) string {
	var b []byte
	for _, text := range texts {
		b = append(binary.BigEndian.AppendUint32(append(b, flags), uint32(len(text))), text...)
	}
	return string(b)
}

// widened returns ASCII in big-endian units of several bytes, which begin with a zero as an envelope does.
func widened(text string, width int) string {
	var b strings.Builder
	for _, c := range text {
		b.WriteString(strings.Repeat("\x00", width-1) + string(c))
	}
	return b.String()
}

// What a body is decides how it is inspected, not what it is called. No attack reaches the service, and detect
// reports what block refuses.
func TestBodiesWithTheMediaTypesOfCalls(t *testing.T) {
	large := `{"note":"` + strings.Repeat("good day ", 600) + `"}`
	text := func(body string) string { return base64.StdEncoding.EncodeToString([]byte(body)) }
	const passes, asCall, asRequest = "passes", "is refused as a call", "is refused with 403"
	cases := []struct{ what, media, body, want string }{
		{"JSON", "grpc", badMessage, asRequest},
		{"JSON", "grpc+json", badMessage, asRequest},
		{"JSON", "grpc-web+proto", " \n" + badMessage, asRequest},
		{"JSON", "grpc-web-text", badMessage, asRequest},
		{"JSON", "connect+json", badMessage, asRequest},
		{"JSON", "x-protobuf", badMessage, asRequest},
		{"harmless JSON", "grpc", goodMessage, passes},
		{"UTF-16", "grpc", widened(badMessage, 2), asRequest},
		{"UTF-32", "grpc", widened(badMessage, 4), asRequest},
		{"Protobuf", "grpc", enveloped(0, "\x0a\x09' OR 1=1--", "", "\x0a\x22"+strings.Repeat("a", 0x22)), passes},
		{"Protobuf with the length of UTF-32", "grpc", enveloped(0, "\x0a\xfd\x43"+strings.Repeat("\x00", 0x21fd)), passes},
		{"messages", "connect+json", enveloped(0, goodMessage, "{}", "", goodMessage), passes},
		{"a second message", "connect+json", enveloped(0, goodMessage, badMessage), asCall},
		{"a message", "grpc", enveloped(0, badMessage), asCall},
		{"a broken message", "grpc+json", enveloped(0, badMessage[:len(badMessage)-1]), asCall},
		{"a message that is cut off", "grpc+json", enveloped(0, badMessage+"  ")[:envelope.Size+len(badMessage)], asCall},
		{"a compressed message", "grpc+json", enveloped(1, packed(t, "gzip", goodMessage)), passes},
		{"a compressed message", "grpc+json", enveloped(1, packed(t, "gzip", badMessage)), asCall},
		{"a message that is not compressed", "grpc+json", enveloped(1, badMessage), asCall},
		{"Base64", "grpc-web-text+json", text(enveloped(0, goodMessage)), passes},
		{"Base64", "grpc-web-text+json", text(enveloped(0, "{}")) + text(enveloped(0, badMessage)), asCall},
		{"a large message", "connect+json", enveloped(0, large, goodMessage), passes},
		{"a large message", "connect+json", enveloped(0, badMessage[:len(badMessage)-1]+","+large[1:]), asCall},
	}
	for _, mode := range []string{"block", "detect"} {
		got := make(chan string, 4*len(cases))
		g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got <- string(body)
			_, _ = w.Write(body)
		}), `
waf: {mode: `+mode+`, limits: {body: 4KiB}, engine: {concurrency: 100, time: 1m}}
routes: [{path: /*, service: app, auth: none, max_body: 1MiB}] # so the beginning of a large message is inspected
`)
		for i, c := range cases {
			for _, body := range []io.Reader{strings.NewReader(c.body), struct{ io.Reader }{strings.NewReader(c.body)}} {
				a := g.do("POST", fmt.Sprint("/", i), body, "Content-Type: application/"+c.media, "Grpc-Encoding: gzip",
					"Host: api.example.com", "Accept: */*", "User-Agent: grpc-go/1.70.0")
				is := fmt.Sprintf("gets %d %.100q", a.StatusCode, a.body)
				switch {
				case a.StatusCode == 200 && a.body == c.body:
					is = passes
				case a.StatusCode == 403:
					is = asRequest
				case a.Header.Get("Grpc-Status") == "7", strings.Contains(a.body, "permission_denied"):
					is = asCall
				}
				if mode == "block" && is != c.want || mode == "detect" && is != passes {
					t.Errorf("%s: %s as %s %s", mode, c.what, c.media, is)
				}
			}
		}
		lines := g.lines()
		for _, l := range lines {
			var i int
			_, _ = fmt.Sscanf(l["path"].(string), "/%d", &i)
			w, _ := l["waf"].(map[string]any)
			if found := w != nil && len(w["rules"].([]any)) > 0; found != (cases[i].want != passes) || found && w["action"] != mode {
				t.Errorf("%s: %s as %s is logged as %v", mode, cases[i].what, cases[i].media, w)
			}
		}
		if len(lines) != 2*len(cases) {
			t.Errorf("%s: %d lines in the access log, want %d", mode, len(lines), 2*len(cases))
		}
		for range len(got) {
			if body := <-got; mode == "block" && strings.Contains(body, "UNION") {
				t.Errorf("the service got %.100q", body)
			}
		}
	}
}

// A client may wait for the response before its first message, and for the response to each message before the next.
func TestTwoWayCallsFlow(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.EnableFullDuplex()
		w.Header().Set("Content-Type", r.Header.Get("Content-Type"))
		for b := make([]byte, 1<<10); control.Flush() == nil; {
			n, err := r.Body.Read(b)
			if _, _ = w.Write(b[:n]); err != nil {
				return
			}
		}
	}), `
waf: {mode: block, engine: {time: 1m}}
routes: [{path: /*, service: app, auth: none}]
`)
	h2c := new(http.Protocols)
	h2c.SetUnencryptedHTTP2(true)
	front := httptest.NewUnstartedServer(g.listenerHandler(":0"))
	front.Config.Protocols = h2c
	front.Start()
	defer front.Close()
	client := http.Client{Transport: &http.Transport{Protocols: h2c}}
	defer client.CloseIdleConnections()
	for media, message := range map[string]string{"connect+json": goodMessage, "connect+proto": "\x0a\x05chair", "grpc": "\x08\x01"} {
		in, out := io.Pipe()
		r, err := http.NewRequestWithContext(t.Context(), "POST", front.URL+"/a.B/Chat", in)
		if err != nil {
			t.Fatal(err)
		}
		r.Host, r.Header = "api.example.com", http.Header{"Content-Type": {"application/" + media}, "Accept": {"*/*"}}
		want := enveloped(0, message)
		a, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			_, _ = io.WriteString(out, want)
			got := make([]byte, len(want))
			if _, err := io.ReadFull(a.Body, got); err != nil || string(got) != want {
				t.Fatalf("%s: answer %d is %q, %v", media, i, got, err)
			}
		}
		_, _ = io.WriteString(out, enveloped(0, badMessage))
		if rest, _ := io.ReadAll(a.Body); len(rest) > 0 {
			t.Errorf("%s: after an attack, the service has answered %q", media, rest)
		}
		if status := a.Trailer.Get("Grpc-Status"); media == "grpc" && status != "7" {
			t.Errorf("the call ends with the status %q, want 7", status)
		}
		_, _ = a.Body.Close(), out.Close()
	}
	client.CloseIdleConnections()
	front.Close()
	for _, l := range g.lines() {
		if l["origin"] != "blocked" || l["waf"] == nil {
			t.Errorf("the access log says %v", l)
		}
	}
}
