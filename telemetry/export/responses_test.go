package export

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// item is the result for one document in a bulk response.
type item struct {
	status       int
	kind, reason string
}

func (i item) String() string {
	if i.status < 300 {
		return fmt.Sprintf(`{"create":{"_index":"sluice-access","status":%d,"result":"created"}}`, i.status)
	}
	return fmt.Sprintf(`{"create":{"status":%d,"error":{"type":%q,"reason":%q}}}`, i.status, i.kind, i.reason)
}

// items are errors from Elasticsearch 8 and OpenSearch 2.
var items = map[string]item{
	"rights":   {403, "security_exception", "action [indices:data/write/bulk[s]] is unauthorized for user [sluice]"},
	"no index": {404, "index_not_found_exception", "no such index [x] and [action.auto_create_index] is [false]"},
	"blocked":  {403, "cluster_block_exception", "index [x] blocked by: [FORBIDDEN/12/index read-only]"},
	"flood":    {429, "cluster_block_exception", "disk usage exceeded flood-stage watermark"},
	"busy":     {429, "es_rejected_execution_exception", "rejected execution of coordinating operation"},
	"closed":   {400, "index_closed_exception", "closed"},
	"shards":   {400, "validation_exception", "this cluster currently has [1000]/[1000] maximum normal shards open"},
	"no shard": {503, "unavailable_shards_exception", "primary shard is not active"},
	"mapping":  {400, "document_parsing_exception", "failed to parse field [status] of type [ip]"},
	"fields":   {400, "illegal_argument_exception", "Limit of total fields [1000] has been exceeded"},
	"no ids":   {400, "illegal_argument_exception", "Document ID is not supported in create/index operation request"},
}

func TestElasticsearchKeepsWhatOnlyTheIndexOrTheUserLacks(t *testing.T) {
	long.Test(t)
	for name, problem := range items {
		kept := !slices.Contains([]string{"mapping", "fields"}, name)
		t.Run(name, func(t *testing.T) {
			r := newReceiver(t)
			r.response = fmt.Sprintf(`{"errors":true,"items":[%s,%s,%s]}`, item{status: 201}, problem, item{status: 201})
			r.turns = make(chan struct{}) // a retry waits, so the state after the first response lasts
			o := HTTPOptions{URL: r.URL, Stream: "access", Index: "sluice"}
			out, stop := start(t, Options{Protocol: NewElasticsearch(o)})
			out.Offer(someLines(0, 3))
			r.turns <- struct{}{}
			testkit.Await(t, "what was taken is settled", func() bool {
				s := out.Stats()
				return s.Sent == 2 && s.Down == kept && s.Dropped == 0 == kept
			})
			r.set(func() { r.bodies, r.response = nil, `{"errors":false,"items":[]}` })
			close(r.turns)
			out.Offer(someLines(3, 4))
			stop()
			want := 1
			if kept {
				want = 2 // the refused line and the new one
			}
			if n := strings.Count(string(r.all()), `{"create"`); n != want || out.Stats().Sent != uint64(2+want) {
				t.Errorf("%d lines arrived after that, %+v; want %d", n, out.Stats(), want)
			}
		})
	}
}

// Spans have the "Retryable Response Codes" of the OTLP specification. Logs also outlast a wrong token or URL.
func TestOTLPTriesOnlySomeStatusesAgain(t *testing.T) {
	status := 0
	r := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(status)
	}))
	defer r.Close()
	for p, retried := range map[Protocol][]int{
		NewOTLP(HTTPOptions{URL: r.URL}):       {401, 403, 404, 429, 502, 503, 504},
		NewOTLPTraces(HTTPOptions{URL: r.URL}): {429, 502, 503, 504},
	} {
		for status = range 600 {
			again := slices.Contains(retried, status)
			if status < 400 {
				continue
			}
			got, ok := errors.AsType[*Undelivered](p.Deliver(t.Context(), someLines(0, 3)))
			switch {
			case !ok:
				t.Errorf("%d: no error", status)
			case again && (countLines(got.Retry) != 3 || got.Refused != 0 || got.RetryAfter != 7*time.Second):
				t.Errorf("%d: %+v; want it tried again after 7 s", status, got)
			case !again && (len(got.Retry) != 0 || got.Refused != 3):
				t.Errorf("%d: %+v; want it refused", status, got)
			}
		}
	}
}

// script is a protocol that calls a test's function.
type script func(lines []byte) error

func (s script) Deliver(_ context.Context, lines []byte) error { return s(lines) }
func (s script) Close() error                                  { return nil }

func TestAReceiverIsLeftAloneForAsLongAsItWants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var at []time.Time
		var got []string
		out, err := Open(Options{Protocol: script(func(lines []byte) error {
			at, got = append(at, time.Now()), append(got, string(lines))
			if len(at) == 1 {
				return &Undelivered{Retry: []byte(line(1) + "\n"), RetryAfter: 40 * time.Second, Err: errors.New("busy")}
			}
			return nil
		})})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- out.Run(ctx) }()
		out.Offer(someLines(0, 2))
		time.Sleep(20 * time.Second)
		out.Offer(someLines(2, 3))
		time.Sleep(time.Minute)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		want := []string{string(someLines(0, 2)), string(someLines(1, 2)), string(someLines(2, 3))}
		if !slices.Equal(got, want) {
			t.Errorf("delivered %q, want %q", got, want)
		} else if pause := at[1].Sub(at[0]); pause < 40*time.Second || pause > 41*time.Second {
			t.Errorf("asked again after %v, want 40 s", pause)
		}
		if s := out.Stats(); s.Sent != 3 || s.Queued != 0 || s.Dropped != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// Loki's distributor returns 400 for a line that is too long or too old. Its ingester does so for lines that
// are too far behind, and reports their number. In both cases the other lines must arrive.
func TestARefusedLineCostsNoOther(t *testing.T) {
	bad := func(s string) bool { return strings.Contains(s, `r-7\"`) || strings.Contains(s, `r-511\"`) }
	for _, counts := range []bool{false, true} {
		t.Run(fmt.Sprint(counts), func(t *testing.T) {
			var mu sync.Mutex
			kept, requests := map[string]bool{}, 0
			r := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				requests++
				body, _ := io.ReadAll(q.Body)
				var push struct {
					Streams []struct{ Values [][2]string }
				}
				if err := json.Unmarshal(body, &push); err != nil {
					t.Error(err)
				}
				values := push.Streams[0].Values
				refused := 0
				for _, v := range values {
					if text, _ := json.Marshal(v[1]); bad(string(text)) {
						refused++
					}
				}
				if refused == 0 || counts {
					for _, v := range values {
						kept[v[1]] = true
					}
				}
				switch {
				case refused > 0 && counts:
					w.WriteHeader(400)
					fmt.Fprintf(w, "entry with timestamp 2026-11-25 ignored, reason: 'entry too far behind',\n"+
						"user 'fake', total ignored: %d out of %d for stream: {}", refused, len(values))
				case refused > 0:
					w.WriteHeader(400)
					io.WriteString(w, "Max entry size '262144' bytes exceeded for stream '{}'")
				default:
					w.WriteHeader(204)
				}
			}))
			defer r.Close()
			err := NewLoki(HTTPOptions{URL: r.URL}).Deliver(t.Context(), someLines(0, 1000))
			mu.Lock()
			defer mu.Unlock()
			got, ok := errors.AsType[*Undelivered](err)
			if !ok || got.Refused != 2 || len(got.Retry) != 0 || len(kept) < 998 {
				t.Errorf("%+v, %d lines arrived; want 2 refused and 998 there", got, len(kept))
			}
			if counts && requests != 1 {
				t.Errorf("%d requests, though Loki said how many it left out", requests)
			}
		})
	}
}

// When every line is refused, the number of requests is bounded.
func TestARefusalOfAllIsBounded(t *testing.T) {
	long.Test(t)
	var requests atomic.Int64
	r := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(400)
	}))
	defer r.Close()
	got, ok := errors.AsType[*Undelivered](NewJSON(HTTPOptions{URL: r.URL}).Deliver(t.Context(), someLines(0, 3000)))
	if !ok || got.Refused != 3000 || len(got.Retry) != 0 || requests.Load() > 2*maxSplits+1 {
		t.Errorf("%+v after %d requests", got, requests.Load())
	}
}

func TestOnlyThreeStatusesSayThatALineIsInvalid(t *testing.T) {
	for status, refuses := range map[int]bool{
		400: true, 415: true, 422: true, 401: false, 403: false, 404: false, 429: false, 500: false,
	} {
		r := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if body, _ := io.ReadAll(q.Body); strings.Contains(string(body), line(2)) {
				w.WriteHeader(status)
			}
		}))
		got, ok := errors.AsType[*Undelivered](NewJSON(HTTPOptions{URL: r.URL}).Deliver(t.Context(), someLines(0, 4)))
		r.Close()
		switch {
		case !ok:
			t.Errorf("%d: no error", status)
		case refuses && (got.Refused != 1 || len(got.Retry) != 0):
			t.Errorf("%d: %+v, want only the invalid line dropped", status, got)
		case !refuses && (got.Refused != 0 || countLines(got.Retry) != 4):
			t.Errorf("%d: %+v, want all lines tried again", status, got)
		}
	}
}
