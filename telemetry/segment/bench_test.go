package segment

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// BenchmarkSearch searches 200,000 lines in one compressed file, with its index and without.
func BenchmarkSearch(b *testing.B) {
	lines := someLines(rand.New(rand.NewPCG(1, 2)), 200_000)
	path := filepath.Join(b.TempDir(), "access.log")
	var text []byte
	for i := range lines {
		text = append(append(text, lines[i].text()...), '\n')
	}
	write(b, path, text)
	to := rotate(b, path, day.Add(time.Hour), true)
	queries := []struct {
		name string
		Query
	}{{"id", Query{RequestID: lines[777].RequestID}}, {"tenant", Query{Tenant: lines[20].Tenant, Status: "5xx"}}, {"grep", Query{Grep: `items/9\d9"`}}}
	for _, index := range []string{"index", "none"} {
		for _, q := range queries {
			b.Run(q.name+"/"+index, func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				b.ReportAllocs()
				for b.Loop() {
					if _, err := Search(context.Background(), path, q.Query, quote, func([]byte) bool { return true }); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		if index == "index" {
			if err := os.Remove(to + Compressed + IndexExt); err != nil {
				b.Fatal(err)
			}
		}
	}
}

// BenchmarkWrite compresses and indexes typical lines of the access log.
func BenchmarkWrite(b *testing.B) {
	const n = 20_000
	line := `{"time":"2026-11-26T03:01:10.123Z","request_id":"01JD%08X","trace_id":"4bf92f3577b34da6a3ce929d0e0e4736","node":"gw-1","listener":":8080",` +
		`"client_ip":"203.0.113.0","method":"GET","host":"api.acme.example","path":"/api/items/%d","route":"/api/*","status":200,"origin":"upstream",` +
		`"duration_ms":1.204,"upstream_ms":0.981,"upstream":"http://127.0.0.1:8000","bytes_in":0,"bytes_out":1024,"tenant":"acme","subject":"auth0|ann","user_agent":"curl/8"}` + "\n"
	var text []byte
	for i := range n {
		text = fmt.Appendf(text, line, i, i%100)
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Write(io.Discard, bytes.NewReader(text)); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/line")
}
