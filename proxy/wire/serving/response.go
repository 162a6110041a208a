package serving

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/proxy/wire/h1"
)

// Response is the part of an [http.ResponseWriter] that does not depend on the version.
type Response struct {
	IsHead bool // the request is a HEAD
	Done   bool // the handler has returned

	Relayed bool         // the response is that of another server
	Source  *h1.Response // its head, until it is written; may be nil

	Status  int   // 0 until WriteHeader
	Written int64 // body bytes that the handler has written

	// What Fields has found in the handler's header.
	Declared   int64 // Content-Length; -1: none
	Connection []string
	Coding     string // Transfer-Encoding; with one, no length is added
	Dated      bool
	HasTrailer bool // Trailer, or a name with http.TrailerPrefix
	Upgrade    bool

	header   http.Header // set by the handler
	layout   h1.Layout   // storage, for a response without a source
	trailers []string    // announced in Trailer
}

// Emptied returns a response for the next request, which has nothing of r but its empty storage.
func (r *Response) Emptied() Response {
	if r.header == nil || len(r.header) > 64 {
		r.header = make(http.Header)
	}
	clear(r.header)
	clear(r.trailers)
	r.layout.Reset()
	return Response{Declared: -1, header: r.header, layout: r.layout, trailers: r.trailers[:0]}
}

// Header implements [http.ResponseWriter].
func (r *Response) Header() http.Header { return r.header }

// Relay says that the next WriteHeader passes on the response of another server. Its head, unless that is nil, gives
// the reason phrase and the layout. A 304 keeps the fields that describe the content.
func (r *Response) Relay(head *h1.Response) { r.Relayed, r.Source = true, head }

// Fields returns the lines of the head that is written now: an interim one as long as Status is 0. Those that frame
// the message have no values, because the server writes them when it knows more.
func (r *Response) Fields(c *Conn) []h1.Line {
	layout := &r.layout
	if r.Source != nil {
		layout, r.Source = &r.Source.Layout, nil
	}
	lines := layout.Arrange(r.header)
	if r.Status == 0 {
		r.Relayed = false
		for i, line := range lines {
			if line.Name == "Content-Length" || line.Name == "Transfer-Encoding" || !h1.IsToken(line.Name) {
				lines[i].Values = nil
			}
		}
		return lines
	}
	for i := range lines {
		line := &lines[i]
		if line.Values == nil {
			continue
		}
		switch line.Name {
		case "Content-Length":
			r.setLength(line.Values, c)
			line.Values = nil
		case "Transfer-Encoding":
			if len(line.Values) > 0 {
				r.Coding = cmp.Or(line.Values[0], r.Coding)
			}
			line.Values = nil
		case "Connection":
			r.Connection, line.Values = line.Values, nil
		case "Content-Type":
			if r.Status == http.StatusNotModified && !r.Relayed {
				line.Values = nil
			}
		case "Date":
			r.Dated = true
		case "Upgrade":
			r.Upgrade = true
		case "Trailer":
			r.HasTrailer, r.trailers = true, h1.AppendTrailerNames(r.trailers, line.Values)
		default:
			if !h1.IsToken(line.Name) { // the prefix ends with a colon
				r.HasTrailer = r.HasTrailer || strings.HasPrefix(line.Name, http.TrailerPrefix)
				line.Values = nil
			}
		}
	}
	return lines
}

// setLength reads the handler's Content-Length.
func (r *Response) setLength(values []string, c *Conn) {
	if len(values) == 0 || values[0] == "" {
		return
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	if err != nil || n < 0 {
		c.Logf("invalid Content-Length of %q", values[0])
		delete(r.header, "Content-Length")
		return
	}
	r.Declared = n
}

// Count counts n bytes that the handler writes. It returns an error if they do not belong into the body.
func (r *Response) Count(n int) error {
	if !h1.StatusAllowsBody(r.Status) {
		return http.ErrBodyNotAllowed
	}
	r.Written += int64(n)
	if r.Declared >= 0 && r.Written > r.Declared {
		return http.ErrContentLength
	}
	return nil
}

// SendsBody reports whether what the handler writes goes to the client.
func (r *Response) SendsBody() bool { return !r.IsHead && h1.StatusAllowsBody(r.Status) }

// Trailer yields the trailer fields, after the handler has returned.
func (r *Response) Trailer(yield func(name string, values []string) bool) {
	for name, values := range r.header {
		if name, found := strings.CutPrefix(name, http.TrailerPrefix); found && !yield(name, values) {
			return
		}
	}
	for i, name := range r.trailers {
		if !slices.Contains(r.trailers[:i], name) && !yield(name, r.header[name]) {
			return
		}
	}
}
