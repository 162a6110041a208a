package node

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestIdleConnectionsMakeRoom has fifty clients that each keep a connection, while eight may be idle. All
// of them must get a response.
func TestIdleConnectionsMakeRoom(t *testing.T) {
	idle := &idleConns{limit: 8}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.Config.ConnState = idle.observe
	s.Start()
	defer s.Close()
	for range 50 {
		client := &http.Client{Transport: new(http.Transport)}
		defer client.CloseIdleConnections()
		r, err := client.Get(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
	}
	idle.mu.Lock()
	defer idle.mu.Unlock()
	if n := len(idle.waiting); n > idle.limit {
		t.Errorf("%d connections are idle; want at most %d", n, idle.limit)
	}
}
