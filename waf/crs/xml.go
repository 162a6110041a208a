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
	// joined has the texts of elements that comments, processing instructions or CDATA sections divide. Services
	// read one text where the engine sees several.
	joined []string
	broken bool
}

// olderXML returns an XML 1.1 document as XML 1.0, the only version that the library reads. The difference matters
// for few documents.
func olderXML(body string) string {
	head, rest, found := strings.Cut(body, "?>")
	if !found || !strings.Contains(head, "1.1") || !strings.HasPrefix(head, "<?xml") {
		return body
	}
	return strings.Replace(head, "1.1", "1.0", 1) + "?>" + rest
}

// readXML reads a document with the engine's own library and settings. With asHTML, elements that HTML leaves open
// are closed. That is wrong for some documents: XML-RPC has an element <param>.
func readXML(body string, asHTML bool) (doc document) {
	d := xml.NewDecoder(strings.NewReader(body))
	if d.Strict, d.Entity = false, xml.HTMLEntity; asHTML {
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
				doc.texts, doc.elements = append(doc.texts, s), append(doc.elements, element)
			}
			text = append(text, t...)
			pieces++
			continue
		case xml.StartElement:
			element = t.Name.Local
			for _, a := range t.Attr {
				doc.attributes = append(doc.attributes, a.Value)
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
