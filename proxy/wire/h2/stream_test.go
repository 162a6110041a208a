package h2

import (
	"net/http"
	"runtime"
	"testing"
	"weak"

	"golang.org/x/net/http2/hpack"

	"sluice/proxy/wire/serving"
)

// queueRequest returns a connection whose handlers are all busy, and the payload of the request in its queue.
func queueRequest(t *testing.T) (c *Conn, payload []byte) {
	t.Helper()
	c = newConn(&serving.Conn{Settings: &serving.Settings{}}, nil)
	c.workers = c.maxStreams
	host := hpack.HeaderField{Name: ":authority", Value: "api.test"}
	payload = new(blockEncoder).get(t, host, hpack.HeaderField{Name: "x-note", Value: "the first request"})
	h := frameHeader{kind: frameHeaders, flags: flagEndHeaders | flagEndStream, stream: 1}
	if err := c.handle(h, payload); err != nil {
		t.Fatal(err)
	}
	return c, payload
}

func TestAStreamSharesNoBufferWithTheReader(t *testing.T) {
	c, payload := queueRequest(t)
	clear(payload)
	clear(c.head.head)
	buffer := weak.Make(&payload[0])
	runtime.GC()
	if buffer.Value() != nil {
		t.Error("the read buffer is kept while a stream is open")
	}
	head := &c.queue[0].Head
	if head.Method != http.MethodGet || head.Header.Get("X-Note") != "the first request" {
		t.Errorf("the head is %q with %q, want GET with its note", head.Method, head.Header)
	}
}

func TestAResetStreamWaitsWithoutItsHead(t *testing.T) {
	c, _ := queueRequest(t)
	if err := c.handle(frameHeader{kind: frameReset, stream: 1}, make([]byte, 4)); err != nil {
		t.Fatal(err)
	}
	head := &c.queue[0].Head
	if head.Target != "" || len(head.Header) > 0 {
		t.Errorf("the stream keeps %q and %q, want nothing", head.Target, head.Header)
	}
}
