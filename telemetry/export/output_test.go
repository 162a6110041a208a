package export

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	logs "go.opentelemetry.io/proto/otlp/logs/v1"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func line(i int) string {
	return fmt.Sprintf(`{"time":"2026-11-25T20:00:00.%03dZ","request_id":"r-%d","tenant":"acme","status":%d,"path":"/a \"b\" \\u00e9","duration_ms":1.5}`, i%1000, i, 200+i%3*150)
}

func someLines(from, to int) []byte {
	var b bytes.Buffer
	for i := from; i < to; i++ {
		b.WriteString(line(i) + "\n")
	}
	return b.Bytes()
}

// receiver is a log server that a test can make hang or refuse requests.
type receiver struct {
	*httptest.Server
	mu       sync.Mutex
	bodies   [][]byte
	last     http.Header
	path     string
	status   int           // when not 0
	response string        // body of the response
	hang     chan struct{} // requests wait until it is closed
	turns    chan struct{} // when not nil, each request receives from it before it is served
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, err := io.ReadAll(q.Body)
		r.mu.Lock()
		hang, turns := r.hang, r.turns
		r.mu.Unlock()
		if turns != nil {
			select {
			case <-turns:
			case <-q.Context().Done():
				return
			}
		}
		if hang != nil {
			select {
			case <-hang:
			case <-q.Context().Done():
			}
			return
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.status != 0 {
			http.Error(w, "no", r.status)
			return
		}
		if err == nil {
			r.bodies, r.last, r.path = append(r.bodies, body), q.Header.Clone(), q.URL.Path
		}
		io.WriteString(w, r.response)
	}))
	t.Cleanup(r.Close)
	return r
}

// all returns the received lines. When the next body begins with the same lines, they were sent again with
// newer ones, because the response came after the time-out. That may happen on a busy machine.
func (r *receiver) all() (lines []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, body := range r.bodies {
		if i+1 == len(r.bodies) || !bytes.HasPrefix(r.bodies[i+1], body) {
			lines = append(lines, body...)
		}
	}
	return lines
}

func (r *receiver) set(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func start(t *testing.T, o Options) (out *Output, stop func()) {
	t.Helper()
	out, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- out.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	t.Cleanup(stop)
	return out, stop
}

func TestJSONLinesArriveAsTheyAre(t *testing.T) {
	r := newReceiver(t)
	out, stop := start(t, Options{Name: "v", Protocol: NewJSON(HTTPOptions{URL: r.URL + "/insert", Token: "tok", Headers: map[string]string{"X-Scope-OrgID": "a"}})})
	want := someLines(0, 5000)
	for i := 0; i < 5000; i += 100 {
		out.Offer(someLines(i, i+100))
	}
	stop() // the remaining lines are delivered before Run returns
	if !bytes.Equal(r.all(), want) {
		t.Errorf("%d bytes arrived of %d", len(r.all()), len(want))
	}
	if s := out.Stats(); s.Sent != 5000 || s.Dropped != 0 || s.Queued != 0 {
		t.Errorf("%+v", s)
	}
	if r.last.Get("Authorization") != "Bearer tok" || r.last.Get("X-Scope-OrgID") != "a" || r.path != "/insert" {
		t.Errorf("path %s, header %v", r.path, r.last)
	}
}

func TestLoki(t *testing.T) {
	r := newReceiver(t)
	out, stop := start(t, Options{Protocol: NewLoki(HTTPOptions{URL: r.URL, Stream: "access", Node: "gw-1", Labels: map[string]string{"env": "prod"}})})
	out.Offer(someLines(0, 300))
	stop()
	var push struct {
		Streams []struct {
			Stream map[string]string
			Values [][2]string
		}
	}
	if err := json.Unmarshal(r.all(), &push); err != nil {
		t.Fatal(err)
	}
	s := push.Streams[0]
	if s.Stream["job"] != "sluice" || s.Stream["stream"] != "access" || s.Stream["node"] != "gw-1" || s.Stream["env"] != "prod" {
		t.Errorf("labels %v", s.Stream)
	}
	for i, v := range s.Values {
		at := time.Date(2026, 11, 25, 20, 0, 0, i*1e6, time.UTC).Add(1500 * time.Microsecond) // the request's end
		if v[0] != strconv.FormatInt(at.UnixNano(), 10) || v[1] != line(i) {
			t.Fatalf("line %d is %v", i, v)
		}
	}
	if len(s.Values) != 300 {
		t.Errorf("%d lines", len(s.Values))
	}
}

func TestElasticsearch(t *testing.T) {
	r := newReceiver(t)
	r.response = `{"errors":false,"items":[]}`
	out, stop := start(t, Options{Protocol: NewElasticsearch(HTTPOptions{URL: r.URL, Stream: "access", Index: "gw", Username: "u", Password: "p"})})
	out.Offer(someLines(0, 100))
	stop()
	n := 0
	for s := bufio.NewScanner(bytes.NewReader(r.all())); s.Scan(); n++ {
		var v map[string]any
		if err := json.Unmarshal(s.Bytes(), &v); err != nil {
			t.Fatalf("%v: %s", err, s.Text())
		}
		if n%2 == 0 {
			if !regexp.MustCompile(`^{"create":{"_index":"gw-access","_id":"[\w-]+"}}$`).MatchString(s.Text()) {
				t.Errorf("action %s", s.Text())
			}
		} else if v["@timestamp"] != v["time"] || v["request_id"] != fmt.Sprintf("r-%d", n/2) {
			t.Errorf("document %s", s.Text())
		}
	}
	user, password, _ := (&http.Request{Header: r.last}).BasicAuth()
	if n != 200 || r.path != "/_bulk" || user != "u" || password != "p" {
		t.Errorf("%d lines to %s by %s", n, r.path, user)
	}
}

func TestOTLP(t *testing.T) {
	r := newReceiver(t)
	out, stop := start(t, Options{Protocol: NewOTLP(HTTPOptions{URL: r.URL, Stream: "access", Node: "gw-1", Labels: map[string]string{"env": "prod"}})})
	l := `{"time":"2026-11-25T20:00:00.000Z","trace_id":"0af7651916cd43dd8448eb211c80319c","span_id":"b7ad6b7169203331","status":503,"tenant":"a\"b","rules":[1,{"x":"]"}],"last":1.5}`
	out.Offer([]byte(l + "\n"))
	stop()
	var got logs.LogsData
	if err := proto.Unmarshal(r.all(), &got); err != nil {
		t.Fatal(err)
	}
	res := got.ResourceLogs[0]
	rec := res.ScopeLogs[0].LogRecords[0]
	about := map[string]string{}
	for _, a := range res.Resource.Attributes {
		about[a.Key] = a.Value.GetStringValue()
	}
	attrs := map[string]any{}
	for _, a := range rec.Attributes {
		switch {
		case a.Value.GetStringValue() != "":
			attrs[a.Key] = a.Value.GetStringValue()
		case a.Value.GetIntValue() != 0:
			attrs[a.Key] = a.Value.GetIntValue()
		default:
			attrs[a.Key] = a.Value.GetDoubleValue()
		}
	}
	if r.path != "/v1/logs" || about["service.name"] != "sluice" || about["env"] != "prod" || about["log.stream"] != "access" {
		t.Errorf("%s %v", r.path, about)
	}
	if fmt.Sprintf("%x", rec.TraceId) != "0af7651916cd43dd8448eb211c80319c" || fmt.Sprintf("%x", rec.SpanId) != "b7ad6b7169203331" ||
		rec.SeverityText != "ERROR" || rec.Body.GetStringValue() != l || rec.TimeUnixNano != uint64(time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC).UnixNano()) {
		t.Errorf("record %v", rec)
	}
	if attrs["tenant"] != `a"b` || attrs["status"] != int64(503) || attrs["last"] != 1.5 || attrs["rules"] != `[1,{"x":"]"}]` {
		t.Errorf("attributes %v", attrs)
	}
}

// A proxy in front of the receiver may have a lower limit than maxDelivery.
func TestWhatIsTooLargeGoesInSmallerPieces(t *testing.T) {
	const most = 10_000
	var mu sync.Mutex
	var got []byte
	refused := 0
	r := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, err := io.ReadAll(q.Body)
		mu.Lock()
		defer mu.Unlock()
		if len(body) > most || err != nil {
			refused++
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		got = append(got, body...)
	}))
	t.Cleanup(r.Close)
	p := NewJSON(HTTPOptions{URL: r.URL})
	huge := append(bytes.Repeat([]byte("x"), most), '\n')
	want := someLines(0, 1000)
	if err := p.Deliver(t.Context(), want); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes of %d arrived: %v", len(got), len(want), err)
	}
	if refused > 10 {
		t.Errorf("%d requests were too large: what the receiver takes is not remembered", refused)
	}
	got = nil
	err := p.Deliver(t.Context(), slices.Concat(someLines(0, 2), huge, someLines(2, 4)))
	part, ok := errors.AsType[*Undelivered](err)
	if !ok || part.Refused != 1 || len(part.Retry) != 0 || !bytes.Equal(got, someLines(0, 4)) {
		t.Errorf("a line that is too large by itself: %v, and arrived: %s", err, got)
	}
}

func TestOTLPPartialSuccess(t *testing.T) {
	partial := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), 2)
	partial = protowire.AppendString(protowire.AppendTag(partial, 2, protowire.BytesType), "too old")
	body := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), partial)
	if _, refused, err := inspectOTLP(body, someLines(0, 3)); refused != 2 || err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("refused %d, %v", refused, err)
	}
	for _, fine := range [][]byte{nil, {0x0a, 0}, []byte("{}"), []byte("thanks"), body[:5]} {
		if _, refused, err := inspectOTLP(fine, someLines(0, 3)); refused != 0 || err != nil {
			t.Errorf("%q: refused %d, %v", fine, refused, err)
		}
	}
}

func FuzzFields(f *testing.F) {
	f.Add(line(1))
	f.Add(`{"a":[{"b":"]"}],"c":-1e9,"d":"\u12`)
	f.Fuzz(func(t *testing.T, s string) {
		got := map[string]string{}
		for name, v := range fields([]byte(s)) {
			got[name.Str] = v.Str
		}
		lineTime([]byte(s))
		severity([]byte(s))
		var flat map[string]string
		if json.Unmarshal([]byte(s), &flat) == nil && !strings.ContainsAny(s, "\n\t\r\\") && strings.HasPrefix(s, "{") && json.Valid([]byte(s)) {
			for name, want := range flat {
				if g, ok := got[name]; ok && g != want && bytes.ContainsRune([]byte(want), '\uFFFD') == false {
					t.Errorf("%s: %q, want %q, of %s", name, g, want, s)
				}
			}
		}
	})
}
