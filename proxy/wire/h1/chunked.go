package h1

import (
	"bytes"
	"io"
	"maps"
	"net/http"

	"sluice/internal/hexdigit"
)

const (
	// chunkLineBytes bounds a chunk-size line with its extensions, which are hardly ever used.
	chunkLineBytes = 256
	// chunkDigits is the largest number of hexadecimal digits in a chunk size: what fits in an int64.
	chunkDigits = 15
	// freeChunkOverhead is the overhead that each chunk may have, and maxChunkOverhead how much more may
	// accumulate. Without a limit, "1;extension…" for every single byte would cost the receiver far more than
	// the sender. One-byte chunks without extensions (6 bytes each) are allowed, because regular streams have
	// them.
	freeChunkOverhead = 16
	maxChunkOverhead  = 16 << 10
)

// chunkStage is the next element of a chunked body.
type chunkStage uint8

const (
	stageSize    chunkStage = iota // a chunk-size line
	stageData                      // data of the chunk
	stageEnd                       // the CRLF after the data
	stageTrailer                   // the trailer section, or only the empty line
)

// chunkState is the state of decoding a chunked body (RFC 9112 §7.1).
type chunkState struct {
	stage    chunkStage
	overhead int64 // framing bytes beyond the allowance
	scanned  int   // how much of the current line has been scanned
	section  headScan
}

// readChunks decodes into p. It waits for the connection only when it has nothing to return.
func (b *Body) readChunks(p []byte) (n int, err error) {
	for {
		if b.chunks.stage == stageData {
			wouldDelayData := n > 0 && len(b.r.Buffered()) == 0
			if n == len(p) || wouldDelayData {
				return n, nil
			}
			k, err := b.readPart(p[n:])
			n += k
			if err != nil {
				return n, err
			}
			if b.remaining == 0 {
				b.chunks.stage = stageEnd
			}
			continue
		}
		done, err := b.framing()
		if done {
			return n, io.EOF
		}
		if err == errMore {
			if n > 0 {
				return n, nil
			}
			err = b.r.Fill()
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
		}
		if err != nil {
			return n, err
		}
	}
}

// errMore says that the next element is not completely buffered yet.
var errMore = bad("more input is needed")

// framing decodes the next element that is not data, from the buffered bytes. done is true when the body is
// complete.
func (b *Body) framing() (done bool, err error) {
	buf := b.r.Buffered()
	switch b.chunks.stage {
	case stageSize:
		line, n, err := b.chunkLine(buf)
		if err != nil {
			return false, err
		}
		size, err := chunkSize(line)
		if err != nil {
			return false, err
		}
		b.chunks.overhead = max(0, b.chunks.overhead+int64(n)+2-freeChunkOverhead-2*size)
		if b.chunks.overhead > maxChunkOverhead {
			return false, errChunkOverhead
		}
		b.r.Discard(n)
		b.chunks.scanned = 0
		b.remaining = size
		b.chunks.stage = stageData
		if size == 0 {
			b.chunks.stage = stageTrailer
		}

	case stageEnd:
		if b.section == responseHead && len(buf) > 0 && buf[0] == '\n' {
			b.r.Discard(1)
			b.chunks.stage = stageSize
			return false, nil
		}
		if arrived := min(len(buf), len(crlf)); string(buf[:arrived]) != crlf[:arrived] {
			return false, errChunkEnd
		}
		if len(buf) < 2 {
			return false, errMore
		}
		b.r.Discard(2)
		b.chunks.stage = stageSize

	case stageTrailer:
		return b.readTrailer(buf)

	case stageData:
	}
	return false, nil
}

// chunkLine returns the chunk-size line at the start of buf without its line end, and its length n with the
// line end.
func (b *Body) chunkLine(buf []byte) (line []byte, n int, err error) {
	i := bytes.IndexByte(buf[b.chunks.scanned:], '\n')
	if i < 0 {
		if len(buf) >= chunkLineBytes {
			return nil, 0, errChunkLineLong
		}
		b.chunks.scanned = len(buf)
		return nil, 0, errMore
	}
	lf := b.chunks.scanned + i
	switch {
	case lf >= chunkLineBytes:
		return nil, 0, errChunkLineLong
	case lf > 0 && buf[lf-1] == '\r':
		return buf[:lf-1], lf + 1, nil
	case b.section == responseHead:
		return buf[:lf], lf + 1, nil
	}
	return nil, 0, errBareLF
}

// chunkSize parses a chunk-size line: hexadecimal digits, and perhaps extensions, which are checked for invalid
// characters and ignored. Whitespace before extensions is allowed (§7.1.1). Whitespace without extensions is
// common: old servers pad the size to a fixed width.
func chunkSize(line []byte) (int64, error) {
	var size int64
	digits := 0
	for digits < len(line) && classes[line[digits]]&classHex != 0 {
		if size>>(4*chunkDigits-4) != 0 { // zeros before them do not count
			return 0, errChunkSizeLarge
		}
		size = size<<4 | int64(hexdigit.Value(line[digits]))
		digits++
	}
	if digits == 0 {
		return 0, errChunkSize
	}
	extension := TrimValue(line[digits:])
	if len(extension) == 0 {
		return size, nil
	}
	if extension[0] != ';' {
		return 0, errChunkSize
	}
	if !ValidValue(extension) {
		return 0, errChunkExtension
	}
	return size, nil
}

// readTrailer consumes the end of the body from buf: an empty line, or fields and an empty line.
func (b *Body) readTrailer(buf []byte) (done bool, err error) {
	if b.section == responseHead && len(buf) > 0 && buf[0] == '\n' {
		b.r.Discard(1)
		return true, nil
	}
	if len(buf) >= 2 && string(buf[:2]) == crlf {
		b.r.Discard(2)
		return true, nil
	}
	if len(buf) < 2 {
		if len(buf) == 1 && buf[0] == '\n' {
			return false, errBareLF
		}
		return false, errMore
	}
	end, err := b.chunks.section.scan(buf, maxTrailerBytes, b.section)
	switch {
	case err == errHeadTooLarge:
		return false, errTrailerTooLarge
	case err != nil:
		return false, err
	case end == 0:
		return false, errMore
	}
	fields := Fields{Header: make(http.Header)} // trailers are too rare to keep storage for them
	if err := fields.scan(buf[:end], 0, b.section); err != nil {
		return false, err
	}
	fields.fill(buf[:end])
	b.r.Discard(end)
	b.trailer = fields.Header
	maps.DeleteFunc(b.trailer, func(name string, _ []string) bool { return !TrailerAllowed(name) })
	return true, nil
}
