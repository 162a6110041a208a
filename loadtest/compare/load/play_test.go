package load

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The first node responds only when all its requests are in flight, so its pool must grow.
func TestPlayerSendsToEachNodeWithoutWaitingForResponses(t *testing.T) {
	const atOnce = 5
	var arrived sync.WaitGroup
	arrived.Add(atOnce)
	slow := target(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		arrived.Done()
		arrived.Wait()
	}))
	full := target(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	player, err := NewPlayer(Pools{Addresses: []string{slow.Address, full.Address}, Conns: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer player.Close()
	var plan []Request
	for i := range 2 * atOnce {
		get := []byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		plan = append(plan, Request{Due: time.Duration(i) * time.Millisecond, Node: i % 2, Bytes: get})
	}
	outcomes, err := player.Play(t.Context(), time.Now(), plan, Pace{InFlight: atOnce, Patience: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	for i, got := range outcomes {
		want := []int{http.StatusOK, http.StatusTooManyRequests}[i%2]
		if got.Status != want || got.Done < plan[i].Due {
			t.Errorf("request %d: %+v, want status %d after %v", i, got, want, plan[i].Due)
		}
	}
}

// http2Player returns a Player with two connections to a server of net/http.
func http2Player(t *testing.T, h http.HandlerFunc) *Player {
	t.Helper()
	s := httptest.NewUnstartedServer(h)
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(s.Close)
	player, err := NewPlayer(Pools{Addresses: []string{s.Listener.Addr().String()}, Conns: 2, HTTP2: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(player.Close)
	return player
}

func statuses(t *testing.T, player *Player, patience time.Duration, plan ...Request) (all []int) {
	t.Helper()
	outcomes, err := player.Play(t.Context(), time.Now(), plan, Pace{InFlight: len(plan), Patience: patience})
	if err != nil {
		t.Fatal(err)
	}
	for _, outcome := range outcomes {
		all = append(all, outcome.Status)
	}
	return all
}

func get(client int, path string) Request {
	return Request{Client: client, Bytes: []byte("GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n")}
}

func TestPlayerTranslatesRequestsToHTTP2(t *testing.T) {
	seen := make(chan string, 1)
	player := http2Player(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		seen <- fmt.Sprintf("%s %s %s %s %s %s", r.Proto, r.Method, r.Host, r.URL, r.Header.Get("Authorization"), body)
		w.WriteHeader(http.StatusCreated)
		io.WriteString(w, strings.Repeat("x", 40_000)) // several frames and records
	})
	post := "POST /orders?a=1 HTTP/1.1\r\nHost: api\r\nAuthorization: Bearer t\r\nContent-Length: 2\r\n\r\n{}"
	if got := statuses(t, player, time.Minute, Request{Bytes: []byte(post)}); got[0] != http.StatusCreated {
		t.Fatalf("got status %d, want 201", got[0])
	}
	if got, want := <-seen, "HTTP/2.0 POST api /orders?a=1 Bearer t {}"; got != want {
		t.Errorf("the server got %q, want %q", got, want)
	}
}

func TestOnlyCredentialsAreNeverIndexed(t *testing.T) {
	var got []string
	for _, field := range headerFields("GET / HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer t\r\nAccept: */*") {
		if field.Sensitive {
			got = append(got, field.Name)
		}
	}
	if diff := cmp.Diff([]string{"authorization"}, got); diff != "" {
		t.Error(diff)
	}
}

// The server responds only when all requests of a plan are in flight, so they are streams at the same time.
func TestAClientKeepsItsHTTP2ConnectionFromPlanToPlan(t *testing.T) {
	var mu sync.Mutex // guards paths and arrived
	paths, arrived := map[string]string{}, 0
	complete := []chan struct{}{make(chan struct{}), make(chan struct{})} // closed when a plan's requests are all there
	player := http2Player(t, func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		paths[r.RemoteAddr] += r.URL.Path
		plan := complete[arrived/3]
		arrived++
		if arrived%3 == 0 {
			close(plan)
		}
		mu.Unlock()
		<-plan
	})
	for range complete {
		got := statuses(t, player, time.Minute, get(0, "/a"), get(1, "/b"), get(0, "/a"))
		if diff := cmp.Diff([]int{200, 200, 200}, got); diff != "" {
			t.Fatal(diff)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	for _, got := range paths {
		if got != "/a/a/a/a" && got != "/b/b" {
			t.Errorf("a connection had the requests %s, want all of one client", got)
		}
	}
}

func TestAResetOrLateStreamHasNoStatus(t *testing.T) {
	player := http2Player(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/reset":
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		case "/late":
			<-r.Context().Done()
		}
	})
	got := statuses(t, player, 20*time.Millisecond, get(0, "/late"))
	got = append(got, statuses(t, player, time.Minute, get(0, "/reset"), get(0, "/"))...)
	if diff := cmp.Diff([]int{0, 0, 200}, got); diff != "" {
		t.Error(diff)
	}
}
