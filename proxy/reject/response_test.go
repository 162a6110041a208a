package reject

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// The expected values are from RFC 9457, gRPC's PROTOCOL-HTTP2 and the Connect protocol.
func TestARejectionHasTheFormThatItsClientReads(t *testing.T) {
	rej := &Rejection{Code: QuotaExceeded, Retry: 1500 * time.Millisecond, Cause: errors.New("private")}
	for _, c := range []struct {
		field, value string
		status       int
		media, has   string
	}{
		{"Accept", "*/*", 429, "application/problem+json", `"status":429`},
		{"Accept", "text/html,*/*;q=0.8", 429, "text/html; charset=utf-8", "2 seconds"},
		{"Content-Type", "application/grpc+proto", 200, "application/grpc+proto", "Grpc-Status:[8]"},
		{"Content-Type", "application/connect+json", 200, "application/connect+json", `{"error":{"code":"resource_exhausted"`},
		{"Connect-Protocol-Version", "1", 429, "application/json", `{"code":"resource_exhausted"`},
	} {
		r, w := httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
		r.Header.Set(c.field, c.value)
		response := rej.Prepare(w.Header(), Request{HTTP: r, ID: "id", Start: time.Now()}, nil)
		n := response.Write(w)
		h, all := w.Header(), fmt.Sprint(w.Header(), w.Body)
		if w.Code != c.status || h.Get("Content-Type") != c.media || !strings.Contains(all, c.has) {
			t.Errorf("%s: %d %s, want %d %s with %s", c.value, w.Code, all, c.status, c.media, c.has)
		}
		if h.Get("Retry-After") != "2" || n != w.Body.Len() || strings.Contains(all, "private") {
			t.Errorf("%s: %d bytes are counted of %s; want Retry-After 2, and no cause", c.value, n, all)
		}
	}
}
