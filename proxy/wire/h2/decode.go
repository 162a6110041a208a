package h2

import (
	"net/http"

	"golang.org/x/net/http2/hpack"
)

// tableBytes is the default size of HPACK's dynamic table (SETTINGS_HEADER_TABLE_SIZE), and the largest that a client
// may choose.
const tableBytes = 4096

var errCompression = &connError{codeCompression, "a header block cannot be decoded"}

// decode decodes a header block (RFC 7541) into c.head. limit bounds the size of its fields.
//
// The decoder has no limit of its own for strings, because that would end the connection where 431 is the right
// response. onContinuation bounds the block, and so its strings.
func (c *Conn) decode(block []byte, limit int, trailer http.Header) error {
	c.head.begin(limit, trailer)
	c.decoder.SetEmitEnabled(true)
	if _, err := c.decoder.Write(block); err != nil {
		return errCompression
	}
	if err := c.decoder.Close(); err != nil {
		return errCompression
	}
	return nil
}

// addField takes a field from the decoder. Of a block that is too large, the decoder then only keeps its dynamic table
// up to date.
func (c *Conn) addField(f hpack.HeaderField) {
	c.head.add(f.Name, f.Value)
	if c.head.tooLarge() {
		c.decoder.SetEmitEnabled(false)
	}
}
