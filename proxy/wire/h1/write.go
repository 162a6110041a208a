package h1

import (
	"net/http"
	"strconv"
)

// LastChunk ends a chunked body that has no trailer section.
const LastChunk = "0\r\n\r\n"

const crlf = "\r\n"

// Reason returns the standard reason phrase of a status.
func Reason(status int) string {
	if text := http.StatusText(status); text != "" {
		return text
	}
	return "status code " + strconv.Itoa(status)
}

// AppendStatusLine appends a status line of version 1.minor. status must have three digits.
func AppendStatusLine(dst []byte, minor, status int, reason string) []byte {
	if minor == 1 && status == http.StatusOK && reason == "OK" {
		return append(dst, "HTTP/1.1 200 OK\r\n"...)
	}
	dst = append(dst, "HTTP/1."...)
	dst = append(dst, '0'+byte(minor), ' ')
	dst = strconv.AppendInt(dst, int64(status), 10)
	dst = AppendValue(append(dst, ' '), reason)
	return append(dst, crlf...)
}

// AppendField appends one field line. name must be a token. Characters that are not allowed in a value are written
// as spaces, so no value can end its line.
func AppendField(dst []byte, name, value string) []byte {
	dst = append(dst, name...)
	dst = append(dst, ": "...)
	dst = AppendValue(dst, TrimValue(value))
	return append(dst, crlf...)
}

// AppendValue appends a trimmed field value. Characters that are not allowed in it are written as spaces.
func AppendValue(dst []byte, value string) []byte {
	start := len(dst)
	dst = append(dst, value...)
	if !ValidValue(dst[start:]) {
		for i, c := range dst[start:] {
			if forbiddenInValue(c) {
				dst[start+i] = ' '
			}
		}
	}
	return dst
}

// AppendLength appends a Content-Length line.
func AppendLength(dst []byte, n int64) []byte {
	dst = append(dst, "Content-Length: "...)
	dst = strconv.AppendInt(dst, n, 10)
	return append(dst, crlf...)
}

// AppendChunkSize appends the line before a chunk of n bytes, n > 0. A CRLF must follow the data.
func AppendChunkSize(dst []byte, n int) []byte {
	dst = strconv.AppendInt(dst, int64(n), 16)
	return append(dst, crlf...)
}

// AppendTrailer ends a chunked body with a trailer section.
func AppendTrailer(dst []byte, trailer http.Header) []byte {
	dst = append(dst, "0\r\n"...)
	for name, values := range trailer {
		dst = AppendTrailerField(dst, name, values)
	}
	return append(dst, crlf...)
}

// AppendTrailerField appends the lines of one field of a trailer section, unless its name is not allowed there.
func AppendTrailerField(dst []byte, name string, values []string) []byte {
	if IsToken(name) && TrailerAllowed(name) {
		for _, value := range values {
			dst = AppendField(dst, Spelling(name), value)
		}
	}
	return dst
}

// ValidTarget reports whether s can be sent as a request target: not empty, and without spaces, control characters
// and #.
func ValidTarget(s string) bool { return len(s) > 0 && allOf(s, classTarget) }
