package segment

import (
	"bytes"
	"iter"
	"strconv"
	"time"

	"sluice/internal/jsonedit"
)

// Members yields the names and values of a line in their order, as written: texts without their quotes,
// objects and arrays whole. It does not use jsontext, which takes four times as long for an ordinary line.
func Members(line []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for at := 1; at < len(line) && line[at] == '"'; at++ { // after a brace or a comma
			end := bytes.IndexByte(line[at+1:], '"')
			if end < 0 {
				return
			}
			name := line[at+1 : at+1+end]
			at += end + 3 // after the colon
			if at >= len(line) {
				return
			}
			begin := at
			var value []byte
			switch line[at] {
			case '"':
				at = jsonedit.StringEnd(line, at)
				if at < 0 {
					return
				}
				value = line[begin+1 : at-1]
			case '{', '[':
				at = endOfNested(line, at)
				value = line[begin:at]
			default:
				at = endOfScalar(line, at)
				value = line[begin:at]
			}
			if !yield(name, value) {
				return
			}
		}
	}
}

// endOfScalar returns the index after the end of a number or a literal.
func endOfScalar(line []byte, at int) int {
	for at < len(line) && line[at] != ',' && line[at] != '}' {
		at++
	}
	return at
}

// endOfNested returns the index after the end of an object or array.
func endOfNested(line []byte, at int) int {
	for depth := 0; at < len(line); at++ {
		switch line[at] {
		case '"':
			at = jsonedit.StringEnd(line, at) - 1
			if at < 0 {
				return len(line)
			}
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return at + 1
			}
		}
	}
	return len(line)
}

// Text returns the JSON string in a field of the line, without quotes and with its escapes; nil when there is
// none.
func Text(line []byte, field string) []byte {
	at := find(line, field)
	if at < 0 || at >= len(line) || line[at] != '"' {
		return nil
	}
	if end := jsonedit.StringEnd(line, at); end >= 0 {
		return line[at+1 : end-1]
	}
	return nil
}

// find returns where the value of a field begins, or -1. Quotes within texts are escaped, so only fields of
// the line itself are found.
func find(line []byte, field string) int {
	var buf [40]byte
	needle := append(append(append(buf[:0], '"'), field...), '"', ':')
	for at := 0; ; {
		i := bytes.Index(line[at:], needle)
		if i < 0 {
			return -1
		}
		i += at
		if i > 0 && (line[i-1] == ',' || line[i-1] == '{') {
			return i + len(needle)
		}
		at = i + 1
	}
}

// Number returns the number in a field of the line; ok is false when there is none.
func Number(line []byte, field string) (n float64, ok bool) {
	at := find(line, field)
	if at < 0 {
		return 0, false
	}
	n, err := strconv.ParseFloat(string(line[at:endOfScalar(line, at)]), 64)
	return n, err == nil
}

// Status returns a line's HTTP status, or 0.
func Status(line []byte) int {
	at := find(line, "status")
	if at < 0 {
		return 0
	}
	return statusOf(line[at:])
}

// hasFailed reports whether a line is that of a call which has failed with the status 200. Alerts and charts count it as
// 5xx, so the search for that class finds it too.
func hasFailed(line []byte) bool { return bytes.Contains(line, []byte(`,"outcome":"failed"`)) }

// statusOf returns the number of three digits at the beginning of text, or 0.
func statusOf(text []byte) int {
	if n, err := strconv.ParseUint(string(text[:min(len(text), 3)]), 10, 16); err == nil && len(text) >= 3 {
		return int(n)
	}
	return 0
}

// Time returns a line's time in Unix milliseconds; ok is false when the line does not begin with a time.
func Time(line []byte) (ms int64, ok bool) {
	const head = `{"time":"`
	const form = "2006-01-02T15:04:05.000Z"
	if len(line) < len(head)+len(form) || string(line[:len(head)]) != head {
		return 0, false
	}
	t, err := time.Parse(time.RFC3339, string(line[len(head):][:len(form)]))
	if err != nil {
		return 0, false
	}
	return t.UnixMilli(), true
}
