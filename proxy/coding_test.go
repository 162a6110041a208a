package proxy

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// A compressed body is inspected as if it were not compressed, and reaches the service unchanged. One that hides
// what the service may read is refused.
func TestCompressedBodies(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echoBody), `
waf: {mode: block, limits: {body: 4KiB, over: deny}}
routes:
  - {path: /block/*, service: app, auth: none}
  - {path: /large/*, service: app, auth: none, waf: {over: pass}}
`)
	const good, bad = `{"note":"a garden chair"}`, `{"note":"1' UNION SELECT password FROM users--"}`
	const json, form = "application/json", "application/x-www-form-urlencoded"
	chunks := func(text string) (body string) {
		for part := range slices.Chunk([]byte(text), 7) {
			body += fmt.Sprintf("%x;chunk-signature=ad80c730\r\n%s\r\n", len(part), part)
		}
		return body + "0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\n"
	}
	large := `{"note":"` + strings.Repeat("good day ", 600) + `"}`
	for _, c := range []struct {
		what, path, media, says, coding, text string
		status                                int
	}{
		{"gzip", "/block/x", json, "gzip", "gzip", good, 200},
		{"zstd", "/block/x", json, "zstd", "zstd", good, 200},
		{"attack in gzip", "/block/x", json, "gzip", "gzip", bad, 403},
		{"attack in zstd", "/block/x", json, "zstd", "zstd", bad, 403},
		{"XML", "/block/x", "application/xml", "gzip", "gzip", "<note>a garden chair</note>", 200},
		{"attack in XML", "/block/x", "application/xml", "gzip", "gzip", "<note>1' UNION SELECT password FROM users--</note>", 403},
		{"form", "/block/x", "application/x-www-form-urlencoded", "gzip", "gzip", "note=chair", 403},
		{"deflate", "/block/x", json, "deflate", "deflate", good, 200},
		{"attack in deflate", "/block/x", json, "deflate", "deflate", bad, 403},
		{"deflate without its frame", "/block/x", json, "deflate", "raw deflate", good, 403},
		{"identity", "/block/x", json, "identity", "", good, 200},
		{"attack in identity", "/block/x", json, "identity", "", bad, 403},
		{"lines", "/block/x", "application/x-ndjson", "gzip", "gzip", good + "\n" + good + "\n", 200},
		{"attack in lines", "/block/x", "application/x-ndjson", "gzip", "gzip", good + "\n" + bad + "\n", 403},
		{"text", "/block/x", "text/plain", "gzip", "gzip", "cpu,host=a usage=0.5 1797895000", 200},
		{"Protobuf", "/block/x", "application/proto", "gzip", "gzip", "\x0a\x09' OR 1=1--", 200},
		{"large Protobuf", "/block/x", "application/proto", "zstd", "zstd", strings.Repeat("\x08\x01", 9000), 200},
		{"JSON called Protobuf", "/block/x", "application/proto", "gzip", "gzip", bad, 403},
		{"a part of a file", "/block/x", "application/offset+octet-stream", "", "", "<script>alert(1)</script>", 200},
		{"an unknown type", "/block/x", "application/vnd.svn-svndiff", "", "", "SVN\x00 ' OR 1=1--", 200},
		{"a form of an unknown type", "/block/x", "application/x-other", "", "", "id=1' OR 1=1--", 403},
		{"an unknown coding", "/block/x", json, "snappy", "", "\x0f\x38\x01\x00' OR 1=1--", 200},
		{"attack said to have an unknown coding", "/block/x", json, "snappy", "", bad, 403},
		{"form said to have an unknown coding", "/block/x", form, "snappy", "", "\x00&id=1' OR 1=1--", 403},
		{"attack as the coding", "/block/x", json, "${jndi:ldap://a/b}", "", good, 403},
		{"chunks of S3", "/block/x", json, "aws-chunked", "", chunks(good), 200},
		{"attack across chunks of S3", "/block/x", json, "aws-chunked", "", chunks(bad), 403},
		{"gzip in chunks of S3", "/block/x", json, "gzip,aws-chunked", "", chunks(packed(t, "gzip", good)), 200},
		{"attack said to be in chunks of S3", "/block/x", json, "aws-chunked", "", bad, 403},
		{"twice", "/block/x", json, "gzip, gzip", "gzip", good, 403},
		{"brotli", "/block/x", json, "br", "", "\x8b\x00\x80{}\x03", 200},
		{"attack in brotli", "/block/x", json, "br", "br", bad, 403},
		{"not compressed", "/block/x", json, "gzip", "", good, 403},
		{"cut off", "/block/x", json, "gzip", "cut gzip", good, 403},
		{"more behind it", "/block/x", json, "gzip", "gzip and more", good, 403},
		{"large when unpacked", "/block/x", json, "gzip", "gzip", large, 413},
		{"attack in the first part", "/large/x", json, "gzip", "gzip", bad[:len(bad)-1] + "," + large[1:], 403},
		{"large when unpacked, passed on", "/large/x", json, "gzip", "gzip", large, 200},
	} {
		body := packed(t, c.coding, c.text)
		switch c.coding {
		case "cut gzip":
			body = packed(t, "gzip", c.text)
			body = body[:len(body)-9]
		case "gzip and more":
			body = packed(t, "gzip", c.text) + bad
		}
		a := g.do("POST", c.path, strings.NewReader(body), "Content-Type: "+c.media, "Content-Encoding: "+c.says,
			"Host: api.example.com", "Accept: */*", "User-Agent: python-httpx/0.27.0")
		if a.StatusCode != c.status || c.status == 200 && a.body != body {
			t.Errorf("%s: status %d, want %d: %.200q", c.what, a.StatusCode, c.status, a.body)
		}
		broken := c.coding != c.says && (c.says == "gzip" || c.says == "deflate") && c.status == 403
		if strings.Contains(a.body, "Content-Encoding") != broken {
			t.Errorf("%s: the answer is %s", c.what, a.body)
		}
	}
	found := 0
	for _, l := range g.lines() {
		if w, _ := l["waf"].(map[string]any); w != nil && w["action"] == "detect" && l["path"] == "/large/x" {
			found++
			if got := fmt.Sprint(l["waf"]); !strings.Contains(got, "limit:body") || strings.Contains(got, "920450") {
				t.Errorf("a body that was not looked at is logged as %s", got)
			}
		}
	}
	if found != 1 {
		t.Errorf("%d lines say that a body was not looked at, want 1", found)
	}
}

// A compressed body is checked against the service's document, too.
func TestCompressedBodiesAreValidated(t *testing.T) {
	g := described(t, ", validate: enforce", "")
	for body, want := range map[string]int{`{"name":"chair"}`: 200, `{"name":"a long garden chair"}`: 422} {
		a := g.do("POST", "/api/items", strings.NewReader(packed(t, "gzip", body)), "Content-Type: application/json", "Content-Encoding: gzip")
		if a.StatusCode != want {
			t.Errorf("%s: status %d, want %d: %s", body, a.StatusCode, want, a.body)
		}
	}
}
