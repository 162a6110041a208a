package ui

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"
)

// maxBytes is how much a browser may have to load, compressed, before it shows the first page.
const maxBytes = 200_000

func get(t *testing.T, address string) *http.Response {
	t.Helper()
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, address, nil)
	r.Header.Set("Accept-Encoding", "gzip")
	Handler().ServeHTTP(w, r)
	return w.Result()
}

func TestThePageIsSmall(t *testing.T) {
	sum := 0
	for name, f := range embedded() {
		if name != "licenses.txt" {
			sum += len(f.zipped)
		}
	}
	t.Logf("%d bytes in all", sum)
	if sum > maxBytes {
		t.Errorf("%d bytes, at most %d", sum, maxBytes)
	}
}

func TestEveryAddressIsThePage(t *testing.T) {
	for _, address := range []string{"/ui/", "/ui/tenants/acme?range=1h", "/ui/tenants/a%2Fb", "/ui/index.html"} {
		r := get(t, address)
		zipped, err := gzip.NewReader(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		page, err := io.ReadAll(zipped)
		if err != nil {
			t.Fatal(err)
		}
		if r.StatusCode != 200 || !strings.HasPrefix(string(page), "<!doctype html>") {
			t.Errorf("%s: %d %.40s", address, r.StatusCode, page)
		}
		if csp := r.Header.Get("Content-Security-Policy"); !strings.Contains(csp, "default-src 'none'") || strings.Contains(csp, "unsafe") {
			t.Errorf("%s: Content-Security-Policy: %s", address, csp)
		}
		if kept := r.Header.Get("Cache-Control"); strings.Contains(kept, "immutable") {
			t.Errorf("%s: an old page would ask for scripts that are gone: Cache-Control: %s", address, kept)
		}
		for _, asset := range regexp.MustCompile(`/ui/assets/[^"]+`).FindAllString(string(page), -1) {
			r := get(t, asset)
			if r.StatusCode != 200 || !strings.Contains(r.Header.Get("Cache-Control"), "immutable") || r.Header.Get("Content-Type") != types[path.Ext(asset)] {
				t.Errorf("%s: %d %v", asset, r.StatusCode, r.Header)
			}
		}
	}
	if r := get(t, "/ui/assets/app-OLD.js"); r.StatusCode != http.StatusNotFound {
		t.Errorf("a script that is gone: %d; a browser would run the page as one", r.StatusCode)
	}
}
