package httpserver

import (
	"crypto/tls"
	"net"
	"sync"

	"sluice/proxy/wire/h1"
)

// send writes the buffered data, then p. last ends the body. It makes one write when everything fits the
// buffer, else one vectored write.
func (r *response) send(p []byte, last bool) error {
	if r.err != nil {
		return r.err
	}
	r.holdBuffers()
	if !r.headDone {
		r.composeHead(len(p))
	}
	if !r.SendsBody() {
		p = nil
		r.body = r.body[:0]
	}
	var tail []byte
	if r.chunking {
		if n := len(r.body) + len(p); n > 0 {
			r.out = h1.AppendChunkSize(r.out, n)
			tail = lineEnd
		}
	}
	r.out = append(r.out, r.body...)
	r.body = r.body[:0]
	if len(r.out)+len(p)+len(tail)+len(h1.LastChunk) <= outBytes {
		r.out = append(r.out, p...)
		r.out = append(r.out, tail...)
		p, tail = nil, nil
	}
	if r.chunking && last {
		if len(p) > 0 {
			// The rest of the chunk is too large for the buffer and is written first.
			r.flushOut(p, tail)
			p, tail = nil, nil
		}
		r.out = append(r.out, "0\r\n"...)
		for name, values := range r.Trailer {
			r.out = h1.AppendTrailerField(r.out, name, values)
		}
		r.out = append(r.out, lineEnd...)
	}
	r.flushOut(p, tail)
	return r.err
}

var lineEnd = []byte("\r\n")

// flushOut writes r.out, then p and tail.
func (r *response) flushOut(p, tail []byte) {
	out := r.out
	r.out = r.out[:0]
	if r.err != nil {
		return
	}
	c := r.x.conn
	c.writing.Add(1)
	switch {
	case len(p) == 0 && len(out) > 0:
		r.err = c.write(out)
	case len(p) > 0 && len(out)+len(tail) == 0:
		r.err = c.write(p)
	case len(p) > 0:
		r.err = r.writev(c.Sock, out, p, tail)
	}
	c.writing.Add(1)
	if r.err != nil {
		r.closeAfter = true
		r.x.Ctx.Cancel() // the client has disconnected or does not read
	}
}

// writev writes all three, with one system call where the connection supports it.
func (r *response) writev(sock net.Conn, out, p, tail []byte) (err error) {
	if _, secured := sock.(*tls.Conn); secured && len(out)+len(p)+len(tail) <= copyBytes {
		// Separate writes would be separate TLS records and system calls.
		buf := copies.Get().(*[copyBytes]byte)
		defer copies.Put(buf)
		whole := append(append(append(buf[:0], out...), p...), tail...)
		_, err = sock.Write(whole)
		return err
	}
	r.vector = r.pieces[:0]
	for _, piece := range [...][]byte{out, p, tail} {
		if len(piece) > 0 {
			r.vector = append(r.vector, piece)
		}
	}
	_, err = r.vector.WriteTo(sock)
	clear(r.pieces[:])
	r.vector = nil
	return err
}

// finish completes the response after the handler has returned.
func (r *response) finish() {
	r.Done = true
	if r.Status == 0 {
		r.WriteHeader(200)
	}
	if !r.headDone || len(r.out) > 0 || len(r.body) > 0 || r.chunking {
		_ = r.send(nil, true) // the error stays in w.err
	}
}

// canReuse reports whether another response can follow on the connection.
func (r *response) canReuse() bool {
	if r.closeAfter || r.err != nil {
		return false
	}
	// If fewer bytes than declared were written, the client still waits for the rest.
	return !r.SendsBody() || r.Declared < 0 || r.Declared == r.Written
}

// endsWithConnection reports whether only the end of the connection marks the end of the body. A truncated body
// would then look complete.
func (r *response) endsWithConnection() bool {
	return r.headDone && !r.chunking && r.Declared < 0 && r.SendsBody()
}

// copyBytes is the size of the buffer in which writev joins its parts for TLS.
const copyBytes = 64 << 10

var copies = sync.Pool{New: func() any { return new([copyBytes]byte) }}
