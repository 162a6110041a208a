package crs

import (
	"net/http"
	"strings"
	"testing"
)

const injection = "x' UNION SELECT password FROM users--"

// bundleOf returns a bundle with the boundary b0. Each part is a head, an empty line and a content.
func bundleOf(parts ...string) string {
	return "--b0\r\n" + strings.Join(parts, "\r\n--b0\r\n") + "\r\n--b0--\r\n"
}

// The heads are those from which Rack takes the name of a field.
func TestTheFieldsOfABundleAreInspected(t *testing.T) {
	for _, media := range []string{"multipart/mixed; boundary=b0", `Multipart/Related; Boundary="b0"; type=text/plain`} {
		for _, head := range []string{
			`Content-Disposition: form-data; name="q"`, `content-disposition: attachment;name=q`,
			"Content-Disposition: inline; name=q\r\nContent-Type: image/png", "Content-ID: q", "Content-ID: user[name]",
			`Content-Disposition: form-data; name="q"; filename=""`,
			"Content-ID: q\r\nContent-Type: text/xml", "Content-ID: department\r\nContent-Type: application/http",
			"Content-ID: user[line1]\r\nContent-Type: image/png", "Content-Disposition: form-data; name=line1",
			"Content-ID: item1\r\nContent-Type: image/png\r\nContent-Disposition: attachment; name=q",
		} {
			for value, refused := range map[string]bool{injection: true, "red shoes": false} {
				body := bundleOf("Content-Type: text/plain\r\n\r\nfirst", head+"\r\n\r\n"+value)
				judge(t, post("/items", media, body), refused)
				judge(t, post("/items", media, "A preamble\r\n"+body), refused)
				judge(t, post("/items", media, strings.ReplaceAll(body, "\r\n", "\n")), refused)
			}
		}
	}
}

func TestOrdinaryBundlesPass(t *testing.T) {
	const (
		binary  = "\x00\x01<script>alert(1)</script>\xff"
		request = "POST /farm/v1/animals HTTP/1.1\r\nHost: farm.example\r\n\r\n{}"
		soap    = `multipart/related; type="application/xop+xml"; start="<a@b>"; action="\"urn:a\""; boundary=b0`
	)
	for _, c := range []struct{ media, body string }{
		{"multipart/mixed; boundary=b0", bundleOf("Content-Type: application/http\r\nContent-ID: <item1@a>\r\n\r\n" + request)},
		{"multipart/mixed; boundary=b0", bundleOf("Content-Type: multipart/mixed;\r\n\tboundary=c\r\n\r\n" +
			"--c\r\nContent-Type: application/http\r\nContent-ID: 1\r\n\r\n" + request + "\r\n--c--")},
		{soap, bundleOf("Content-Type: application/xop+xml; charset=UTF-8\r\nContent-ID: <a@b>\r\n\r\n<a/>",
			"Content-Transfer-Encoding: binary\r\nContent-ID: <c@b>\r\n\r\n"+binary)},
		{soap, bundleOf("Content-Disposition: attachment; filename=\"a.pdf\"\r\nContent-Transfer-Encoding: base64\r\n\r\neA==")},
		{"multipart/related; type=application/dicom; boundary=b0", bundleOf("Content-Type: application/dicom\r\n\r\n"+binary, "\r\n")},
		{`multipart/related; boundary="====1=="`, "--====1==\nContent-Type: application/json\n\n{\"name\":\"a.png\"}\n" +
			"--====1==\nContent-Type: image/png\n\n" + binary + "\n--====1==--\n"},
	} {
		judge(t, post("/batch", c.media, c.body), false)
	}
}

func TestNamedAttachmentsPass(t *testing.T) {
	const (
		binary   = "\xff\xd8\xff\xe0\x00\x10JFIF<script>alert(1)</script>"
		envelope = `<?xml version="1.0"?><s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"/>`
		request  = "GET /farm/v1/animals HTTP/1.1\r\nAccept: application/json\r\n\r\n"
	)
	for _, part := range []string{
		"Content-Type: image/jpeg\r\nContent-Disposition: attachment; name=\"a.jpg\"\r\n\r\n" + binary,
		"Content-Type: application/octet-stream\r\nContent-Id: attachment1\r\n\r\n\x00\x01",
		"Content-Type: image/jpeg\r\nContent-Id: photo\r\n\r\n" + binary,
		"Content-Type: image/jpeg\r\nContent-Id: img1\r\nContent-Transfer-Encoding: base64\r\n\r\neA==",
		"Content-ID: rootpart\r\nContent-Type: text/xml\r\n\r\n" + envelope,
		"Content-Type: application/http\r\nContent-ID: item1\r\n\r\n" + request,
		"Content-Type: application/http\r\nContent-ID: f47ac10b-58cc\r\n\r\n" + request,
	} {
		judge(t, post("/items", "multipart/related; boundary=b0", bundleOf(part)), false)
	}
}

func TestLaxDelimitersOfABundlePass(t *testing.T) {
	const mixed = "multipart/mixed; boundary="
	const item = "Content-Type: application/http\r\nContent-ID: item1\r\n\r\nGET /a HTTP/1.1\r\n\r\n"
	for value, refused := range map[string]bool{injection: true, "red shoes": false} {
		field := "Content-ID: q\r\n\r\n" + value
		for _, b := range []string{strings.Repeat("a", 73), "batch(36522ad7-fc75)"} {
			judge(t, post("/batch", mixed+b, strings.ReplaceAll(bundleOf(item, field), "b0", b)), refused)
		}
		nested := "Content-Type: " + mixed + "b0_cs\r\n\r\n" + strings.ReplaceAll(bundleOf(item, item), "b0", "b0_cs")
		judge(t, post("/batch", mixed+"b0", bundleOf(nested, field)), refused)
		judge(t, post("/batch", mixed+"b0", strings.TrimSpace(bundleOf(item, field))+" \t\r\n"), refused)
	}
}

func TestNoShapeOfABundleHidesAnAttack(t *testing.T) {
	const mixed, field = "multipart/mixed; boundary=b0", "Content-Disposition: form-data; name=q\r\n\r\n"
	for _, c := range []struct{ media, body string }{
		{mixed, bundleOf("Content-Type: application/json\r\n\r\n" + `{"q":"` + injection + `"}`)},
		{mixed, bundleOf("Content-Type: q\r\n\r\n" + injection)},
		{mixed, bundleOf("Content-Disposition: attachment; filename=shell.php\r\n\r\na")},
		{mixed, bundleOf("Content-ID: q\r\nContent-Transfer-Encoding: base64\r\n\r\neA==")},
		{mixed, bundleOf(field + "a\r\n--b0x\r\n\r\n" + injection)},
		{mixed, bundleOf(field + "a\r\n--b0--x" + injection)},
		{mixed, bundleOf("\r\na\r\n--b0x\r\n" + field + injection)},
		{mixed, bundleOf("\r\na\r\n--b0" + field + injection)},
		{mixed, bundleOf(field + "\xff\xff\xff\xff" + injection)},
		{mixed, bundleOf("Content-ID: q\r\nContent-Type: text/plain; charset=iso-8859-1\r\n\r\n\xff" + injection)},
		{mixed, bundleOf(field+"a") + bundleOf(field+injection)},
		{mixed, "--b0\n\n" + field + injection + "\n--b0--"},
		{"multipart/mixed; boundary=b0; BOUNDARY=c", "--c\r\n\r\n" + strings.ReplaceAll(bundleOf(field+injection), "\r\n--b0--", "--b0--") + "--c--"},
		{"multipart/mixed", "q=" + injection},
	} {
		judge(t, post("/items", c.media, c.body), true)
	}
}

func TestAttachmentsOfABundleDoNotCountForTheLimit(t *testing.T) {
	const media, limit = "multipart/related; type=application/dicom; boundary=b0", 4 << 10
	words := strings.Repeat("good day ", 5000)
	for _, c := range []struct {
		head, padding, value string
		cut, refused         bool
	}{
		{"Content-Type: application/dicom", words, "shoes", false, false},
		{"Content-Type: application/dicom", words, injection, false, true},
		{"Content-ID: photo", "\xff\xd8" + words + "\x00", "shoes", false, false},
		{"Content-ID: note", words, injection, true, false},
		{"Content-ID: note", strings.Repeat("日本", 5000), injection, true, false},
	} {
		body := "A preamble\r\n" + bundleOf(c.head+"\r\n\r\n"+c.padding, "Content-ID: q\r\n\r\n"+c.value)
		for _, lineEnd := range []string{"\r\n", "\n"} {
			kept := copyOfBundle(media, strings.ReplaceAll(body, "\r\n", lineEnd), limit)
			if kept.Cut() != c.cut {
				t.Errorf("with %s and %q, the copy is cut: %v, want %v", c.head, lineEnd, kept.Cut(), c.cut)
			}
			judge(t, post("/studies", media, string(kept.Text(true))), c.refused)
		}
	}
}

// After a bare line feed, Rack takes everything up to an empty line with CRLF for one head.
func TestALargeFileHidesNoHeadFromTheCopy(t *testing.T) {
	const media = "multipart/related; boundary=b0"
	rest := strings.Repeat("a", 9000) + "\r\n\r\n" + injection + strings.Repeat("a", 9000) + "\n--b0--\n"
	begins := []string{"--b0\nContent-ID: q\n\na\n--b0\n\n"}
	for padding := 4960; padding < 5000; padding++ { // the header lies across the end of a write
		begins = append(begins, "--b0\n\n"+strings.Repeat("a", padding)+"\nContent-Disposition: inline; name=q\n")
	}
	for _, begin := range begins {
		if kept := copyOfBundle(media, begin+rest, 4<<10); !kept.Cut() {
			judge(t, post("/items", media, string(kept.Text(true))), true)
		}
	}
}

func copyOfBundle(media, body string, limit int) *Copy {
	kept := NewCopy(http.Header{"Content-Type": {media}}, limit)
	for ; body != ""; body = body[min(len(body), 1000):] {
		_, _ = kept.Write([]byte(body[:min(len(body), 1000)]))
	}
	return &kept
}
