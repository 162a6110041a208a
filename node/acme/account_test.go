package acme

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/conf"
)

func TestAResponseOfTheCAIsBounded(t *testing.T) {
	ca := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"newOrder":"`+strings.Repeat("a", maxResponseBytes)+`"}`)
	}))
	defer ca.Close()
	client := &acmeClient{setup: &setup{ACME: conf.ACME{URL: ca.URL}}}
	defer client.close()
	if _, _, err := client.directory(t.Context()); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("the error is %v", err)
	}
}
