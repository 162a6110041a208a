package conformance

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// load is clients that send requests until they are stopped.
type load struct {
	cancel context.CancelFunc
	ended  sync.WaitGroup

	mu       sync.Mutex
	answers  int     // with status 200; guarded by mu
	failures []error // guarded by mu
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// startLoad starts clients that each send up to 50 requests a second. The first, third and so on open a new connection
// for each request. They send POST, which Go's client does not repeat.
func startLoad(t *testing.T, clients int, dial dialer, url func() string) *load {
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{cancel: cancel}
	for i := range clients {
		client := &http.Client{Timeout: 10 * time.Second,
			Transport: &http.Transport{DialContext: dial, DisableKeepAlives: i%2 == 0}}
		l.ended.Go(func() {
			defer client.CloseIdleConnections()
			for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
				_, err := post(client, url())
				l.mu.Lock()
				if err == nil {
					l.answers++
				} else {
					l.failures = append(l.failures, fmt.Errorf("%s: %w", time.Now().Format(time.StampMilli), err))
				}
				l.mu.Unlock()
			}
		})
	}
	t.Cleanup(l.stop)
	return l
}

// post sends a request, and returns the header of the answer, which must have the status 200.
func post(client *http.Client, url string) (http.Header, error) {
	answer, err := client.Post(url, "text/plain", strings.NewReader("hello"))
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, answer.Status, body)
	}
	return answer.Header, err
}

// take returns the results since the last call.
func (l *load) take() (answers int, failures []error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	answers, failures = l.answers, l.failures
	l.answers, l.failures = 0, nil
	return answers, failures
}

// stop waits for the requests in flight.
func (l *load) stop() {
	l.cancel()
	l.ended.Wait()
}
