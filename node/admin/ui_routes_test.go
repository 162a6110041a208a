package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A browser is redirected to the page. A script still gets a 404.
func TestTheRootRedirectsBrowsersToThePage(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for accept, want := range map[string]int{"text/html,application/xhtml+xml;q=0.9,*/*;q=0.8": http.StatusFound, "*/*": http.StatusNotFound, "": http.StatusNotFound} {
		r := httptest.NewRequest(http.MethodGet, "http://127.0.0.1:9090/", nil)
		r.Header.Set("Accept", accept)
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("Accept: %s: %d, want %d", accept, w.Code, want)
		}
	}
}
