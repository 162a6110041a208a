package crs

import (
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
	joined []string
	broken bool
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

var declaration = expression(`^\x{feff}?<\?xml\s+version=["']1\.[01]["'](?:\s+encoding=["']([\w-]+)["'])?` +
	`(?:\s+standalone=["']\w+["'])?\s*\?>`)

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
	for {
		t, err := d.Token()
		if t == nil {
			var cut *xml.SyntaxError // an incomplete document is read as far as it goes
			doc.broken = err != io.EOF && !(errors.As(err, &cut) && cut.Msg == "unexpected EOF")
			return doc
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
			for _, a := range t.Attr {
				doc.attributes = append(doc.attributes, a.Value)
				doc.attributeNames = append(doc.attributeNames, a.Name.Local)
				doc.attributeOwners = append(doc.attributeOwners, element)
			}
		case xml.EndElement:
			element = ""
		default:
			continue
		}
		if pieces > 1 {
			doc.joined = append(doc.joined, string(text))
		}
		text, pieces = text[:0], 0
	}
}
