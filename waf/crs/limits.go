package crs

import (
	"bytes"
	"slices"
	"strings"
	"time"
)

// Limits of the content of a request. A request above them is refused before the engine runs, because an engine
// that cuts off content at a limit misses what follows.
type Limits struct {
	Body       int  // bytes of an inspected body
	Arguments  int  // in query and body together; also the cookies in one field
	NameLength int  // bytes of an argument's name with its path
	Depth      int  // of nested JSON
	Parts      int  // of a multipart body
	DTD        bool // whether an XML document may have a document type
	Work       int  // see DefaultWork
}

// workBytes is the size of a body for which the budget grows by Limits.Work. Ordinary texts need less than half of
// it, so a large request costs no more for each byte than many small ones.
const workBytes = 32 << 10

// WorkFor returns the budget of a request. received is the size of its body, and unpacked its size after
// decompression. Ordinary texts become up to eight times larger by that; a few bytes that become a large text do not
// get the budget for it.
func (l *Limits) WorkFor(received, unpacked int) int {
	return l.Work * (1 + min(8*received, unpacked)/workBytes)
}

// DefaultLimits are the limits that the configuration can change.
var DefaultLimits = Limits{
	Body: 1 << 20, Arguments: 100_000, NameLength: 512, Depth: 32, Parts: 1000, Work: DefaultWork,
}

// DefaultWork is the default budget of a request with a small body, see [Limits.WorkFor]. Work is the sum of the prices
// of all steps, in nanoseconds of one reference core, so that the verdict is the same on every machine. The most
// expensive requests that a search finds (TestWorst) take up to three times their budget on a Xeon of 2 GHz.
const DefaultWork = int(20 * time.Millisecond)

// limitName is the limit that a request exceeds, or "".
type limitName string

// measureJSON returns the maximum number of values in a JSON text without parsing it. It must run before recursive
// code. With textsOnly, it does not count numbers, booleans and nulls in arrays. If the text nests deeper than
// limit, deep is the text up to that point, completed to a document; otherwise it is nil.
func measureJSON(b []byte, limit int, textsOnly bool) (values int, deep []byte) {
	open := make([]byte, 0, 64)
	values = 1
	inArray := func() bool { return len(open) > 0 && open[len(open)-1] == '[' }
	for i := 0; i < len(b); i++ {
		switch c := b[i]; c {
		case '"':
			i = endOfString(b, i)
		case '{', '[':
			if len(open) == limit {
				deep = append(slices.Clone(b[:i]), '0')
				for _, c := range slices.Backward(open) {
					deep = append(deep, c+2) // in ASCII, each closing bracket is two after the opening one
				}
				return values, deep
			}
			if c == '[' && !(textsOnly && inArray()) {
				values++
			}
			open = append(open, c)
			if c == '[' && textsOnly && beginsNumber(b[i+1:]) {
				values--
			}
		case '}', ']':
			open = open[:max(0, len(open)-1)]
		case ',':
			if !textsOnly || !inArray() || !beginsNumber(b[i+1:]) {
				values++
			}
		}
	}
	return values, nil
}

// beginsNumber reports whether a JSON text begins with a number, true, false or null.
func beginsNumber(b []byte) bool {
	b = bytes.TrimLeft(b, " \t\r\n")
	return len(b) > 0 && strings.IndexByte(`"{[]}`, b[0]) < 0
}

// structure checks the limits that need no parsing.
func (l *Limits) structure(r *Request, kind Kind, textsOnly bool) limitName {
	if len(r.Body) > l.Body {
		return "body"
	}
	for _, line := range r.Header["Cookie"] {
		if strings.Count(line, ";") >= l.Arguments {
			return "arguments"
		}
	}
	query := queryOf(r.Target)
	args := strings.Count(query, "&") + min(1, len(query))
	switch kind {
	case KindJSON:
		values, deep := measureJSON(r.Body, l.Depth, textsOnly)
		if deep != nil {
			return "depth"
		}
		args += values
	case KindForm, KindText:
		args += bytes.Count(r.Body, []byte{'&'}) + min(1, len(r.Body))
	case KindXML:
		if !l.DTD && hasDocumentType(r.Body) {
			return "dtd"
		}
	}
	if args > l.Arguments {
		return "arguments"
	}
	return ""
}

// arguments checks the limits of the arguments after parsing.
func (l *Limits) arguments(p *parsed) limitName {
	if len(p.get)+len(p.post)-p.numbers > l.Arguments {
		return "arguments"
	}
	named := p.post
	if p.kind == KindText { // a text before the first = is not a name
		named = named[:p.numAlternatives]
	}
	long := func(a pair) bool { return len(a.name) > l.NameLength }
	if slices.ContainsFunc(p.get, long) || slices.ContainsFunc(named, long) {
		return "name_length"
	}
	return ""
}

// hasDocumentType reports whether an XML document has a document type declaration. Entities and external documents
// are declared there. It can only be before the root element (XML 1.0, section 2.8).
func hasDocumentType(b []byte) bool {
	b = bytes.TrimPrefix(b, []byte("\xef\xbb\xbf"))
	for {
		b = bytes.TrimLeft(b, " \t\r\n")
		var end string
		switch {
		case bytes.HasPrefix(b, []byte("<?")):
			end = "?>"
		case bytes.HasPrefix(b, []byte("<!--")):
			b, end = b[4:], "-->"
		case bytes.HasPrefix(b, []byte("<!")) && standardType().Match(b):
			end = ">"
		default:
			return bytes.HasPrefix(b, []byte("<!")) // in any case, with any content
		}
		i := bytes.Index(b, []byte(end))
		if i < 0 {
			return false // not XML; the engine reports it
		}
		b = b[i+len(end):]
	}
}

// standardType matches the declarations with which SVG, XHTML and property lists begin. They declare nothing.
var standardType = expression(
	`^<!DOCTYPE\s+\w+\s+PUBLIC\s+"[\w /.+-]*"\s+"https?://www\.(?:w3\.org|apple\.com)/[\w/.-]+\.dtd"\s*>`)

func queryOf(target string) string { _, query, _ := strings.Cut(target, "?"); return query }
