package admin

import (
	"bufio"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/node/admin/liveapi"
)

func TestLiveFiguresFlow(t *testing.T) {
	long.Test(t)
	s, _ := newServer(t, new(bool))
	web := httptest.NewServer(s)
	defer web.Close()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, web.URL+"/api/v1/live/stream", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", asViewer)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "text/event-stream" {
		t.Fatalf("%s %v", resp.Status, resp.Header)
	}
	contract.Lock()
	err = contract.Check("GET", "/api/v1/live/stream", 200, "text/event-stream", nil)
	contract.Unlock()
	if err != nil {
		t.Error(err)
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 1<<20)
	value := func(name string) string {
		t.Helper()
		for lines.Scan() {
			if text, ok := strings.CutPrefix(lines.Text(), name+": "); ok {
				return text
			}
		}
		t.Fatalf("the stream ended before %s: %v", name, lines.Err())
		return ""
	}
	for range 2 {
		if n, err := strconv.Atoi(value("id")); err != nil || n == 0 {
			t.Errorf("id %d, %v", n, err)
		}
		if name := value("event"); name != "traffic" {
			t.Errorf("event %q", name)
		}
		var e liveapi.Event
		if err := json.Unmarshal([]byte(value("data")), &e); err != nil || e.Total.Requests != 4 || len(e.Routes) != 2 || e.Steps == nil {
			t.Errorf("%v %+v", err, e)
		}
	}
	s.EndStreams()
	for lines.Scan() {
	}
	if err := lines.Err(); err != nil {
		t.Errorf("the stream was broken off rather than ended: %v", err)
	}
}
