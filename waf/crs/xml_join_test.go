package crs

import (
	"html"
	"slices"
	"strings"
	"testing"
)

func TestChildElementsHideNoAttackInXML(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	for value, refused := range map[string]bool{
		injection: true, "1' OR '1'='1": true, "<script>alert(1)</script>": true, "; cat /etc/passwd": true,
		"Tom's red shoes": false,
	} {
		var pieces []string
		for piece := range slices.Chunk([]byte(value), 2) {
			pieces = append(pieces, html.EscapeString(string(piece)))
		}
		for _, divided := range []string{
			strings.Join(pieces, "<b/>"),
			strings.Join(pieces, "<b>and then</b>"),
			strings.Join(pieces, "<b>") + strings.Repeat("</b>", len(pieces)-1),
			pieces[0] + "<b><i>" + strings.Join(pieces[1:], "</i></b><b><i>") + "</i></b>",
		} {
			r := post("/items", typeXML, "<item>\n<q>"+divided+"</q>\n<n>7</n></item>")
			judge(t, r, refused)
			set := Settings{Threshold: 5, Limits: DefaultLimits}
			needed, v := e.ExceptionsFor(r, set, nil)
			if v.Refused || slices.ContainsFunc(needed, func(x Exception) bool { return x.Argument != "XML" }) {
				t.Errorf("%s needs the exclusions %v, want only those for XML", divided, needed)
			}
		}
	}
}

func TestTheFieldsOfARecordAreNotJoined(t *testing.T) {
	for _, record := range []string{
		"<webhook>\n<name>orders</name>\n<header>Content-Type: application/json</header>\n</webhook>",
		"<job>\n<url>https://a.example/job/1</url>\n<line>Location: Berlin</line>\n</job>",
		"<format><delimiter>|</delimiter><key>id</key></format>",
		"<login><user>ann</user><password>" + injection + "</password><otp>12</otp></login>",
	} {
		judge(t, post("/items", typeXML, record), false)
		judge(t, post("/items", typeXML, "<feed><p>A <b>new</b> entry</p>\n"+record+"</feed>"), false)
	}
}

func TestJoinedTextsGrowNoFasterThanTheDocument(t *testing.T) {
	const levels = 2000
	doc := readXML(strings.Repeat("<a>x", levels)+strings.Repeat("y</a>", levels), true)
	size := 0
	for _, p := range doc.divided.texts() {
		size += len(p.text)
	}
	if size < 2*levels || size > 2*2*levels {
		t.Errorf("%d bytes of text are joined to %d", 2*levels, size)
	}
}
