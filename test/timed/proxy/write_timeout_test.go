package proxy

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/proxy/wire/httpserver"
)

// A write may take longer than WriteTimeout, as long as the client accepts some of it. The server learns that from the
// kernel, so this test cannot use simulated time.
func TestWriteTimeoutIsForSilence(t *testing.T) {
	const timeout = time.Second
	result := make(chan error, 1)
	server := &httpserver.Server{WriteTimeout: timeout, BodyRate: -1}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, err := w.Write(make([]byte, 8<<20)) // no socket accepts so much at once
		result <- err
	})
	socket := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	go server.Serve(socket)
	defer server.Close()

	c := must.Get(net.Dial("tcp", socket.Addr().String()))
	defer c.Close()
	io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	began := time.Now()
	go func() {
		for time.Since(began) < 2*timeout {
			time.Sleep(timeout / 20)
			io.CopyN(io.Discard, c, 64<<10)
		}
		io.Copy(io.Discard, c)
	}()
	if err := <-result; err != nil {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
}
