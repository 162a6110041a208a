package logapi

import (
	"encoding/json"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestTheLimitThatRefusesIsNamed(t *testing.T) {
	for line, want := range map[string]string{
		`"status":429,"origin":"quota-exceeded","limit":"tenant"`:                                           "quota tenant",
		`"status":429,"origin":"quota-exceeded","limit":"route:a b","error":"faster than the burst allows"`: "burst route:a b",
		`"status":429,"origin":"too-many-at-once","limit":"key-concurrent","key_id":"k1"`:                   "concurrent key:k1",
		`"status":429,"origin":"upstream","route":"api","limit":"tenant"`:                                   "service route:api",
		`"status":200,"origin":"upstream","limit":"tenant"`:                                                 "",
	} {
		if f := readFields([]byte("{" + line + "}")); string(f.rejectedBy()) != want {
			t.Errorf("%s: %q, want %q", line, f.rejectedBy(), want)
		}
	}
}

// The fields of a line are those that a JSON parser finds, whatever clients have sent.
func TestFieldsAreReadLikeAJSONParser(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pieces := []string{`"`, `\`, `,"tenant":"evil"`, "{", "}", "]", "a", "/", "é", "\n", ":", ",", " "}
	text := func() string {
		var b strings.Builder
		for range r.IntN(6) {
			b.WriteString(pieces[r.IntN(len(pieces))])
		}
		return b.String()
	}
	for range 3000 {
		type firewall struct {
			Action string `json:"action"`
			Score  int    `json:"score"`
			Rules  []int  `json:"rules"`
			Match  string `json:"match"`
		}
		want := struct {
			Time   string    `json:"time"`
			Client string    `json:"client_ip"`
			Path   string    `json:"path"`
			Status int       `json:"status"`
			Took   float64   `json:"duration_ms"`
			Tenant string    `json:"tenant"`
			WAF    *firewall `json:"waf,omitempty"`
			Agent  string    `json:"user_agent"`
			Node   string    `json:"node"`
		}{"t", "203.0.113.7", text(), 200 + r.IntN(300), r.Float64(), text(), nil, text(), text()}
		if r.IntN(2) == 0 {
			want.WAF = &firewall{text(), 5, []int{942100, 1}, text()}
		}
		line, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		got := readFields(line)
		if unquoted(got.path) != want.Path || unquoted(got.tenant) != want.Tenant || unquoted(got.agent) != want.Agent ||
			unquoted(got.node) != want.Node || got.status != want.Status || string(got.client) != want.Client ||
			(want.WAF != nil) != slices.Equal(got.rules(), []int{942100, 1}) {
			t.Fatalf("%s\nis read as %+v", line, got)
		}
		readFields(line[:r.IntN(len(line))]) // an incomplete line, which is still being written
	}
}

func BenchmarkCount(b *testing.B) {
	line := []byte(`{"time":"2026-03-01T03:00:00.000Z","request_id":"r","client_ip":"203.0.113.7","path":"/api/items",` +
		`"status":401,"duration_ms":1.5,"origin":"upstream","tenant":"acme","route":"api",` +
		`"user_agent":"python-requests/2.31","node":"gw-1"}`)
	c := newCounter(&CountQuery{By: []string{"address", "network", "path", "agent", "tenant", "rule", "route", "key", "subject"}, StepMS: 15000}, where)
	b.SetBytes(int64(len(line)))
	b.ReportAllocs()
	for b.Loop() {
		c.count(line)
	}
}

func where(a netip.Addr) (country, asn string) {
	if strings.HasPrefix(a.String(), "203.0.113.") {
		return "KP", "64496"
	}
	return "", ""
}
