package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

// recordedRun is what a command has sent to the admin API, and what it has printed.
type recordedRun struct {
	calls []string
	text  string
	code  int
}

// recordingAPI responds to every call with an object that is also an empty list.
type recordingAPI struct {
	url string

	mu    sync.Mutex // guards calls
	calls []string
}

func newRecordingAPI(t *testing.T) *recordingAPI {
	a := &recordingAPI{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		a.mu.Lock()
		defer a.mu.Unlock()
		a.calls = append(a.calls, fmt.Sprintf("%s %s %s%s", r.Method, r.URL, r.Header.Get("Prefer"), body))
		io.WriteString(w, `{"items": [], "name": "n", "operator": {"role": "admin"}}`)
	}))
	t.Cleanup(server.Close)
	a.url = server.URL
	return a
}

func (a *recordingAPI) run(t *testing.T, line string) (r recordedRun) {
	args := strings.Fields(line)
	r.text, r.code = run(t, newRoot(), append(args, "--admin", a.url, "--token", "t"))
	a.mu.Lock()
	defer a.mu.Unlock()
	r.calls, a.calls = a.calls, nil
	return r
}
