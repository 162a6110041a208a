package peers

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// StartGRPCEcho is a service that returns each message of a call in capitals at once, over HTTP/2 without TLS.
func StartGRPCEcho(t *testing.T) (up *httptest.Server, protocols *http.Protocols) {
	protocols = new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	up = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Trailer", "Grpc-Status")
		buf := make([]byte, 16)
		for {
			n, err := r.Body.Read(buf)
			if n > 0 {
				w.Write(bytes.ToUpper(buf[:n]))
				w.(http.Flusher).Flush()
			}
			if err != nil {
				break
			}
		}
		w.Header().Set("Grpc-Status", "0")
	}))
	up.Config.Protocols = protocols
	up.Start()
	t.Cleanup(up.Close)
	return up, protocols
}

const GRPCService = `{upstreams: ["{{.Upstream}}"], protocol: h2c}`

// CallGRPC begins a gRPC call and sends one message.
func CallGRPC(t *testing.T, ctx context.Context, transport *http.Transport, url string) (feed *io.PipeWriter, resp *http.Response) {
	t.Helper()
	body, feed := io.Pipe()
	r, err := http.NewRequestWithContext(ctx, "POST", url+"/svc/Method", body)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/grpc")
	r.Header.Set("TE", "trailers")
	go io.WriteString(feed, "one")
	if resp, err = transport.RoundTrip(r); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	ReadGRPC(t, resp, "ONE")
	return feed, resp
}

// ReadGRPC reads the next message of a call and checks it.
func ReadGRPC(t *testing.T, resp *http.Response, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(resp.Body, got); err != nil || string(got) != want {
		t.Fatalf("%q, %v, want %q", got, err, want)
	}
}
