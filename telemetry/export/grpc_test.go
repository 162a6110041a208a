package export

import (
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	logs "go.opentelemetry.io/proto/otlp/logs/v1"
	"google.golang.org/protobuf/proto"

	"sluice/internal/testkit"
)

// grpcCollector is a server of gRPC's own library. It appends the messages that it accepts to a file, and the
// header field "response" chooses its response.
const grpcCollector = `
import sys, grpc
from concurrent.futures import ThreadPoolExecutor

def field(number, value):
    return bytes([number << 3 | 2, len(value)]) + value

def export(message, context):
    response = dict(context.invocation_metadata()).get("response", "")
    if response == "partial":
        return field(1, b"\x08\x01" + field(2, b"too old"))
    if response == "throttle":
        info = field(1, b"type.googleapis.com/google.rpc.RetryInfo") + field(2, field(1, b"\x08\x07"))
        context.set_trailing_metadata([("grpc-status-details-bin", b"\x08\x08" + field(3, info))])
        response = "RESOURCE_EXHAUSTED"
    if response:
        context.abort(grpc.StatusCode[response], "not now")
    with open(sys.argv[2], "ab") as f:
        f.write(message)
    return b""

server = grpc.server(ThreadPoolExecutor(2), options=[("grpc.max_receive_message_length", 20000)], handlers=[
    grpc.method_handlers_generic_handler("opentelemetry.proto.collector." + service,
        {"Export": grpc.unary_unary_rpc_method_handler(export)})
    for service in ("logs.v1.LogsService", "trace.v1.TraceService")])
server.add_insecure_port(sys.argv[1])
server.start()
server.wait_for_termination()
`

func TestOTLPOverGRPC(t *testing.T) {
	dir, address := t.TempDir(), testkit.FreeAddr(t)
	file := filepath.Join(dir, "got")
	testkit.Start(t, testkit.Command{Path: "/usr/bin/python3", Dir: dir, Args: []string{"-c", grpcCollector, address, file}})
	testkit.Eventually(t, testkit.Timeout, func() error {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return c.Close()
	})
	deliver := func(open func(HTTPOptions) Protocol, o HTTPOptions, lines []byte) *Undelivered {
		o.URL, o.Protocol = "http://"+address, "grpc"
		p := open(o)
		defer p.Close()
		part, _ := errors.AsType[*Undelivered](p.Deliver(t.Context(), lines))
		return part
	}
	// The first lines are more than the server accepts in one message.
	for _, part := range []*Undelivered{
		deliver(NewOTLP, HTTPOptions{}, someLines(0, 300)), deliver(NewOTLP, HTTPOptions{Gzip: true}, someLines(300, 310)),
	} {
		if part != nil {
			t.Fatal(part)
		}
	}
	var got logs.LogsData
	data, err := os.ReadFile(file)
	if err := errors.Join(err, proto.Unmarshal(data, &got)); err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, request := range got.ResourceLogs {
		for _, r := range request.ScopeLogs[0].LogRecords {
			if r.Body.GetStringValue() != line(n) {
				t.Fatalf("record %d is %s", n, r.Body)
			}
			n++
		}
	}
	if n != 310 || len(got.ResourceLogs) < 3 {
		t.Errorf("%d records in %d messages, want 310 in 3 or more", n, len(got.ResourceLogs))
	}
	if part := deliver(NewOTLPTraces, HTTPOptions{}, []byte(`{"name":"GET /"}`+"\n")); part != nil {
		t.Errorf("spans: %v", part)
	}

	for response, want := range map[string]struct {
		refused, again int
		after          time.Duration
		says           string
	}{
		"partial":           {1, 0, 0, "too old"},
		"throttle":          {0, 2, 7 * time.Second, "status 8"},
		"UNAVAILABLE":       {0, 2, 0, "not now"},
		"UNAUTHENTICATED":   {0, 2, 0, "status 16"},
		"PERMISSION_DENIED": {0, 2, 0, "status 7"},
		"UNIMPLEMENTED":     {0, 2, 0, "status 12"},
		"INVALID_ARGUMENT":  {2, 0, 0, "status 3"},
	} {
		part := deliver(NewOTLP, HTTPOptions{Headers: map[string]string{"Response": response}}, someLines(0, 2))
		if part == nil || part.Refused != want.refused || int(countLines(part.Retry)) != want.again ||
			part.RetryAfter != want.after || !strings.Contains(part.Error(), want.says) {
			t.Errorf("%s: %#v, want %+v", response, part, want)
		}
	}
}

func TestThePortOfGRPCChoosesIt(t *testing.T) {
	for c, want := range map[[2]string]bool{
		{"", "c:4317"}: true, {"", "c:4318"}: false, {"", "c"}: false, {"grpc", "c"}: true, {"http/protobuf", "c:4317"}: false,
	} {
		if got := usesGRPC(c[0], &url.URL{Host: c[1]}); got != want {
			t.Errorf("%q: %t", c, got)
		}
	}
}
