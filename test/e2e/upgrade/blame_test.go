package upgrade

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// loggedEnd is what an access line says about the end of a request.
type loggedEnd struct {
	Status                        int
	Origin, Outcome, Ended, Error string
}

// loggedEnds returns the lines of the access log for a path.
func loggedEnds(g *testkit.Gateway, path string) (ends []loggedEnd) {
	log, _ := os.ReadFile(filepath.Join(g.Dir, "access.log"))
	for line := range strings.Lines(string(log)) {
		var end loggedEnd
		if strings.Contains(line, `"path":"`+path+`"`) && json.Unmarshal([]byte(line), &end) == nil {
			ends = append(ends, end)
		}
	}
	return ends
}

func TestAClosedStreamKeepsItsStatus(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.Header.Get("Accept"))
		_, _ = io.WriteString(w, r.URL.Query().Get("body"))
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	t.Cleanup(service.Close)
	g := testkit.StartGateway(t, gateways.DefaultDrainConfig,
		map[string]any{"Upstream": service.URL, "More": "", "Listener": "", "Listeners": ""})
	const events, event = "text/event-stream", "data: a\n\n"
	for _, c := range []struct {
		path, method, media, body string
		want                      int
	}{
		{"/events", "GET", events, event, 200},
		{"/quiet", "GET", events, "", 200},
		{"/completion", "POST", events, event, 200},
		{"/lines", "POST", "application/x-ndjson", "{}\n", 200},
		{"/awaited", "POST", events, "", 499},
		{"/download", "GET", "application/zip", "part", 499},
	} {
		r := must.Get(http.NewRequest(c.method, g.URL+c.path+"?body="+url.QueryEscape(c.body), nil))
		r.Header.Set("Accept", c.media)
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(response.Body, make([]byte, len(c.body))); err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		testkit.Await(t, "the request is logged", func() bool { return len(loggedEnds(g, c.path)) > 0 })
		got := loggedEnds(g, c.path)[0]
		asSent := loggedEnd{Status: 200, Origin: "upstream", Ended: "client"}
		if got.Status != c.want || (c.want == 200 && got != asSent) {
			t.Errorf("%s is logged as %+v, want %d", c.path, got, c.want)
		}
	}
}

func TestAStopMarksTheRequestsThatItCutsInAQueue(t *testing.T) {
	t.Parallel()
	service := peers.StartHeldService(t)
	config := strings.Replace(gateways.PublicConfig, `"]}`, `"], capacity: {requests: 1, wait: 1m}}`, 1)
	g := testkit.StartGateway(t, config, service.Vars())
	service.Hold(t, g.URL)
	const queued = 3
	for range queued {
		c, err := net.Dial("tcp", strings.TrimPrefix(g.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, _ = io.WriteString(c, "GET /queued HTTP/1.1\r\nHost: a\r\n\r\n")
	}
	testkit.Await(t, "the requests wait", func() bool {
		return gateways.Metric(t, g, `sluice_capacity_waiting{service="app"}`) == queued
	})
	g.Stop()
	ends := loggedEnds(g, "/queued")
	if len(ends) != queued || slices.ContainsFunc(ends, func(e loggedEnd) bool { return e.Outcome != "stopped" }) {
		t.Errorf("the queued requests are logged as %+v, want %d with the outcome stopped", ends, queued)
	}
}
