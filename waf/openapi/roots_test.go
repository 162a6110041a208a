package openapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

func TestThePlaceOfAMountedAPIIsNoRoot(t *testing.T) {
	const (
		api  = `{"openapi": "3.1.0", "servers": [{"url": "/api"}], "paths": {"/items": {"get": {}}}}`
		site = `{"openapi": "3.1.0", "paths": {"/about": {"get": {}}}}`
	)
	for _, c := range []struct {
		name, fetched string
		served        map[string]string
		want          []string
	}{
		{"a root", "/doc", map[string]string{"/doc": api}, []string{"/api"}},
		{"a root in the URL", "/api/doc", map[string]string{"/api/doc": api, "/doc": api}, []string{"/api"}},
		{"a mount", "/api/doc", map[string]string{"/api/doc": api}, nil},
		{"a mount in a site with a document", "/api/doc", map[string]string{"/api/doc": api, "/doc": site}, nil},
	} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if c.served[r.URL.Path] == "" {
				w.WriteHeader(http.StatusNotFound)
			}
			io.WriteString(w, c.served[r.URL.Path])
		}))
		t.Cleanup(service.Close)
		library := NewLibrary("", nil)
		s, err := library.Open(Location{Service: "s", URLs: []string{service.URL + c.fetched}})
		if err != nil {
			t.Fatal(err)
		}
		library.Use(s)
		library.refresh(t.Context(), time.Now())
		if got := s.Roots(); s.Document() == nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: roots %q, want %q; %v", c.name, got, c.want, library.Trouble(s))
		}
	}
}

func TestTheOtherDocumentIsFetchedRarelyUntilTheNamedOneChanges(t *testing.T) {
	const api = `{"openapi": "3.1.0", "servers": [{"url": "/api"}], "paths": {"/items": {"get": {}}}}`
	for status, want := range map[int]int64{200: 3, 404: 3, 503: 12} {
		var fetches atomic.Int64
		var deployed atomic.Bool
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case deployed.Load():
				io.WriteString(w, api+"\n")
			case r.URL.Path == "/api/doc":
				io.WriteString(w, api)
			default:
				fetches.Add(1)
				w.WriteHeader(status)
			}
		}))
		t.Cleanup(service.Close)
		library := NewLibrary("", nil)
		s, err := library.Open(Location{Service: "s", URLs: []string{service.URL + "/api/doc"}})
		if err != nil {
			t.Fatal(err)
		}
		library.Use(s)
		for range 12 {
			library.refresh(t.Context(), time.Now().Add(time.Hour))
		}
		if got := fetches.Load(); got != want {
			t.Errorf("status %d: %d fetches in 12 refreshes, want %d", status, got, want)
		}
		deployed.Store(true)
		library.refresh(t.Context(), time.Now().Add(time.Hour))
		if got := s.Roots(); !slices.Equal(got, []string{"/api"}) {
			t.Errorf("status %d: roots %q after a deployment, want /api", status, got)
		}
	}
}
