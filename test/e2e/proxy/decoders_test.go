package proxy

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

const decodersConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services: {app: {upstreams: ["{{.Upstream}}"]}}
authorizers: {policy: {service: app, protocol: opa, path: /v1/data/allow, body: 1MiB}}
routes:
  - {path: /detect, service: app, auth: none}
  - {path: /block, service: app, auth: none, waf: {mode: block}}
  - {path: /accept, service: app, auth: none, accept: {depth: 32}}
  - {path: /authorizer, service: app, auth: none, authorizer: policy}
  - {path: /change, service: app, auth: none, request: {body: {remove: [a]}}, response: {body: {remove: [a]}}}
  - {path: /meter, service: app, auth: none, limit: {budget: 1000000000, per: 1h, by: address, cost: {from: usage}}}
  - {path: /inspect, service: app, auth: none, waf: {responses: {mode: block}}}
  - {path: /mcp, service: app, auth: none, mcp: {tools: {a: {cost: 1}, "*": {deny: true}}}}
limits: {anonymous: {requests: 10000000, per: 1h}}
waf: {engine: {time: 1m}}
logs: {access: {file: "{{.Dir}}/access.log"}, security: {file: "{{.Dir}}/security.log"}}
`

const bodiesAtOnce = 100

// largestWindows has a compressor for each coding, with the largest window that HTTP allows.
var largestWindows = map[string]func(io.Writer) io.WriteCloser{
	"gzip":    func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
	"deflate": func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) },
	"zstd":    func(w io.Writer) io.WriteCloser { return must.Get(zstd.NewWriter(w, zstd.WithWindowSize(8<<20))) },
	"br": func(w io.Writer) io.WriteCloser {
		return brotli.NewWriterOptions(w, brotli.WriterOptions{Quality: 4, LGWin: 24})
	},
}

// compressedJSON returns an object with a string of so many random bytes and so many spaces.
func compressedJSON(coding string, random, spaces int) []byte {
	noise := make([]byte, random)
	rand.NewChaCha8([32]byte{}).Read(noise)
	var b bytes.Buffer
	w := largestWindows[coding](&b)
	fmt.Fprintf(w, `{"note":"%x%s"}`, noise, bytes.Repeat([]byte{' '}, spaces))
	w.Close()
	return b.Bytes()
}

// decodingPlace is a request that makes one part of the gateway decode a body.
type decodingPlace struct {
	name, path string
	request    []testkit.Option
	media      string // of the response
	response   []byte // compressed; nil: it is small and plain
}

func decodingPlaces(coding string) []decodingPlace {
	const json = "application/json"
	short, long := compressedJSON(coding, 0, 9<<20), compressedJSON(coding, 1200<<10, 7<<20)
	encoding := testkit.Header("Content-Encoding", coding)
	whole := []testkit.Option{testkit.Body(json, short), encoding}
	largestPrompt := []testkit.Option{testkit.Body(json, compressedJSON(coding, 0, 4_000_000)), encoding}
	sniffed := []testkit.Option{testkit.Body("application/octet-stream", short), encoding}
	message := slices.Concat(binary.BigEndian.AppendUint32([]byte{1}, uint32(len(short))), short)
	call := []testkit.Option{
		testkit.Body("application/connect+json", message), testkit.Header("Connect-Content-Encoding", coding),
	}
	list := []testkit.Option{testkit.Body(json, []byte(`{"jsonrpc":"2.0","id":1,"method":"tools/list"}`))}
	return []decodingPlace{
		{name: "detect", path: "/detect", request: whole},
		{name: "block", path: "/block", request: whole},
		{name: "sniffing", path: "/block", request: sniffed},
		{name: "messages", path: "/block", request: call},
		{name: "validation", path: "/accept", request: whole},
		{name: "authorizer", path: "/authorizer", request: whole},
		{name: "changed request", path: "/change", request: whole},
		{name: "prompt", path: "/meter", request: whole},
		{name: "largest prompt", path: "/meter", request: largestPrompt},
		{name: "changed response", path: "/change", media: json, response: short},
		{name: "inspected response", path: "/inspect", media: json, response: short},
		{name: "list of tools", path: "/mcp", request: list, media: json, response: short},
		{name: "events", path: "/detect", media: "text/event-stream", response: short},
		{name: "short metered response", path: "/meter", media: json, response: short},
		{name: "long metered response", path: "/meter", media: json, response: long},
	}
}

func TestDecodersStayWithinTheMemoryLimit(t *testing.T) {
	for coding := range largestWindows {
		for _, place := range decodingPlaces(coding) {
			t.Run(coding+"/"+place.name, func(t *testing.T) { floodDecoder(t, coding, place) })
		}
	}
}

// serveAtOnce runs a service that responds to the flood when all of its requests have arrived.
func serveAtOnce(t *testing.T, coding string, place decodingPlace, arrive func(number string)) string {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		number := r.URL.Query().Get("number")
		if place.response == nil || number == "" {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"result":true}`)
			return
		}
		w.Header().Set("Content-Type", place.media)
		w.Header().Set("Content-Encoding", coding)
		arrive(number)
		w.Write(place.response)
	}))
	t.Cleanup(service.Close)
	return service.URL
}

func floodDecoder(t *testing.T, coding string, place decodingPlace) {
	var pending, flood sync.WaitGroup
	pending.Add(bodiesAtOnce)
	arrived := make(map[string]func())
	for i := range bodiesAtOnce {
		arrived[fmt.Sprint(i)] = sync.OnceFunc(pending.Done)
	}
	upstream := serveAtOnce(t, coding, place, func(number string) {
		arrived[number]()
		pending.Wait()
	})
	limited := testkit.Command{Env: []string{"GOMEMLIMIT=512MiB"}}
	g := testkit.StartGatewayWith(t, limited, decodersConfig, map[string]any{"Upstream": upstream})
	client := g.Client(t)
	client.HTTP.Timeout = testkit.LongestTest
	honest := testkit.Body("application/json", compressedJSON(coding, 8, 0))

	var mu sync.Mutex
	statuses := make(map[int]int)
	for number, done := range arrived {
		flood.Go(func() {
			defer done()
			r, err := client.Try(http.MethodPost, place.path+"?number="+number, place.request...)
			if err != nil {
				t.Error(err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			statuses[r.Status]++
		})
	}
	arrivedFirst := client.Post("/block", honest, testkit.Header("Content-Encoding", coding))
	pending.Wait()
	arrivedLast := client.Post("/block", honest, testkit.Header("Content-Encoding", coding))
	flood.Wait()
	arrivedFirst.Want(http.StatusOK)
	arrivedLast.Want(http.StatusOK)

	peakMiB := memory(t, g.PID()) >> 10
	t.Logf("%d MiB at most; statuses %v", peakMiB, statuses)
	if peakMiB >= 512 {
		t.Errorf("the gateway has had %d MiB, want less than 512", peakMiB)
	}
}
