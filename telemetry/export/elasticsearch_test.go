package export

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// indexWithObjects responds as Elasticsearch does for an index that has these fields as objects. With failureStore, it
// accepts the documents that do not fit.
func indexWithObjects(t *testing.T, failureStore bool, objects ...string) (url string, created chan map[string]any) {
	created = make(chan map[string]any, 10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RequestURI() != "/_bulk?pipeline=geo" {
			t.Errorf("a request to %s", r.URL)
		}
		body, _ := io.ReadAll(r.Body)
		var items []string
		failed := false
		for i, line := range each(body) {
			var doc map[string]any
			if err := json.Unmarshal(line, &doc); err != nil || i%2 == 0 {
				continue
			}
			switch at := slices.IndexFunc(objects, func(name string) bool { return doc[name] != nil }); {
			case at < 0:
				created <- doc
				items = append(items, `{"create":{"status":201}}`)
			case failureStore:
				items = append(items, `{"create":{"status":201,"failure_store":"used"}}`)
			default:
				failed = true
				items = append(items, fmt.Sprintf(`{"create":{"status":400,"error":{"type":"document_parsing_exception","reason":`+
					`"[1:90] object mapping for [%[1]s] tried to parse field [%[1]s] as object, but found a concrete value"}}}`, objects[at]))
			}
		}
		fmt.Fprintf(w, `{"errors":%t,"items":[%s]}`, failed, strings.Join(items, ","))
	}))
	t.Cleanup(s.Close)
	return s.URL + "/?pipeline=geo", created
}

const accessLine = `{"time":"2026-11-25T20:00:00.000Z","host":"api.example","tls":"1.3","path":"/\",\"host\":","waf":{"rules":[1]}}` + "\n"

func TestFieldsThatAnIndexHasAsObjectsGetOtherNames(t *testing.T) {
	for _, c := range []struct {
		index        string
		failureStore bool
		objects      []string
		host, tls    string
	}{
		{"sluice", false, nil, "host", "tls"},
		{"logs-sluice", true, []string{"host"}, "url.domain", "tls"},
		{"gateway", false, []string{"host", "tls"}, "url.domain", "sluice.tls"},
	} {
		url, created := indexWithObjects(t, c.failureStore, c.objects...)
		p := NewElasticsearch(HTTPOptions{URL: url, Index: c.index, Stream: "access"})
		defer p.Close()
		for lines := []byte(accessLine + accessLine); ; {
			part, ok := errors.AsType[*Undelivered](p.Deliver(t.Context(), lines))
			if !ok {
				break
			}
			if lines = part.Retry; part.Refused > 0 {
				t.Fatalf("%s: %d lines are lost: %v", c.index, part.Refused, part)
			}
		}
		want := map[string]any{
			"@timestamp": "2026-11-25T20:00:00.000Z", "time": "2026-11-25T20:00:00.000Z", c.host: "api.example", c.tls: "1.3",
			"path": `/","host":`, "waf": map[string]any{"rules": []any{1.0}},
		}
		if len(created) != 2 {
			t.Fatalf("%s: %d documents, want 2", c.index, len(created))
		}
		if got := <-created; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", c.index, got, want)
		}
	}
}

func TestADocumentInTheFailureStoreCountsAsRefused(t *testing.T) {
	url, _ := indexWithObjects(t, true, "tls")
	p := NewElasticsearch(HTTPOptions{URL: url, Index: "logs-sluice", Stream: "access"})
	defer p.Close()
	err := p.Deliver(t.Context(), []byte(accessLine))
	if part, ok := errors.AsType[*Undelivered](err); !ok || part.Refused != 1 || len(part.Retry) > 0 {
		t.Errorf("%#v, want one refused line", err)
	}
}
