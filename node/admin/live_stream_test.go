package admin

import (
	"bufio"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit/long"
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
		var e liveEvent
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

// A page that was disconnected gets the missed seconds with its next event. No second is sent twice or before
// it is complete.
func TestEachSecondIsSentOnce(t *testing.T) {
	now := time.Unix(1_800_000_060, 0)
	all := liveEvent{}
	for i := range 60 {
		all.Steps = append(all.Steps, historyStep{Time: time.Unix(1_800_000_001+int64(i), 0)})
	}
	sent := func(last int64, at time.Time) (first, n int64, next int64) {
		e := all
		next = e.since(last, at)
		if len(e.Steps) > 0 {
			first = e.Steps[0].Time.Unix() - 1_800_000_000
		}
		return first, int64(len(e.Steps)), next - 1_800_000_000
	}
	for _, c := range []struct {
		last           int64
		at             time.Time
		first, n, next int64
	}{
		{0, now, 1, 58, 58},
		{1_800_000_057, now, 58, 1, 58},
		{1_800_000_058, now, 0, 0, 58},
		{1_800_000_050, now, 51, 8, 58}, // disconnected for eight seconds
		{1_800_000_059, now, 0, 0, 59},  // the node's clock was ahead
	} {
		if first, n, next := sent(c.last, c.at); first != c.first || n != c.n || next != c.next {
			t.Errorf("after %d: %d steps from %d, then %d; want %d from %d, then %d", c.last, n, first, next, c.n, c.first, c.next)
		}
	}
}
