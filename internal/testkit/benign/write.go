package benign

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"strings"
)

// head generates the request line and the header. A line "?name=value" is a query parameter, and "@name" stands for
// the lines of an entry of that list.
func (f *filler) head(r *Request, text string) {
	quote := queries[f.IntN(len(queries))]
	line, rest, _ := strings.Cut(text, "\n")
	method, target, found := strings.Cut(line, " ")
	if !found {
		f.fail("%q is not a request line", line)
	}
	r.Method, r.Target = method, f.fill(target, component)
	f.fields(r, rest, quote)
}

func (f *filler) fields(r *Request, text string, quote quoting) {
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case line == "":
		case line[0] == '@':
			f.fields(r, f.entry(line[1:]), quote)
		case line[0] == '?':
			sign := "?"
			if strings.Contains(r.Target, "?") {
				sign = "&"
			}
			r.Target += sign + f.pair(line[1:], quote)
		default:
			name, value, found := strings.Cut(line, ":")
			if !found {
				f.fail("%q is not a header field", line)
			}
			value = strings.TrimSpace(f.fill(value, plain))
			if name == "Host" {
				r.Host = value
			} else {
				r.Header.Set(name, value)
			}
		}
	}
}

// pair encodes a parameter. In the file, \n stands for a line break.
func (f *filler) pair(line string, quote quoting) string {
	name, value, found := strings.Cut(line, "=")
	name = quote(f.fill(name, plain))
	if !found {
		return name
	}
	return name + "=" + quote(f.fill(strings.ReplaceAll(value, `\n`, "\n"), plain))
}

// write generates the body. Its kind depends on the Content-Type or on the first character.
func (f *filler) write(r *Request, text string) {
	switch media := r.mediaType(); {
	case media == "application/x-www-form-urlencoded" && !isJSON(text): // some clients send JSON with this type
		quote := queries[f.IntN(len(queries))]
		var pairs []string
		for line := range strings.SplitSeq(text, "\n") {
			pairs = append(pairs, f.pair(line, func(s string) string { return quote(strings.ReplaceAll(s, "\n", "\r\n")) }))
		}
		r.Body = []byte(strings.Join(pairs, "&"))
	case strings.HasPrefix(media, "multipart/"):
		f.multipart(r, text)
	case isJSON(text):
		r.Body = f.document(f.json(text))
	case text[0] == '<':
		r.Body = []byte(f.fill(text, escapedXML))
	default:
		r.Body = []byte(f.fill(text, plain))
	}
}

// document formats JSON as clients do: mostly without white space, sometimes indented. Several documents in one text
// stay as they are.
func (f *filler) document(text string) []byte {
	var b bytes.Buffer
	var err error
	if f.IntN(6) == 0 {
		err = json.Indent(&b, []byte(text), "", "  ")
	} else {
		err = json.Compact(&b, []byte(text))
	}
	if err != nil {
		return []byte(text)
	}
	return b.Bytes()
}

func escapedXML(s string) string {
	var b strings.Builder
	if err := xml.EscapeText(&b, []byte(s)); err != nil {
		panic("BUG: " + err.Error())
	}
	return b.String()
}

// boundaries are the formats of Chromium and WebKit, Firefox, curl, Python's requests and Node.js.
var boundaries = []string{
	"----WebKitFormBoundary«base62 16»",
	"----geckoformboundary«hex 32»",
	"------------------------«base62 22»",
	"«hex 32»",
	"--------------------------«digits 24»",
}

// multipart generates the parts. Each begins with a line "-- name; filename; type", in which filename and type are
// optional.
func (f *filler) multipart(r *Request, text string) {
	boundary := f.fill(boundaries[f.IntN(len(boundaries))], plain)
	r.Header.Set("Content-Type", r.Header.Get("Content-Type")+"; boundary="+boundary)
	var b bytes.Buffer
	for part := range strings.SplitSeq(strings.TrimPrefix(text, "-- "), "\n-- ") {
		about, content, _ := strings.Cut(part, "\n")
		fields := strings.SplitN(about, "; ", 3)
		fmt.Fprintf(&b, "--%s\r\nContent-Disposition: form-data; name=\"%s\"", boundary, f.fill(fields[0], inQuotes))
		if len(fields) > 1 {
			fmt.Fprintf(&b, "; filename=\"%s\"", f.fill(fields[1], inQuotes))
		}
		if len(fields) > 2 {
			fmt.Fprintf(&b, "\r\nContent-Type: %s", f.fill(fields[2], plain))
		}
		if isJSON(content) {
			content = f.json(content)
		} else {
			content = f.fill(content, plain)
		}
		fmt.Fprintf(&b, "\r\n\r\n%s\r\n", content)
	}
	fmt.Fprintf(&b, "--%s--\r\n", boundary)
	r.Body = b.Bytes()
}

// inQuotes escapes a name as browsers do (HTML, "multipart/form-data encoding algorithm").
func inQuotes(s string) string {
	return strings.NewReplacer("\n", "%0A", "\r", "%0D", `"`, "%22").Replace(s)
}
