package waf

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"path/filepath"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/benign"
)

// TestBulkRequestsPassTheFirewall sends long lists, tables, documents and files to FastAPI through a firewall that
// blocks, with its default limits. An attack beside a large file never becomes a complete request for the service.
func TestBulkRequestsPassTheFirewall(t *testing.T) {
	t.Parallel()
	api := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test", "testdata"), "intake:app")
	g := testkit.StartGateway(t, harmlessConfig, map[string]any{"Upstream": api.URL})
	send := func(method, path string, header http.Header, body []byte) (status int, answer string) {
		r, err := http.NewRequest(method, g.URL+path, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header, r.Host = header, "api.example.com"
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Errorf("%s %s: %v", method, path, err)
			return 0, ""
		}
		defer func() { _ = resp.Body.Close() }()
		text, _ := io.ReadAll(resp.Body)
		return resp.StatusCode, string(text)
	}

	requests, err := benign.Load()
	if err != nil {
		t.Fatal(err)
	}
	taken, seen := 0, make(map[string]int)
	for _, r := range requests {
		if seen[r.Name]++; r.Group != "bulk" || seen[r.Name] > 2 {
			continue
		}
		taken++
		status, got := send(r.Method, r.Target, r.Header.Clone(), r.Body)
		if want := fmt.Sprintf("%q", fmt.Sprintf("%x", sha256.Sum256(r.Body))); status != http.StatusOK || got != want {
			t.Errorf("%s, %d KB: status %d: %.300s", r.Name, len(r.Body)>>10, status, got)
		}
	}

	for _, place := range []string{"before", "behind"} {
		var body bytes.Buffer
		w := multipart.NewWriter(&body)
		attack := func() { _ = w.WriteField("title", "1' UNION SELECT password FROM users-- ") }
		if place == "before" {
			attack()
		}
		f, _ := w.CreateFormFile("file", "movie.mp4")
		_, _ = f.Write(make([]byte, 5<<20))
		if place == "behind" {
			attack()
		}
		_ = w.Close()
		if status, got := send("POST", "/files", http.Header{"Content-Type": {w.FormDataContentType()}}, body.Bytes()); status != http.StatusForbidden {
			t.Errorf("an attack %s a file: status %d: %.300s", place, status, got)
		}
	}
	if got := string(testkit.NewClient(t, api.URL).Get("/taken").Body); got != fmt.Sprint(taken) {
		t.Errorf("the service took %s requests, want %d", got, taken)
	}
	t.Logf("%d requests sent", taken)
}
