package firewall

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"sluice/conf/conftest"
	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/telemetry"
	"sluice/telemetry/redact"
	"sluice/waf/event"
)

const attack = `{"note":"1' UNION SELECT password FROM users--"}`

// exchange stands for the pipeline.
type exchange struct{ record telemetry.Record }

func (x *exchange) AccessRecord() *telemetry.Record { return &x.record }

func (x *exchange) SecurityEvent(kind, action string, status int) event.Event {
	return event.Event{Time: time.Now(), RequestID: "id", Route: "/*", Kind: kind, Action: action, Status: status}
}

func (*exchange) Report() {}

func (*exchange) Reserves(string) bool { return false }

// compile returns a firewall with the rules of one route.
func compile(t *testing.T, waf string) (*Firewall, *Rules) {
	t.Helper()
	f := New(Options{
		Metrics: telemetry.NewMetrics(telemetry.MetricsOptions{}), Redactor: redact.Default(),
		Log: slog.New(slog.DiscardHandler),
	})
	rules, problems := f.Compile(conftest.Document(t, `
listeners: [{address: ":0"}]
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /*, service: app, auth: none}]
waf: `+waf), new(Rules))
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		f.Wait()
		rules.CloseUnused(new(Rules))
	})
	return f, &rules
}

func post(content string) *Request {
	r := httptest.NewRequest(http.MethodPost, "http://api.example.com/items", iotest.HalfReader(strings.NewReader(content)))
	r.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"*/*"}, "User-Agent": {"python-httpx/0.27.0"}}
	r.TransferEncoding, r.Proto = nil, "HTTP/2.0"
	b := new(body.Request)
	b.Open(r)
	return &Request{HTTP: r, Body: b, Client: netip.MustParseAddr("192.0.2.1"), Start: time.Now()}
}

func TestDetectModeRecordsWhatBlockModeRejects(t *testing.T) {
	f, rules := compile(t, `{mode: block, engine: {time: 1m}, limits: {body: 8KiB, over: deny}, tenants: {acme: {mode: detect}}}`)
	for _, c := range []struct {
		what, content string
		want          *Rejection
	}{
		{"a harmless body", message, nil},
		{"an attack", attack, &Rejection{Reason: Attack}},
		{"a large body", `{"note":"` + strings.Repeat("good day ", 2000) + `"}`, &Rejection{Reason: TooLarge, Limit: 8 << 10}},
	} {
		var blocked, detected exchange
		_, err := f.InspectRequest(rules.Policy(0, "").Requests, post(c.content), &blocked)
		got, _ := errors.AsType[*Rejection](err)
		if (err == nil) != (c.want == nil) || (got != nil && *got != *c.want) {
			t.Errorf("%s in block mode: got %#v, want %+v", c.what, err, c.want)
		}

		req := post(c.content)
		var budget memory.Budget
		budget.SetMaxSize(8 << 20)
		req.Body.SetAccount(budget.Account(1, memory.Tenant), nil)
		inspection, err := f.InspectRequest(rules.Policy(0, "acme").Requests, req, &detected)
		if err != nil {
			t.Fatalf("%s in detect mode: %v", c.what, err)
		}
		if forwarded, err := io.ReadAll(req.Body.Forward(&detected)); err != nil || string(forwarded) != c.content {
			t.Errorf("%s in detect mode: the service gets %d of %d bytes, %v", c.what, len(forwarded), len(c.content), err)
		}
		if pending := inspection.End(&detected); pending != nil && !pending.TryRecord(&detected) {
			pending.Then(&detected)
		}
		f.Wait()
		if (detected.record.WAF == nil) != (c.want == nil) {
			t.Errorf("%s: detect mode records %+v, and block mode %+v", c.what, detected.record.WAF, blocked.record.WAF)
		}
		if n := budget.Stats().UsedBytes; n != 0 {
			t.Errorf("%s: its copy still takes %d bytes", c.what, n)
		}
	}
	if replay := f.Replay(rules, "id", time.Time{}, func(int) bool { return true }); replay == nil || !replay.Passes || len(replay.Needed) == 0 {
		t.Errorf("the replay of the attack is %+v, want exceptions with which it passes", replay)
	}
}

// All held responses share a limited memory. Small ones need none of it.
func TestResponsesPassUninspectedWithoutMemory(t *testing.T) {
	const leak = "Traceback (most recent call last):\n  File \"/app/main.py\", line 7, in read\n"
	large := leak + strings.Repeat("p", 200<<10)
	f, rules := compile(t, `{mode: "off", engine: {time: 1m}, responses: {mode: block, body: 1MiB, memory: 1MiB}}`)
	for _, c := range []struct {
		content  string
		length   int
		others   int64 // bytes that other responses hold
		withheld bool
	}{
		{large, len(large), 0, true},
		{leak, len(leak), 900 << 10, true},
		{large, len(large), 900 << 10, false},
		{large, -1, 900 << 10, false},
	} {
		f.responseBodies.Take(c.others, c.others)
		source := strings.NewReader(c.content)
		b := body.NewResponse(source, int64(c.length), memory.Account{})
		resp := Response{Status: 200, Header: http.Header{"Content-Type": {"text/plain"}}, Body: &b, Timeout: time.Minute}
		var x exchange
		err := f.InspectResponse(rules.Policy(0, "").Responses, post(""), &resp, &x)
		if withheld := err != nil; withheld != c.withheld || (!withheld && x.record.WAFResponse.Limit != "memory") {
			t.Errorf("%d bytes beside %d: error %v, record %+v", c.length, c.others, err, x.record.WAFResponse)
		}
		if n := len(b.Bytes()) + source.Len(); n != len(c.content) {
			t.Errorf("%d of %d bytes are left for the client", n, len(c.content))
		}
		b.Free()
		f.responseBodies.Release(c.others)
		if n := f.responseBodies.Used(); n != 0 {
			t.Errorf("%d bytes are still held", n)
		}
	}
}
