package proxy

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestTheMediaTypeOfGRPCKeepsNoMemberFromBeingRemoved(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			w.Write(body)
		}
	}), "routes: [{path: /*, service: app, auth: none, request: {body: {remove: [admin]}}}]\n")
	const object = `{"admin":true}`
	for body, passes := range map[string]bool{
		"\x00\x00\x00\x00\x7b" + strings.Repeat("x", 0x7b): true, // its length is a brace
		"AAAAAAA=": true, object: false, strings.Repeat(" ", 100_000) + object: false, "\xef\xbb\xbf" + object: false,
		"\x00" + strings.Join(strings.Split(object, ""), "\x00"): false, // UTF-16
	} {
		a := g.do(http.MethodPost, "/", strings.NewReader(body), "Content-Type: application/grpc")
		refused := a.Header.Get("Grpc-Status") != ""
		if refused == passes || passes && a.body != body {
			t.Errorf("%.20q: answer %v, the service got %.20q", body, a.Header, a.body)
		}
	}
}
