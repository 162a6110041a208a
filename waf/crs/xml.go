package crs

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"
)

// document is an XML body as the engine reads it.
type document struct {
	texts, attributes []string
	elements          []string // for each text, the name of the element that begins before it, or ""
	attributeNames    []string // for each of attributes
	attributeOwners   []string // for each of attributes, the name of its element
	// joined has the texts of elements that comments, processing instructions or CDATA sections divide. Services
	// read one text where the engine sees several.
	joined  []string
	divided joiner // the texts that child elements divide
	broken  bool

	tooManyAttributes bool // the rest is not read
}

// plainXML returns a document as XML 1.0 in UTF-8, which is all that the library reads, if that leaves its ASCII as it
// is. Other characters matter to few rules.
func plainXML(body string) string {
	m := declaration().FindStringSubmatch(body)
	if m == nil {
		return body
	}
	if charset := strings.ToLower(m[1]); charset != "" && !strings.Contains(charsets, "|"+charset+"|") {
		return body
	}
	return strings.ToValidUTF8(body[len(m[0]):], "\ufffd")
}

var declaration = expression(`^\x{feff}?<\?xml\s+version\s*=\s*["']1\.[01]["'](?:\s+encoding=["']([\w-]+)["'])?` +
	`(?:\s+standalone\s*=\s*["']\w+["'])?\s*\?>`)

// mostAttributes bounds the attributes of one tag. The decoder lists them all at once, and needs 200 bytes for each
// (GHSA-3v33-7v5w-rmcf).
const mostAttributes = 10_000

// shortestAttribute bounds the attributes of a whole document by its size, in a way that no well-formed one notices.
// The decoder also accepts attributes without values, which take more than twice the memory for each byte.
const shortestAttribute = ` a=""`

// readXML reads a document with the engine's own library and settings. With asHTML, elements that HTML leaves open
// are closed. That is wrong for some documents: XML-RPC has an element <param>.
func readXML(body string, asHTML bool) (doc document) {
	d := xml.NewDecoder(strings.NewReader(body))
	d.Strict = false
	d.Entity = xml.HTMLEntity
	if asHTML {
		d.AutoClose = xml.HTMLAutoClose
	}
	var text []byte
	pieces, element := 0, ""
	counted := int64(-1) // the offset of the last count, at which the decoder may close many elements
	for {
		if offset := d.InputOffset(); offset != counted {
			counted = offset
			isTooDense := len(doc.attributes) > mostAttributes+int(offset)/len(shortestAttribute)
			if isTooDense || countAttributes(body[offset:]) > mostAttributes {
				return document{tooManyAttributes: true}
			}
		}
		t, err := d.Token()
		if t == nil {
			doc.divided.add(string(text))
			var cut *xml.SyntaxError // an incomplete document is read as far as it goes
			doc.broken = err != io.EOF && !(errors.As(err, &cut) && cut.Msg == "unexpected EOF")
			return doc
		}
		switch t.(type) {
		case xml.StartElement, xml.EndElement:
			doc.divided.add(string(text))
		}
		switch t := t.(type) {
		case xml.CharData:
			if s := strings.TrimSpace(string(t)); s != "" {
				doc.texts = append(doc.texts, s)
				doc.elements = append(doc.elements, element)
			}
			text = append(text, t...)
			pieces++
			continue
		case xml.StartElement:
			element = t.Name.Local
			doc.divided.start(element)
			for _, a := range t.Attr {
				doc.attributes = append(doc.attributes, a.Value)
				doc.attributeNames = append(doc.attributeNames, a.Name.Local)
				doc.attributeOwners = append(doc.attributeOwners, element)
			}
		case xml.EndElement:
			element = ""
			doc.divided.end()
		default:
			continue
		}
		if pieces > 1 {
			doc.joined = append(doc.joined, string(text))
		}
		text, pieces = text[:0], 0
	}
}

// countAttributes returns the number of attributes in the start tag with which a text begins, or 0 if it begins with
// none. The decoder also accepts attributes without quotes or values; the count has at least half of those.
func countAttributes(s string) int {
	if len(s) < 2 || s[0] != '<' || s[1] == '!' || s[1] == '?' {
		return 0
	}
	values, names := 0, 0
	for i := 1; i < len(s) && s[i] != '>'; i++ {
		switch c := s[i]; {
		case c == '=':
			values++
		case c == '"', c == '\'':
			length := strings.IndexByte(s[i+1:], c)
			if length < 0 {
				return max(values, names)
			}
			i += 1 + length
		case s[i-1] <= ' ' && c > ' ' && c != '/':
			names++
		}
	}
	return max(values, names)
}

// repairXML returns a document of the same length whose declaration has no white space around the = of its encoding.
// The library overlooks the encoding otherwise, and would read UTF-7 as UTF-8. It returns b itself if nothing needs a
// change.
func repairXML(b []byte) []byte {
	at := spacedEncoding().FindSubmatchIndex(b)
	if at == nil {
		return b
	}
	const name = "encoding="
	begin, end := at[2], at[3]
	b = bytes.Clone(b)
	copy(b[begin:end], strings.Repeat(" ", end-begin-len(name))+name)
	return b
}

var spacedEncoding = expression(`^\x{feff}?<\?xml\s+version\s*=\s*["'][\d.]+["']\s+(encoding(?:\s+=\s*|=\s+))`)
