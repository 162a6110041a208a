package proxy

import (
	"io"
	"net/http"
	"testing"
)

// A service cancels a call at its deadline, and the client may notice that first. UNAVAILABLE would make it call again.
func TestAServiceThatBreaksOffACallGivesItAStatus(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/s/Begun" {
			w.Header().Set("Content-Type", "application/grpc")
			_, _ = io.WriteString(w, "message")
			_ = http.NewResponseController(w).Flush()
		}
		panic(http.ErrAbortHandler)
	}), `
routes: [{path: /*, service: app, auth: none}]
`)
	for _, path := range []string{"/s/Begun", "/s/Unanswered"} {
		for timeout, want := range map[string]string{"1n": "4", "9H": "14"} {
			a := g.do("POST", path, nil, "Content-Type: application/grpc", "Grpc-Timeout: "+timeout)
			got := a.Header.Get("Grpc-Status") + a.Trailer.Get("Grpc-Status")
			if got != want {
				t.Errorf("%s with %s: status %q, want %s; %v", path, timeout, got, want, a.Trailer)
			}
		}
	}
	for _, line := range g.lines() {
		if line["status"] != 502. || line["origin"] != "upstream-reset" {
			t.Errorf("the log has %v %v", line["status"], line["origin"])
		}
	}
}
