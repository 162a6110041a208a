package peers

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// HeldService responds to /held, and ends the body of /begun, only when the test says so. It responds to all other
// paths as [everything] does.
type HeldService struct {
	*httptest.Server
	arrived chan struct{}
	Release chan struct{}
}

func StartHeldService(t *testing.T) *HeldService {
	s := &HeldService{arrived: make(chan struct{}), Release: make(chan struct{})}
	mux := http.NewServeMux()
	mux.Handle("/", StartEverything(t).Config.Handler)
	mux.HandleFunc("/held", func(_ http.ResponseWriter, r *http.Request) {
		s.arrived <- struct{}{}
		select {
		case <-s.Release:
		case <-r.Context().Done():
		}
	})
	mux.HandleFunc("/begun", func(w http.ResponseWriter, r *http.Request) {
		for {
			_, _ = io.WriteString(w, "part")
			_ = http.NewResponseController(w).Flush() // a failure ends the context
			select {
			case <-time.After(time.Second):
			case <-s.Release:
				return
			case <-r.Context().Done():
				return
			}
		}
	})
	s.Server = httptest.NewServer(mux)
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s
}

func (s *HeldService) Vars() map[string]any {
	return map[string]any{"Upstream": s.URL, "More": "", "Listener": "", "Listeners": ""}
}

// Hold sends a request through the gateway, and returns when the service has it. The channel gets its status, or 0 if
// it is cut off.
func (s *HeldService) Hold(t *testing.T, gatewayURL string) <-chan int {
	t.Helper()
	status := make(chan int, 1)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	go func() {
		response, err := client.Get(gatewayURL + "/held")
		if err != nil {
			status <- 0
			return
		}
		response.Body.Close()
		status <- response.StatusCode
	}()
	select {
	case <-s.arrived:
	case early := <-status:
		t.Fatalf("the request has ended with %d before it reached the service", early)
	}
	return status
}

// Download begins a download through the gateway that flows until Finish. The channel gets its result.
func (s *HeldService) Download(t *testing.T, gatewayURL string) <-chan error {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(gatewayURL + "/begun")
	if err != nil {
		t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() {
		defer response.Body.Close()
		_, err := io.Copy(io.Discard, response.Body)
		result <- err
	}()
	return result
}

// Finish lets the service respond to these requests, which must succeed.
func (s *HeldService) Finish(t *testing.T, requests ...<-chan int) {
	t.Helper()
	close(s.Release)
	for i, status := range requests {
		if got := <-status; got != http.StatusOK {
			t.Errorf("request %d in flight has ended with %d, want 200", i+1, got)
		}
	}
}
