package h2

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit/race"

	"golang.org/x/net/http2/hpack"

	"sluice/proxy/wire/serving"
)

// blockEncoder encodes the header blocks of one connection.
type blockEncoder struct {
	buf     bytes.Buffer
	encoder *hpack.Encoder
}

// get returns the block of a GET request with further fields.
func (e *blockEncoder) get(t *testing.T, fields ...hpack.HeaderField) []byte {
	t.Helper()
	if e.encoder == nil {
		e.encoder = hpack.NewEncoder(&e.buf)
	}
	e.buf.Reset()
	pseudo := []hpack.HeaderField{
		{Name: ":method", Value: "GET"}, {Name: ":scheme", Value: "https"}, {Name: ":path", Value: "/"},
	}
	for _, f := range append(pseudo, fields...) {
		if err := e.encoder.WriteField(f); err != nil {
			t.Fatal(err)
		}
	}
	return bytes.Clone(e.buf.Bytes())
}

// One byte of a block can stand for an entry of the dynamic table, which has up to 4 KiB.
func TestAHeaderBombIsNotExpandedAndTheConnectionGoesOn(t *testing.T) {
	const limit = 16 << 10
	c := newConn(&serving.Conn{Settings: new(serving.Settings)}, nil)
	var client blockEncoder
	var bomb []hpack.HeaderField
	for range 1000 {
		bomb = append(bomb, hpack.HeaderField{Name: "x-bomb", Value: strings.Repeat("a", 3000)})
	}
	late := hpack.HeaderField{Name: "x-late", Value: "indexed after the limit"}
	if err := c.decode(client.get(t, append(bomb, late)...), limit, nil); err != nil {
		t.Fatal(err)
	}
	if !c.head.tooLarge() || len(c.head.head) > limit {
		t.Errorf("too large: %v, with a head of %d bytes; want true, and at most %d",
			c.head.tooLarge(), len(c.head.head), limit)
	}

	if err := c.decode(client.get(t, late), limit, nil); err != nil {
		t.Fatal(err)
	}
	want := "GET / HTTP/1.1\r\nx-late: indexed after the limit\r\n\r\n"
	if fault := c.head.finish(); fault != "" || string(c.head.head) != want {
		t.Errorf("the next request is %q (%s), want %q", c.head.head, fault, want)
	}
}

func TestFieldsBeyondTheLimitAreNotAllocated(t *testing.T) {
	race.Skip(t)
	c := newConn(&serving.Conn{Settings: new(serving.Settings)}, nil)
	var fields []hpack.HeaderField
	for i := range 1000 {
		fields = append(fields, hpack.HeaderField{Name: fmt.Sprint("x-", i), Value: "some text", Sensitive: true})
	}
	block := new(blockEncoder).get(t, fields...)
	allocations := testing.AllocsPerRun(10, func() {
		if err := c.decode(block, 200, nil); err != nil {
			t.Fatal(err)
		}
	})
	if allocations > 50 {
		t.Errorf("%v allocations for 1000 fields of which the second is over the limit, want a few", allocations)
	}
}

func TestAMalformedBlockEndsTheConnection(t *testing.T) {
	for name, block := range map[string][]byte{
		"index 0":               {0x80},
		"unknown index":         {0x80 | 62},
		"truncated value":       {0x04, 5, '/'},
		"table of 4097 bytes":   {0x3f, 0xe2, 0x1f},
		"Huffman code of zeros": {0x04, 0x81, 0x00}, // padding must be ones (RFC 7541 §5.2)
	} {
		c := newConn(&serving.Conn{Settings: new(serving.Settings)}, nil)
		if err := c.decode(block, 1000, nil); err != errCompression {
			t.Errorf("%s: %v, want %v", name, err, errCompression)
		}
	}
}
