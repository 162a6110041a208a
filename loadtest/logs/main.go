// Command logs writes an access log of 24 hours with the gateway's own writer, 10 million lines by default. It
// prints the size on disk and the duration of searches as Markdown tables.
package main

import (
	"context"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sluice/node/admin/logapi"
	"sluice/telemetry"
	"sluice/telemetry/redact"
	"sluice/telemetry/segment"
)

const (
	tenants = 1000
	routes  = 50
	span    = 24 * time.Hour
	repeats = 7 // runs of each search
)

func main() {
	lines := flag.Int("lines", 10_000_000, "how many lines")
	dir := flag.String("dir", "", "directory for the log; default: a temporary one")
	flag.Parse()
	if err := run(*lines, *dir); err != nil {
		fmt.Fprintln(os.Stderr, "logs:", err)
		os.Exit(1)
	}
}

func run(lines int, dir string) error {
	if dir == "" {
		made, err := os.MkdirTemp("", "sluice-logs-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(made)
		dir = made
	}
	file := filepath.Join(dir, "access.log")
	w, err := write(file, lines)
	if err != nil {
		return err
	}
	plain, packed, index, err := sizes(dir)
	if err != nil {
		return err
	}
	all := plain + packed + index
	fmt.Printf("%d lines of %.0f bytes, written in %.0f s of which %.0f s compress what is left\n\n", lines, float64(w.raw)/float64(lines), w.took.Seconds(), w.tail.Seconds())
	fmt.Printf("| on disk | MiB | bytes a line |\n| --- | ---: | ---: |\n")
	for _, row := range []struct {
		what string
		size int64
	}{{"rotated and compressed", packed}, {"their indexes", index}, {"the current file", plain}, {"together", all}} {
		fmt.Printf("| %s | %.0f | %.1f |\n", row.what, float64(row.size)/(1<<20), float64(row.size)/float64(lines))
	}
	hour := w.began.Add(span / 2)
	fmt.Printf("\n| search | found | median | slowest of %d |\n| --- | ---: | ---: | ---: |\n", repeats)
	for _, s := range []struct {
		what string
		segment.Query
	}{
		{"one request id", segment.Query{RequestID: w.middle}},
		{"one request id that is nowhere", segment.Query{RequestID: telemetry.NewRequestID(time.Now().Add(time.Hour))}},
		{"errors of a tenant in one hour", segment.Query{Tenant: tenant(7), Status: "5xx", Since: hour, Until: hour.Add(time.Hour)}},
		{"errors of a small tenant in one hour", segment.Query{Tenant: tenant(tenants / 2), Status: "5xx", Since: hour, Until: hour.Add(time.Hour)}},
		{"errors of a tenant in 24 hours", segment.Query{Tenant: tenant(7), Status: "5xx"}},
	} {
		if err := search(file, s.what, s.Query); err != nil {
			return err
		}
	}
	return nil
}

func search(file, what string, q segment.Query) error {
	q.Limit = 1 << 20 // return everything; a page of the API has 100
	var took []time.Duration
	found := 0
	for range repeats {
		found = 0
		began := time.Now()
		if _, err := segment.Search(context.Background(), file, q, logapi.InLog, func([]byte) bool { found++; return true }); err != nil {
			return err
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	fmt.Printf("| %s | %d | %.1f ms | %.1f ms |\n", what, found, ms(took[repeats/2]), ms(took[repeats-1]))
	return nil
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// written describes the log that write made.
type written struct {
	began      time.Time // the first line's time
	raw        int64     // bytes before compression
	middle     string    // a request id from the middle
	took, tail time.Duration
}

// write writes the lines and waits until all rotated files are compressed.
func write(file string, lines int) (w written, err error) {
	stream, err := telemetry.OpenStream(telemetry.StreamOptions{Name: "access", File: file, MaxSize: 100 << 30})
	if err != nil {
		return w, err
	}
	log := telemetry.NewAccessLog(stream, "gw-1", 1, redact.Default())
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- log.Run(ctx) }()
	began := time.Now()
	w.began = began.Add(-span)
	r := traffic{Rand: rand.New(rand.NewPCG(1, 2))}
	r.zipf = rand.NewZipf(r.Rand, 1.2, 8, tenants-1)
	var dropped uint64
	for i := 0; i < lines; i++ {
		rec := r.record(w.began.Add(time.Duration(float64(span) * float64(i) / float64(lines))))
		if i == lines/2 {
			w.middle = rec.RequestID
		}
		log.Write(rec)
		if i%1000 != 0 {
			continue
		}
		w.raw += int64(len(log.Line(rec)) + 1)
		// The writer drops lines when the disk is too slow. Then wait, and write as many again.
		if now := log.Dropped(); now > dropped {
			i -= int(now - dropped)
			dropped = now
			time.Sleep(200 * time.Millisecond)
		}
	}
	w.raw *= 1000
	wrote := time.Now()
	for {
		plain, err := filepath.Glob(strings.TrimSuffix(file, ".log") + "-*.log")
		if err != nil {
			return w, err
		}
		if len(plain) == 0 && time.Since(wrote) > 3*time.Second {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	w.took, w.tail = time.Since(began), time.Since(wrote)
	stop()
	return w, <-ended
}

// sizes adds up the sizes of the files in dir.
func sizes(dir string) (plain, packed, index int64, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		switch {
		case strings.HasSuffix(path, segment.IndexExt):
			index += info.Size()
		case strings.HasSuffix(path, segment.Compressed):
			packed += info.Size()
		default:
			plain += info.Size()
		}
		return nil
	})
	return plain, packed, index, err
}

func tenant(i int) string { return fmt.Sprintf("tenant-%03d", i) }

// traffic makes records like those of an API with many tenants: few tenants send most requests, every hundredth
// answer is an error, and ids and addresses hardly repeat.
type traffic struct {
	*rand.Rand
	zipf *rand.Zipf
}

var agents = [...]string{
	"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/142.0.0.0 Safari/537.36",
	"Mozilla/5.0 (iPhone; CPU iPhone OS 18_1 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.1 Mobile/15E148 Safari/604.1",
	"python-httpx/0.28.1", "okhttp/4.12.0", "curl/8.14.1", "Go-http-client/2.0", "axios/1.7.9", "PostmanRuntime/7.43.0",
}

func (t traffic) record(at time.Time) *telemetry.Record {
	trace := telemetry.NewTrace(0)
	route := t.IntN(routes)
	rec := &telemetry.Record{
		Time: at, RequestID: telemetry.NewRequestID(at), TraceID: trace.TraceID, SpanID: trace.SpanID,
		Client: netip.AddrFrom4([4]byte{byte(1 + t.IntN(220)), byte(t.IntN(256)), byte(t.IntN(256)), byte(t.IntN(256))}), Protocol: "HTTP/1.1", TLS: "TLS 1.3",
		Method: [...]string{"GET", "GET", "GET", "POST", "PUT"}[t.IntN(5)], Host: "api.acme.example",
		Path: fmt.Sprintf("/api/things%d/%d", route, t.IntN(1_000_000)), Route: fmt.Sprintf("/api/things%d/*", route), Service: "things", Upstream: fmt.Sprintf("http://10.0.0.%d:8000", 1+t.IntN(8)), Attempts: 1,
		Status: 200, Origin: "upstream", Duration: time.Duration(t.ExpFloat64() * 4e7), BytesIn: int64(t.IntN(2000)), BytesOut: int64(t.IntN(20000)),
		Tenant: tenant(int(t.zipf.Uint64())), TenantSource: "claim", Tier: "standard", Subject: fmt.Sprintf("auth0|%08x", t.Uint32()>>8), Auth: "jwt",
		Limit: "standard", LimitResult: telemetry.LimitAdmit, Zone: telemetry.ZoneGreen, Remaining: int64(t.IntN(10000)), UserAgent: agents[t.IntN(len(agents))],
	}
	rec.Wait = rec.Duration * 9 / 10
	rec.Overhead = rec.Duration - rec.Wait
	switch p := t.IntN(100); {
	case p == 0:
		rec.Status, rec.Error = 502, "upstream closed the connection before it answered"
	case p < 4:
		rec.Status = 404
	case p < 6:
		rec.Status = 429
		rec.LimitResult = telemetry.LimitRefuse
		rec.Zone = telemetry.ZoneRed
		rec.Remaining = 0
	}
	return rec
}
