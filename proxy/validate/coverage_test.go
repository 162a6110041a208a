package validate

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/waf/openapi"
)

var anyPost = &http.Request{Method: http.MethodPost}

// miss records 100 responses to a number of undocumented paths.
func miss(c *coverage, paths, status int, media string) {
	for i := range 100 {
		c.observe(anyPost, "/api/flows/"+strconv.Itoa(i%paths), false, status, http.Header{"Content-Type": {media}})
	}
}

func TestOnlyAnUndocumentedAPICountsAgainstADocument(t *testing.T) {
	for _, c := range []struct {
		name, media   string
		paths, status int
		want          error
	}{
		{"an API", "application/json; charset=utf-8", 20, 201, errNoMatch},
		{"a scanner", "application/json", 100, 404, nil},
		{"a scanner without a credential", "application/json", 100, 401, nil},
		{"a page at every path", "text/html", 100, 200, nil},
		{"health checks", "application/json", 5, 200, nil},
	} {
		var seen coverage
		miss(&seen, c.paths, c.status, c.media)
		if got := seen.trouble(time.Now()); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestTheReportOfNoMatchEndsWithItsCause(t *testing.T) {
	var d Document
	now := time.Now()
	seen := d.coverageOf(new(openapi.Document))
	check := func(when string, want error) {
		t.Helper()
		if got := seen.trouble(now); got != want {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	miss(seen, 20, 200, "application/json")
	check("at first", errNoMatch)
	now = now.Add(2 * time.Hour)
	check("without requests", nil)
	miss(seen, 20, 200, "application/json")
	seen.observe(anyPost, "/flows", true, 404, nil)
	check("after a documented path that the service lacks", errNoMatch)
	seen = d.coverageOf(new(openapi.Document))
	check("with a new document", nil)
	miss(seen, 20, 200, "application/json")
	seen.observe(anyPost, "/flows", true, 200, nil)
	check("after a match", nil)
}

func TestAHealthCheckIsNoMatch(t *testing.T) {
	for requests, want := range map[string]error{
		"GET /health,HEAD /health,GET /health": errNoMatch,
		"GET /health,GET /flows":               nil,
		"GET /flows/1,GET /flows/2":            nil,
		"GET /search?q=a":                      nil,
		"POST /predict":                        nil,
	} {
		var seen coverage
		for line := range strings.SplitSeq(requests, ",") {
			method, target, _ := strings.Cut(line, " ")
			r := httptest.NewRequest(method, target, nil)
			seen.observe(r, r.URL.Path, true, 200, nil)
		}
		miss(&seen, 20, 200, "application/json")
		if got := seen.trouble(time.Now()); got != want {
			t.Errorf("%s: got %v, want %v", requests, got, want)
		}
	}
}
