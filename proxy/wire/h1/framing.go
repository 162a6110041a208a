package h1

import "net/http"

// BodyKind is the way in which the end of a body is determined (RFC 9112 §6.3).
type BodyKind uint8

// The kinds of bodies.
const (
	NoBody     BodyKind = iota
	Sized               // Content-Length bytes
	Chunked             // until the last chunk
	UntilClose          // until the connection ends; responses only
)

// Framing is how the body of one message is delimited.
type Framing struct {
	Kind BodyKind
	// Length is the number of body bytes: 0 for NoBody, -1 when it is not known before the end.
	Length int64
}

var (
	noBody     = Framing{Kind: NoBody}
	chunked    = Framing{Kind: Chunked, Length: -1}
	untilClose = Framing{Kind: UntilClose, Length: -1}
)

// requestFraming determines how the body of a request is delimited (RFC 9112 §6.3). minor is the minor version.
// codings and lengths are the numbers of Transfer-Encoding and Content-Length lines, coding and length their last
// values.
//
// It refuses whatever could be read in two ways, even where RFC 9112 leaves a choice: both fields at once
// (§6.1, §11.2), and a repeated Content-Length even with the same value.
func requestFraming(minor, codings int, coding string, lengths int, length string) (Framing, error) {
	f, err := framing(minor, codings, coding, lengths, length)
	if f.Kind == UntilClose {
		return noBody, err // §6.3 rule 7: a request with neither field has no body
	}
	return f, err
}

// responseFraming determines how the body of a response is delimited. method is that of the request. After a
// 101 the connection belongs to another protocol, and NoBody only means that HTTP reads nothing more.
//
// A Transfer-Encoding overrides a length. It also counts in HTTP/1.0, where the connection must then end with
// the response (§6.1).
func responseFraming(
	method string, status, minor, codings int, coding string, lengths int, length string,
) (Framing, error) {
	if codings > 0 {
		minor, lengths = 1, 0
	}
	f, err := framing(minor, codings, coding, lengths, length)
	if err != nil {
		return noBody, err
	}
	if method == http.MethodHead || !StatusAllowsBody(status) {
		return noBody, nil // §6.3 rule 1: the fields do not matter
	}
	return f, nil
}

// StatusAllowsBody reports whether a response with this status can have a body: all except 1xx, 204 and 304
// (RFC 9110 §6.4.1).
func StatusAllowsBody(status int) bool {
	return status >= 200 && status != http.StatusNoContent && status != http.StatusNotModified
}

// framing applies the rules for both directions. It returns untilClose when neither field is present.
func framing(minor, codings int, coding string, lengths int, length string) (Framing, error) {
	if codings > 0 {
		switch {
		case minor == 0:
			return noBody, errCodingInHTTP10 // §6.1: such framing is faulty
		case lengths > 0:
			return noBody, errLengthAndTE
		case codings > 1:
			return noBody, errCoding
		}
		return chunked, checkCoding(coding)
	}
	if lengths == 0 {
		return untilClose, nil
	}
	if lengths > 1 {
		return noBody, errManyLengths
	}
	n, ok := ParseLength(length)
	if !ok {
		return noBody, errLength
	}
	if n == 0 {
		return noBody, nil
	}
	return Framing{Kind: Sized, Length: n}, nil
}

// checkCoding refuses every Transfer-Encoding except chunked alone. If the last coding is not chunked, the end
// of the body is unknown (400, §6.3 rule 4). Any other coding is unsupported (501, §6.1).
func checkCoding(value string) error {
	if equalFold(value, "chunked") {
		return nil
	}
	var final string
	var n, chunks int // all codings, and those that are chunked
	for token := range Tokens(value) {
		if !IsToken(token) {
			return errCoding // a parameter, which chunked does not have (§7.1), or another fault
		}
		final = token
		n++
		if equalFold(token, "chunked") {
			chunks++
		}
	}
	switch {
	case n == 0 || chunks > 1:
		return errCoding
	case !equalFold(final, "chunked"):
		return errCodingNotLast
	case n == 1:
		return errCoding // ", chunked": an empty element (RFC 9110 §5.6.1.1)
	}
	return errCodingNot
}

// ParseLength parses the value of one Content-Length line. It accepts only digits, and at most 18, so that the
// sum of two lengths cannot overflow. It refuses a list such as "5, 5", although RFC 9110 §8.6 allows reading
// it as "5".
func ParseLength(s string) (n int64, ok bool) {
	if len(s) == 0 || len(s) > 18 {
		return 0, false
	}
	for i := range len(s) {
		d := s[i] - '0'
		if d > 9 {
			return 0, false
		}
		n = n*10 + int64(d)
	}
	return n, true
}
