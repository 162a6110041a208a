package h1

import (
	"io"
	"net/http"
)

// Body reads the body of one message from a [Reader], in any framing. It can be reused after Reset. It is not
// safe for concurrent use.
//
// A malformed chunk gives an *[Error], and a connection that ends too early io.ErrUnexpectedEOF. The connection
// cannot be used after either.
type Body struct {
	r         *Reader
	kind      BodyKind
	remaining int64 // of a Sized body, or of the current chunk
	err       error // sticky; io.EOF at the end

	chunks  chunkState
	section messagePart // trailerSection for a request; responseHead for a response, which allows more
	trailer http.Header
}

// ResetResponse is like Reset, for the body of a response. Faulty chunks are repaired in the same way as its
// head.
func (b *Body) ResetResponse(r *Reader, f Framing) {
	b.Reset(r, f)
	b.section = responseHead
}

// Reset makes b read the next body on r.
func (b *Body) Reset(r *Reader, f Framing) {
	*b = Body{r: r, kind: f.Kind, section: trailerSection}
	switch f.Kind {
	case NoBody:
		b.err = io.EOF
	case Sized:
		b.remaining = f.Length
	case Chunked, UntilClose:
	}
}

// Read implements [io.Reader]. If the end of the body is known, io.EOF comes with the last bytes, which saves a
// further call.
func (b *Body) Read(p []byte) (n int, err error) {
	if b.err != nil || len(p) == 0 {
		return 0, b.err
	}
	switch b.kind {
	case Sized:
		n, err = b.readPart(p)
		if err == nil && b.remaining == 0 {
			err = io.EOF
		}
	case Chunked:
		n, err = b.readChunks(p)
	case UntilClose:
		n, err = b.r.Read(p)
	case NoBody:
		err = io.EOF
	}
	if err != nil && !transient(err) {
		b.err = err
	}
	return n, err
}

// transient reports whether reading can continue after the error. A timeout does not change the state.
func transient(err error) bool {
	t, ok := err.(interface{ Timeout() bool })
	return ok && t.Timeout()
}

// readPart reads the rest of a Sized body or of a chunk.
func (b *Body) readPart(p []byte) (int, error) {
	n, err := b.r.Read(p[:min(int64(len(p)), b.remaining)])
	b.remaining -= int64(n)
	if err == io.EOF && b.remaining > 0 {
		err = io.ErrUnexpectedEOF
	} else if err == io.EOF {
		err = nil
	}
	return n, err
}

// Done reports whether the body has been read to its end, including the trailer section. The Reader is then at
// the next message.
func (b *Body) Done() bool { return b.err == io.EOF }

// Err returns the error that ended the body: io.EOF after a regular end, nil before the end.
func (b *Body) Err() error { return b.err }

// Remaining returns the number of bytes still to be read. It is -1 when that is unknown: before the end of a
// body that is not Sized.
func (b *Body) Remaining() int64 {
	switch {
	case b.Done():
		return 0
	case b.kind == Sized:
		return b.remaining
	}
	return -1
}

// Trailer returns the trailer section of a Chunked body after Done, or nil. Fields that are forbidden there
// have been dropped ([TrailerAllowed]). The caller may keep the map.
func (b *Body) Trailer() http.Header { return b.trailer }

// Direct returns the rest of a Sized body, for a caller that reads the connection itself: the buffered bytes, and how
// many are missing. The caller consumes them and reports the number with Took. ok is false when there is no such rest.
func (b *Body) Direct() (buffered []byte, missing int64, ok bool) {
	if b.err != nil || b.kind != Sized {
		return nil, 0, false
	}
	n := min(int64(len(b.r.Buffered())), b.remaining)
	return b.r.Buffered()[:n], b.remaining - n, true
}

// Took consumes n bytes that the caller took after Direct, buffered ones first.
func (b *Body) Took(n int64) {
	fromBuffer := min(n, int64(len(b.r.Buffered())))
	b.r.Discard(int(fromBuffer))
	b.remaining -= n
	if b.remaining == 0 {
		b.err = io.EOF
	}
}
