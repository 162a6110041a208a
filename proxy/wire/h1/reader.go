package h1

import (
	"io"
	"sync"
)

// bufferBytes is the size of a connection's read buffer. A larger head moves to a larger buffer.
const bufferBytes = 4 << 10

// emptyReads is how often a source may return neither data nor an error before Fill gives up.
const emptyReads = 16

var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// Reader is the receiving side of a connection, from which heads and bodies are read in turn. It needs a buffer
// only while it has data: [Reader.Release] frees an empty buffer, and the next Fill obtains another. It is not
// safe for concurrent use.
type Reader struct {
	src  io.Reader
	buf  []byte // nil while released
	r, w int    // buf[r:w] has been received but not consumed
	head headScan
}

// Reset makes r read from src, with nothing buffered.
func (r *Reader) Reset(src io.Reader) {
	r.r, r.w = 0, 0
	r.Release()
	*r = Reader{src: src}
}

// Buffered returns the bytes that were received but not consumed. They are valid until the next call of any
// other method except Discard.
func (r *Reader) Buffered() []byte { return r.buf[r.r:r.w] }

// Discard consumes n buffered bytes; n must not exceed len(Buffered()).
func (r *Reader) Discard(n int) {
	if n < 0 || n > r.w-r.r {
		panic("BUG: h1: Discard of more than is buffered")
	}
	r.r += n
	if r.r == r.w {
		r.r, r.w = 0, 0
	}
}

// Release frees the buffer if it is empty, and reports whether it did.
func (r *Reader) Release() bool {
	if r.r != r.w {
		return false
	}
	if len(r.buf) == bufferBytes {
		buffers.Put((*[bufferBytes]byte)(r.buf))
	}
	r.buf = nil
	r.r, r.w = 0, 0
	return true
}

// Room obtains a buffer if there is none, and returns the free space after the buffered bytes, at least one
// byte. It is for owners that read from the source without Fill. They report the number of bytes with
// [Reader.Filled].
func (r *Reader) Room() []byte {
	r.makeRoom()
	return r.buf[r.w:]
}

// Filled adds the first n bytes of what Room returned to the buffered bytes.
func (r *Reader) Filled(n int) { r.w += n }

// Fill reads once from the source and appends to the buffered bytes, making room if necessary. When it gets
// both data and an error, it leaves the error for the next call.
func (r *Reader) Fill() error {
	r.makeRoom()
	for range emptyReads {
		n, err := r.src.Read(r.buf[r.w:])
		r.w += n
		if n > 0 {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return io.ErrNoProgress
}

// makeRoom ensures that there is at least one free byte after the buffered ones.
func (r *Reader) makeRoom() {
	switch {
	case r.buf == nil:
		r.buf = buffers.Get().(*[bufferBytes]byte)[:]
	case r.w < len(r.buf):
	case r.r > 0:
		r.w = copy(r.buf, r.buf[r.r:r.w])
		r.r = 0
	default:
		// Only a head has to be buffered completely, and its size is limited. Growing four times takes at most
		// two steps from 4 to 64 KiB.
		grown := make([]byte, 4*len(r.buf))
		r.w = copy(grown, r.buf[:r.w])
		if len(r.buf) == bufferBytes {
			buffers.Put((*[bufferBytes]byte)(r.buf))
		}
		r.buf = grown
	}
}

// Read implements [io.Reader]. It returns buffered bytes first. Then it reads directly from the source if p is
// at least as large as a buffer.
func (r *Reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if r.r == r.w {
		if len(p) >= bufferBytes {
			return r.src.Read(p)
		}
		if err := r.Fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.buf[r.r:r.w])
	r.Discard(n)
	return n, nil
}

// ReadRequestHead returns the next head, for [ParseRequest], and consumes it. The head is valid until the next
// call of a method of r. One empty line before the request line is skipped (RFC 9112 §2.2).
//
// io.EOF means that the connection ended before a request, and io.ErrUnexpectedEOF that it ended within the
// head. An *[Error] refuses a head, perhaps before its end has arrived. Any other error is that of the source.
// After an error of the source, such as a timeout, the call can be repeated.
func (r *Reader) ReadRequestHead(limits Limits) ([]byte, error) {
	return r.readHead(limits.MaxHead(), requestHead)
}

// ReadResponseHead is like ReadRequestHead, for [ParseResponse].
func (r *Reader) ReadResponseHead(limits Limits) ([]byte, error) {
	return r.readHead(limits.MaxHead(), responseHead)
}

// InHead reports whether a head has arrived in part. A timeout then interrupts a head, and not the wait for
// one.
func (r *Reader) InHead() bool { return r.r != r.w }

func (r *Reader) readHead(limit int, of messagePart) ([]byte, error) {
	for {
		if !r.head.skipped && r.w-r.r >= 2 && string(r.buf[r.r:r.r+2]) == crlf {
			r.Discard(2)
			r.head = headScan{skipped: true}
		}
		end, err := r.head.scan(r.Buffered(), limit, of)
		if err != nil {
			return nil, err
		}
		if end > 0 {
			head := r.buf[r.r : r.r+end]
			r.Discard(end)
			r.head = headScan{}
			return head, nil
		}
		if err := r.Fill(); err != nil {
			if err == io.EOF && r.InHead() {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
}
