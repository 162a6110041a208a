package proxy

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

const decompressionConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, auth: none}]
limits: {anonymous: {requests: 10000000, per: 1h}}
waf: {mode: block}
logs: {access: {file: "{{.Dir}}/access.log"}, security: {file: "{{.Dir}}/security.log"}}
`

// TestDecompressionIsLimited: the gateway decompresses a body only as far as the firewall inspects it.
func TestDecompressionIsLimited(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
	}))
	t.Cleanup(service.Close)
	g := testkit.StartGateway(t, decompressionConfig, map[string]any{"Upstream": service.URL})
	var bomb bytes.Buffer
	w := gzip.NewWriter(&bomb)
	zeros := make([]byte, 1<<20)
	for range 256 {
		w.Write(zeros)
	}
	w.Close()
	before := memory(t, g.PID())
	for range 20 {
		a := g.Client(t).Post("/", testkit.Body("application/json", bomb.Bytes()), testkit.Header("Content-Encoding", "gzip"))
		if a.Status >= http.StatusInternalServerError {
			t.Fatalf("%d %s", a.Status, a.Body)
		}
	}
	if grown := memory(t, g.PID()) - before; grown >= 256<<10 { // one whole text takes more
		t.Errorf("the memory of the gateway grew by %d MiB", grown>>10)
	}
}

// memory returns the peak resident memory of a process, in KiB.
func memory(t *testing.T, pid int) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	n, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return n
}
