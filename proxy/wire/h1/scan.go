package h1

import "bytes"

// messagePart says to which part of a message field lines belong.
type messagePart uint8

const (
	requestHead messagePart = iota
	responseHead
	trailerSection
)

// headScan finds the end of a head in a growing buffer, and scans no byte twice.
type headScan struct {
	line    int  // start of the first incomplete line
	at      int  // how far the search for its end has come
	lines   int  // number of complete lines
	skipped bool // an empty line before the head was skipped
}

// scan returns the length of the head at the start of b, including its empty line, or 0 while the head is
// incomplete. b must start with the bytes of the previous call. Lines end in CRLF. RFC 9112 §2.2 lets
// recipients accept a bare LF, but not all of them do, so only responses may have one.
func (s *headScan) scan(b []byte, limit int, of messagePart) (int, error) {
	for s.at < len(b) {
		i := bytes.IndexByte(b[s.at:], '\n')
		if i < 0 {
			s.at = len(b)
			break
		}
		lf := s.at + i
		end := lf - 1 // end of the line
		if lf == s.line || b[end] != '\r' {
			if of != responseHead {
				return 0, errBareLF
			}
			end = lf
		}
		if end == s.line {
			if s.lines == 0 && of == responseHead {
				return 0, errEmptyFirst
			}
			if s.lines == 0 {
				return 0, errManyEmpty
			}
			if lf >= limit {
				return 0, errHeadTooLarge
			}
			return lf + 1, nil
		}
		s.lines++
		s.line, s.at = lf+1, lf+1
	}
	if len(b) < limit {
		return 0, nil
	}
	if s.lines == 0 && of == requestHead {
		return 0, errTargetTooLong
	}
	return 0, errHeadTooLarge
}
