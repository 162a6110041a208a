package stream

import (
	"cmp"
	"encoding/binary"
	"net"
	"sync"
	"sync/atomic"
)

// frameParser follows the frames of a WebSocket connection in one direction (RFC 6455 §5.2), so that the gateway
// can send a frame of its own between two others. The zero value is at the beginning of a frame.
type frameParser struct {
	head   [14]byte
	have   int    // bytes of an incomplete head
	left   uint64 // bytes of payload to come
	opcode byte   // of the last complete head
	code   []byte // the first two bytes of the payload of a close frame
}

// boundary reports whether the next byte begins a frame.
func (f *frameParser) boundary() bool { return f.have == 0 && f.left == 0 }

// take follows p, but not beyond the end of the current frame, and returns how many bytes of p that is.
func (f *frameParser) take(p []byte) (n int) {
	for n < len(p) {
		if f.left > 0 {
			k := min(f.left, uint64(len(p)-n))
			if f.opcode == opcodeClose {
				f.code = append(f.code, p[n:n+min(int(k), 2-len(f.code))]...)
			}
			f.left -= k
			return n + int(k) // the frame or p has ended
		}
		f.head[f.have] = p[n]
		f.have++
		n++
		if f.have < f.headLength() {
			continue
		}
		f.opcode = f.head[0] & 0xf
		f.left = f.payload()
		f.have = 0
		if f.left == 0 {
			return n
		}
	}
	return n
}

// closeCode returns the code in the close frame of a server, or 0.
func (f *frameParser) closeCode() uint16 {
	if len(f.code) < 2 {
		return 0
	}
	return binary.BigEndian.Uint16(f.code)
}

// headLength returns the length of the current head, as far as it is known.
func (f *frameParser) headLength() int {
	if f.have < 2 {
		return 2
	}
	n := 2
	switch f.head[1] & 0x7f {
	case 126:
		n += 2
	case 127:
		n += 8
	}
	if f.head[1]&0x80 != 0 {
		n += 4 // masking key
	}
	return n
}

// payload returns the payload length that a complete head announces.
func (f *frameParser) payload() uint64 {
	switch n := f.head[1] & 0x7f; n {
	case 126:
		return uint64(binary.BigEndian.Uint16(f.head[2:]))
	case 127:
		return binary.BigEndian.Uint64(f.head[2:])
	default:
		return uint64(n)
	}
}

const opcodeClose = 8 // the first of those of control frames

const closeInternalError = 1011 // RFC 6455 §7.4.1

// closeFrame makes a close frame (RFC 6455 §5.5.1). Frames to a server must be masked. A constant text needs no
// secret key, and a key of zeros changes nothing. The reason must be short enough for a control frame.
func closeFrame(code uint16, reason string, toServer bool) []byte {
	b := []byte{0x80 | opcodeClose, byte(2 + len(reason))}
	if toServer {
		b[1] |= 0x80
		b = append(b, 0, 0, 0, 0)
	}
	return append(binary.BigEndian.AppendUint16(b, code), reason...)
}

// frameWriter is one direction of a WebSocket tunnel.
type frameWriter struct {
	dst        net.Conn
	closeFrame atomic.Pointer[[]byte] // ends the direction, at the next boundary; nil: it continues
	onClose    func()                 // is called before a close frame is forwarded, and so before any response to it

	mu     sync.Mutex // guards the fields below, and writing to dst
	frames frameParser
	closed bool // a close frame has been forwarded. Browsers take a second one for a broken connection.
	ended  bool // the gateway has ended the direction, and later data is dropped

	hasMessage bool // a whole frame of a message has been forwarded
}

// write forwards p, up to the end of the direction. closes reports whether a close frame ends in p.
func (w *frameWriter) write(p []byte) (closes bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	// p may be the other side's response to its own close frame, which must not overtake the one of this side.
	err = w.endIfDue()
	from := 0 // all before it has been written or dropped
	for to := 0; to < len(p) && err == nil; {
		to += w.frames.take(p[to:])
		if w.frames.boundary() && w.frames.opcode == opcodeClose {
			closes, w.closed = true, true
			w.onClose()
		}
		if w.frames.boundary() && w.frames.opcode < opcodeClose && !w.ended {
			w.hasMessage = true
		}
		if to < len(p) && w.closeFrame.Load() == nil {
			continue
		}
		if !w.ended {
			_, err = w.dst.Write(p[from:to])
		}
		from, err = to, cmp.Or(err, w.endIfDue())
	}
	return closes, err
}

// end sends the close frame, if one is set: now, or when the current frame is complete.
func (w *frameWriter) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	_ = w.endIfDue() // a side that does not accept it is cut off soon
}

// endIfDue ends the direction if a close frame is set and no frame is in flight. The caller holds w.mu.
func (w *frameWriter) endIfDue() (err error) {
	frame := w.closeFrame.Load()
	if frame == nil || w.ended || !w.frames.boundary() {
		return nil
	}
	w.ended = true
	if !w.closed {
		_, err = w.dst.Write(*frame)
	}
	return err
}
