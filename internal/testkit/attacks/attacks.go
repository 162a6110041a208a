package attacks

import (
	"bytes"
	"encoding/json"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
)

// Request is a request to a service. Target is the raw request target.
type Request struct {
	Method, Target string
	Header         http.Header // without Host
	Body           []byte
}

// Attack is a payload of a family: a value that can be put into any part of a request, or a whole request.
type Attack struct {
	Family string
	Value  string
	Whole  *Request
}

// String returns the payload.
func (a *Attack) String() string {
	if a.Whole == nil {
		return a.Value
	}
	return a.Whole.Method + " " + a.Whole.Target + " " + string(a.Whole.Body)
}

// agent returns the header of an ordinary client.
func agent() http.Header {
	return http.Header{"Accept": {"*/*"}, "User-Agent": {"python-httpx/0.27.0"}}
}

func with(contentType string, body []byte) *Request {
	h := agent()
	h.Set("Content-Type", contentType)
	return &Request{Method: http.MethodPost, Target: "/api/echo", Header: h, Body: body}
}

// Positions are the parts of a request that can have a value.
var Positions = []string{"query", "path", "json", "nested", "form", "multipart", "xml", "cookie", "header"}

// Requests returns the requests with the attack: one for each position, or the whole request.
func (a *Attack) Requests(positions ...string) []*Request {
	if a.Whole != nil {
		return []*Request{a.Whole}
	}
	var out []*Request
	for _, p := range positions {
		if r := insert(p, a.Value); r != nil {
			out = append(out, r)
		}
	}
	return out
}

// insert returns a request with a value at a position, or nil if the value is not possible there.
func insert(where, value string) *Request {
	get := &Request{Method: http.MethodGet, Target: "/api/echo", Header: agent()}
	switch where {
	case "query":
		get.Target += "?q=" + url.QueryEscape(value)
	case "path":
		if strings.ContainsAny(value, "\x00\r\n\t\v\f\\") {
			return nil // servers reject these in a path
		}
		segments := strings.Split(value, "/")
		for i := range segments {
			segments[i] = url.PathEscape(segments[i])
		}
		get.Target += "/" + strings.Join(segments, "/")
	case "json":
		return with("application/json", JSON(map[string]any{"note": value}))
	case "nested":
		return with("application/json", JSON(map[string]any{"items": []any{map[string]any{"name": "chair", "tags": []any{"new", value}}}}))
	case "form":
		return with("application/x-www-form-urlencoded", []byte("page=1&q="+url.QueryEscape(value)))
	case "multipart":
		var b bytes.Buffer
		w := multipart.NewWriter(&b)
		_ = w.WriteField("title", "Holiday")
		_ = w.WriteField("note", value)
		_ = w.Close()
		return with(w.FormDataContentType(), b.Bytes())
	case "xml":
		var b bytes.Buffer
		b.WriteString("<order><note>")
		for _, r := range value {
			switch r {
			case '<':
				b.WriteString("&lt;")
			case '&':
				b.WriteString("&amp;")
			default:
				b.WriteRune(r)
			}
		}
		b.WriteString("</note></order>")
		return with("application/xml", b.Bytes())
	case "cookie":
		get.Header.Set("Cookie", "theme=dark; note="+url.QueryEscape(value))
	case "header":
		if strings.ContainsAny(value, "\r\n\x00") {
			return nil
		}
		get.Header.Set("Referer", value)
	}
	return get
}

// JSON encodes v without the HTML escapes that Go adds by default.
func JSON(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic("BUG: " + err.Error())
	}
	return bytes.TrimRight(b.Bytes(), "\n")
}

// Families are the families of attacks. Those that the Core Rule Set covers come first.
var Families = []string{"sqli", "xss", "traversal", "rce", "ssrf", "nosql", "ldap", "mail", "ssti", "xxe", "graphql"}

// lineBytes decodes the bytes that cannot be written in a line of payloads.
var lineBytes = strings.NewReplacer("%0A", "\n", "%0a", "\n", "%0D", "\r", "%0d", "\r", "%00", "\x00")

// All returns the attacks of the given families, or of all families.
func All(families ...string) []Attack {
	if len(families) == 0 {
		families = Families
	}
	var out []Attack
	for _, f := range families {
		for line := range strings.SplitSeq(strings.Trim(values[f], "\n"), "\n") {
			if line != "" {
				out = append(out, Attack{Family: f, Value: lineBytes.Replace(line)})
			}
		}
		for _, a := range wholeRequests {
			if a.Family == f {
				out = append(out, a)
			}
		}
	}
	return out
}
