package export

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/must"
	"sluice/internal/testkit/receivers"
)

func TestLogsAndTracesSurviveWhatReceiversDo(t *testing.T) {
	for name, open := range map[string]func(HTTPOptions) Protocol{
		"json": NewJSON, "loki": NewLoki, "elasticsearch": NewElasticsearch, "webhook": NewWebhook,
		"otlp": NewOTLP, "traces": NewOTLPTraces,
	} {
		t.Run(name, func(t *testing.T) {
			receivers.Test(t, receivers.User{
				Retry: retry, Success: `{"errors":false}`,
				Open: func(t *testing.T, url string, given *callout.TLS) func(context.Context) error {
					files := (*conf.ReceiverTLS)(given)
					p := open(HTTPOptions{URL: url, TLS: callout.TLS(files.OrZero()), Key: []byte("key")})
					t.Cleanup(func() { p.Close() })
					out := must.Get(Open(Options{Protocol: p, Timeout: time.Minute}))
					return func(ctx context.Context) error {
						if out.Stats().Queued == 0 {
							out.Offer(someLines(0, 1))
						}
						return out.sendOne(ctx)
					}
				},
			})
		})
	}
}

// inProcess is a receiver for tests with synthetic time.
type inProcess func(r *http.Request, body []byte) (*http.Response, error)

func (f inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	return f(r, must.Get(io.ReadAll(r.Body)))
}

func responding(body string, fields ...string) *http.Response {
	h := http.Header{}
	for field := range slices.Chunk(fields, 2) {
		h.Set(field[0], field[1])
	}
	return &http.Response{StatusCode: http.StatusOK, Header: h, Body: io.NopCloser(strings.NewReader(body))}
}

// runWith runs an output whose requests go to a function, until the test ends.
func runWith(t *testing.T, p Protocol, receiver inProcess) *Output {
	p.(*httpPush).client.Transport = receiver
	out := must.Get(Open(Options{Protocol: p}))
	go out.Run(t.Context())
	return out
}

// As Elasticsearch does, the receiver finishes a request whose client has gone.
func TestABacklogReachesASlowIndexOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		documents := map[string]bool{}
		out := runWith(t, NewElasticsearch(HTTPOptions{URL: "http://index.test"}), func(r *http.Request, body []byte) (*http.Response, error) {
			var items []string
			for i, text := range each(body) {
				var action struct {
					Create struct {
						ID string `json:"_id"`
					}
				}
				if i%2 == 1 || json.Unmarshal(text, &action) != nil {
					continue
				}
				result := item{status: 201}
				if documents[action.Create.ID] {
					result = item{409, "version_conflict_engine_exception", "document already exists"}
				}
				documents[action.Create.ID] = true
				items = append(items, result.String())
			}
			select {
			case <-r.Context().Done():
				return nil, r.Context().Err()
			case <-time.After(time.Duration(len(items)) * time.Second / 120):
				return responding(`{"errors":true,"items":[` + strings.Join(items, ",") + `]}`), nil
			}
		})
		out.Offer(append(someLines(0, 3000), someLines(2999, 3000)...)) // two lines may be equal
		time.Sleep(2 * time.Minute)
		if s := out.Stats(); len(documents) != 3001 || s.Sent != 3001 || s.Dropped != 0 {
			t.Errorf("%d documents, %+v; want 3001", len(documents), s)
		}
	})
}

func TestAWebhookThatTimesOutIsFirstRepeatedUnderItsID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ids := make(chan string, 10)
		out := runWith(t, NewWebhook(HTTPOptions{URL: "http://hook.test", Key: []byte("key")}), func(r *http.Request, body []byte) (*http.Response, error) {
			ids <- r.Header.Get("Webhook-Id")
			if bytes.Count(body, []byte(`"time"`)) > 60 {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			return responding(""), nil
		})
		out.Offer(someLines(0, 100))
		time.Sleep(time.Minute)
		if first, second, third := <-ids, <-ids, <-ids; first != second || third == first || out.Stats().Sent != 100 {
			t.Errorf("the ids are %s, %s and %s; %+v", first, second, third, out.Stats())
		}
	})
}

// Tempo says RESOURCE_EXHAUSTED without RetryInfo, which is also how gRPC rejects a large message.
func TestARateLimitDoesNotShrinkLaterBatches(t *testing.T) {
	limited, calls := true, 0
	p := NewOTLP(HTTPOptions{URL: "http://collector.test:4317"})
	p.(*httpPush).client.Transport = inProcess(func(*http.Request, []byte) (*http.Response, error) {
		calls++
		if limited {
			return responding("", "Grpc-Status", "8", "Grpc-Message", "RATE_LIMITED"), nil
		}
		return responding("", "Grpc-Status", "0"), nil
	})
	got, _ := errors.AsType[*Undelivered](p.Deliver(t.Context(), someLines(0, 1000)))
	if got == nil || got.Refused != 1 || !bytes.Equal(got.Retry, someLines(1, 1000)) || calls > 12 {
		t.Fatalf("%d calls during the limit: %v", calls, got)
	}
	limited, calls = false, 0
	if err := p.Deliver(t.Context(), got.Retry); err != nil || calls != 1 {
		t.Errorf("%d calls after the limit: %v", calls, err)
	}
}

// timedConn notes when each datagram is sent.
type timedConn struct {
	net.Conn
	sent map[time.Time]int
}

func (c *timedConn) Write(p []byte) (int, error) {
	c.sent[time.Now()]++
	return len(p), nil
}
func (c *timedConn) SetWriteDeadline(time.Time) error { return nil }
func (c *timedConn) Close() error                     { return nil }

func TestDatagramsAreSpreadAndKeepUpWithTheLog(t *testing.T) {
	for _, each := range []int{60, 2000} { // lines in each flush
		t.Run(fmt.Sprint(each), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn := &timedConn{sent: map[time.Time]int{}}
				p := must.Get(NewSyslog(SyslogOptions{URL: "udp://syslog.test:514"})).(*syslog)
				p.conn, p.closed = conn, new(atomic.Bool)
				out := must.Get(Open(Options{Protocol: p}))
				go out.Run(t.Context())
				lines := someLines(0, each)
				for range 10 {
					out.Offer(lines)
					time.Sleep(100 * time.Millisecond)
				}
				synctest.Wait()
				burst := slices.Max(slices.Collect(maps.Values(conn.sent)))
				if s := out.Stats(); s.Sent != uint64(10*each) || burst > 2*datagramGroup {
					t.Errorf("%+v, with up to %d datagrams at once", s, burst)
				}
			})
		})
	}
}
