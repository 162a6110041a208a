package h2

import (
	"net/http"

	"golang.org/x/net/http2/hpack"
)

// tableBytes is the default size of HPACK's dynamic table (SETTINGS_HEADER_TABLE_SIZE), and the largest that a client
// may choose.
const tableBytes = 4096

var errCompression = &connError{codeCompression, "a header block cannot be decoded"}

// decoder decodes the header blocks of one connection (RFC 7541).
type decoder struct {
	hpack *hpack.Decoder
	take  func(name, value string) (wantsMore bool)

	last    literal
	repeats bool   // the field that is being decoded has the value of last
	value   string // of the field that was taken last
}

// newDecoder returns a decoder that passes each field to take. When that wants no more of a block, the decoder only
// keeps its dynamic table up to date.
//
// It has no limit of its own for strings, because that would end the connection where 431 is the right response.
// onContinuation bounds the block, and so its strings.
func newDecoder(take func(name, value string) (wantsMore bool)) *decoder {
	d := &decoder{take: take}
	d.hpack = hpack.NewDecoder(tableBytes, d.emit)
	return d
}

// decode decodes a block, which it may overwrite. It keeps no reference to the block.
func (d *decoder) decode(block []byte) error {
	d.hpack.SetEmitEnabled(true)
	var ok bool
	if f, found := longestLiteral(block); found {
		ok = d.write(block[:f.start]) && d.writeLiteral(block[f.start:f.end], f.value-f.start) && d.write(block[f.end:])
	} else {
		ok = d.write(block)
	}
	d.value = ""
	if !ok || d.hpack.Close() != nil {
		return errCompression
	}
	d.releaseBlock()
	return nil
}

// forget frees the remembered literal.
func (d *decoder) forget() { d.last = literal{} }

// releaseBlock gives the library another block. It refers to the last one, and would keep the read buffer alive.
func (d *decoder) releaseBlock() {
	d.hpack.SetEmitEnabled(false)
	d.write(harmlessBlock)
	_ = d.hpack.Close() // it has no error after a whole field
}

// harmlessBlock is one field of the static table.
var harmlessBlock = []byte{0x82}

func (d *decoder) write(fields []byte) (ok bool) {
	_, err := d.hpack.Write(fields)
	return err == nil
}

// writeLiteral decodes one field, whose long value begins at the index value.
func (d *decoder) writeLiteral(field []byte, value int) (ok bool) {
	code := field[value:]
	if d.last.is(code) {
		code[0] = 0 // the library decodes the name, and an empty value
		d.repeats = true
		ok = d.write(field[:value+1])
		d.repeats = false
		return ok
	}
	decodes := d.hpack.EmitEnabled()
	if ok = d.write(field); ok && decodes {
		d.last.set(code, d.value)
	}
	return ok
}

func (d *decoder) emit(f hpack.HeaderField) {
	if d.repeats {
		f.Value = d.last.value
	}
	d.value = f.Value
	if !d.take(f.Name, f.Value) {
		d.hpack.SetEmitEnabled(false)
	}
}

// decode decodes a header block into c.head. limit bounds the size of its fields.
func (c *Conn) decode(block []byte, limit int, trailer http.Header) error {
	c.head.begin(limit, trailer)
	return c.decoder.decode(block)
}

// dropHead frees what the last header block has left. The caller holds c.mu.
func (c *Conn) dropHead() {
	c.head = headBuilder{}
	c.decoder.forget()
}

func (c *Conn) addField(name, value string) (wantsMore bool) {
	c.head.add(name, value)
	return !c.head.tooLarge()
}
