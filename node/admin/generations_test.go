package admin

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"sluice/node/admin/configapi"
)

// oldGeneration is a node whose second generation drains.
type oldGeneration struct{}

func (oldGeneration) EndStreams(generation int) (configapi.Drained, bool, error) {
	if generation == 9 {
		return configapi.Drained{}, true, errors.New("it does not answer")
	}
	return configapi.Drained{Generation: 2, PID: 4711, Streams: map[string]int{"websocket": 3}}, generation == 2, nil
}

func TestAGenerationIsToldToEndItsStreams(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, c := range []struct {
		generation string
		status     int
		says       string
	}{
		{"2", http.StatusAccepted, `"websocket": 3`},
		{"3", http.StatusConflict, "the one that serves"},
		{"9", http.StatusServiceUnavailable, "it does not answer"},
		{"0", http.StatusNotFound, "generation"},
		{"x", http.StatusNotFound, "generation"},
	} {
		w := ask(t, s, "POST", "/api/v1/generations/"+c.generation+"/drain", "Bearer "+token)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.says) {
			t.Errorf("generation %s: %d %s, want %d with %q", c.generation, w.Code, w.Body, c.status, c.says)
		}
	}
}
