package proxy

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

const modelsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", encoded_slash: keep}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000}}
services: {api: {upstreams: ["{{.Upstream}}"], openapi: {file: "{{.Document}}", validate: enforce, undocumented: pass}}}
routes: [{path: /api/*, strip: /api, service: api, auth: none}]
`

// judgedRequest is a request with the status that FastAPI gives it.
type judgedRequest struct {
	status         int
	method, target string
	option         testkit.Option
}

func judgedRequests() []judgedRequest {
	const form = "application/x-www-form-urlencoded"
	plain := func(*http.Request) {}
	fields := func(h http.Header) testkit.Option { return func(r *http.Request) { r.Header = h } }
	multipart := func(text string) testkit.Option { return testkit.Body("multipart/form-data; boundary=b", []byte(text)) }
	file := func(name, text string) testkit.Option {
		head := "Content-Disposition: form-data; name=" + name + "; filename=a.json"
		return multipart("--b\r\n" + head + "\r\n\r\n" + text + "\r\n--b--\r\n")
	}
	noChunks := func(r *http.Request) {
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		r.Body = io.NopCloser(strings.NewReader(""))
		r.ContentLength = -1
	}
	requests := []judgedRequest{
		{200, "POST", "/choices", plain},
		{200, "POST", "/choices", testkit.Body(form, nil)},
		{200, "POST", "/choices", noChunks},
		{422, "POST", "/choices", testkit.Body(form, []byte("news=perhaps"))},
		{200, "GET", "/headers", fields(http.Header{"X-Count": {"1"}, "X-Shop": {"a"}})},
		{422, "GET", "/headers", fields(http.Header{"X-Count": {"1"}})},
		{200, "POST", "/uploads", file("files", `[{"a": 1}, [2], null]`)},
		{200, "POST", "/uploads", file("files", `{"a": 1}`)},
		{422, "POST", "/uploads", file("other", `[]`)},
		{422, "POST", "/uploads", plain},
	}
	for _, path := range []string{
		"/shop/items", "/shop%2Fitems", "/shop%2fitems", "/api/shop/items", "/api%2Fshop/items",
		"/files//home/ann/notes.txt", "/files/https://a.example/page", "/files/a//", "/files/a%20b///c",
	} {
		requests = append(requests, judgedRequest{200, "GET", path + "?limit=1", plain})
		requests = append(requests, judgedRequest{422, "GET", path + "?limit=x", plain})
	}
	return requests
}

func TestValidationAgreesWithFastAPI(t *testing.T) {
	t.Parallel()
	api := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test/testdata"), "models:app")
	direct := api.Client(t)
	var document map[string]any
	if err := json.Unmarshal(direct.Do("GET", "/openapi.json").Body, &document); err != nil {
		t.Fatal(err)
	}
	for _, servers := range []any{document["servers"], nil} { // a document that a script has exported has none
		document["servers"] = servers
		file := filepath.Join(t.TempDir(), "openapi.json")
		if err := os.WriteFile(file, must.JSON(document), 0o600); err != nil {
			t.Fatal(err)
		}
		through := testkit.StartGateway(t, modelsConfig, map[string]any{"Upstream": api.URL, "Document": file}).Client(t)
		for i, r := range judgedRequests() {
			service := direct.Do(r.method, r.target, r.option)
			gateway := through.Do(r.method, "/api"+r.target, r.option)
			agrees := bytes.Equal(gateway.Body, service.Body)
			if r.status != http.StatusOK {
				agrees = gateway.Header.Get("Content-Type") == "application/problem+json"
			}
			if !agrees || service.Status != r.status || gateway.Status != r.status {
				t.Errorf("servers %v, request %d for %s: want %d\nservice: %d %.200s\ngateway: %d %.200s",
					servers, i, r.target, r.status, service.Status, service.Body, gateway.Status, gateway.Body)
			}
		}
	}
}
