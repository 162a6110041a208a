package proxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// responseChanges say what the client of a route gets in place of what the service answered.
type responseChanges struct {
	status                             map[int]int // by status, or by the first digit of a class
	location, cookiePath, cookieDomain *rewrite    // nil: no changes
	headers                            *fieldChanges
	body                               *bodyChanges
}

// prepareRequest changes what is asked of the service, so that its answer can be changed.
func (c *responseChanges) prepareRequest(req *request) {
	if c.body == nil {
		return
	}
	h := (*requestHeader)(req)
	if accepted := req.field("Accept-Encoding"); accepted != nil {
		h.set("Accept-Encoding", readableCoding(accepted))
	}
	h.set("Range", "") // a part of a JSON text cannot be changed
	h.set("If-Range", "")
	for _, name := range [...]string{"If-Match", "If-None-Match"} {
		if tags := strings.Join(req.field(name), ", "); strings.Contains(tags, c.body.tag) {
			h.set(name, strings.ReplaceAll(tags, c.body.tag+`"`, `"`))
		}
	}
}

// changeAnswer changes the service's answer. It returns false if it has answered the request itself.
func (g *Gateway) changeAnswer(req *request, c *responseChanges, held *heldResponse) bool {
	h := req.in.Header
	if c.body != nil {
		tagAnswer(h, c.body.tag)
		if isJSON(mediaType(h)) {
			if ref, err := req.changeAnswerBody(c.body, held); err != nil {
				g.refuseFailed(req, err)
				return false
			} else if ref != nil {
				clear(h)
				g.refuse(req, ref)
				return false
			}
		}
	}
	location, replaced := single(h["Location"]), false
	if c.location != nil && location != "" {
		if location, replaced = c.location.url(req, location); replaced {
			delete(h, "Location")
		}
	}
	req.rewriteLocations(h)
	if replaced {
		h["Location"] = []string{location}
	}
	if c.cookiePath != nil || c.cookieDomain != nil {
		c.changeCookies(req, h)
	}
	if c.headers != nil {
		c.headers.apply((*responseHeader)(req), req)
	}
	if to, ok := c.status[req.in.Status]; ok {
		req.in.Status = to
	} else if to, ok := c.status[req.in.Status/100]; ok && hasWholeContent(req.in.Status) {
		req.in.Status = to
	}
	return true
}

// hasWholeContent reports whether an answer with this status is complete by itself. Its status may be another one.
func hasWholeContent(status int) bool {
	return status != http.StatusPartialContent && status != http.StatusNotModified
}

// url returns the new URL for one in an answer. ok is false if that stays.
func (r *rewrite) url(req *request, location string) (_ string, ok bool) {
	to, ok, missing := r.replace(req, location)
	if !ok || missing != nil {
		return location, false
	}
	if plain := r.to.parts[0].text; strings.HasPrefix(plain, "/") && !strings.HasPrefix(plain, "//") {
		to = localPath(to)
	}
	return to, true
}

// changeCookies changes the Path and Domain attributes. Those that a cookie does not have are not added.
func (c *responseChanges) changeCookies(req *request, h http.Header) {
	changeCookies(h, func(attribute, value string) (to string, ok bool) {
		var missing *templatePart
		switch {
		case strings.EqualFold(attribute, "Path") && c.cookiePath != nil:
			to, ok, missing = c.cookiePath.replace(req, value)
		case strings.EqualFold(attribute, "Domain") && c.cookieDomain != nil:
			to, ok, missing = c.cookieDomain.replace(req, value)
			to, _, _ = strings.Cut(to, ":") // a cookie is for all ports
		}
		return to, ok && missing == nil
	})
}

// tagAnswer marks the entity tag of an answer, so that it differs from that of the service's own body, and changes with
// the configuration. prepareRequest removes the mark again.
func tagAnswer(h http.Header, tag string) {
	if t := single(h["Etag"]); strings.HasSuffix(t, `"`) {
		h["Etag"] = []string{strings.TrimSuffix(t, `"`) + tag + `"`}
	}
}

// changeAnswerBody changes a JSON body. err is an error of reading it.
func (req *request) changeAnswerBody(c *bodyChanges, held *heldResponse) (_ *refusal, err error) {
	in := &req.in
	h := in.Header
	delete(h, "Accept-Ranges")
	if in.BodyLength == 0 { // also an answer to HEAD
		delete(h, "Content-Length")
		return nil, nil
	}
	withheld := func(why string) (*refusal, error) {
		return c.unchangeable(&refusal{code: codeWithheld, detail: "The service's answer cannot be changed as the route says.", cause: errors.New(why)}), nil
	}
	if in.Status == http.StatusPartialContent {
		return withheld("response.body: the answer is partial")
	}
	if in.BodyLength > int64(c.max) {
		return withheld("response.body: the answer is larger than max")
	}
	began := time.Now()
	err = held.readOn(in, c.max)
	req.transferTime += time.Since(began)
	if err != nil {
		return nil, err
	}
	if !held.whole {
		return withheld("response.body: the answer is larger than max")
	}
	text, coding := held.buf, codingOf(h)
	if coding != noCoding {
		if coding != unknownCoding {
			text, err = coding.unpack(held.buf, c.max)
		}
		if err != nil || coding == unknownCoding || text == nil {
			return withheld("response.body: the answer cannot be unpacked")
		}
	}
	changed, err := c.change(req, text)
	if err != nil {
		return withheld("response.body: " + err.Error())
	}
	for _, name := range goneWithBody {
		delete(h, name)
	}
	if coding == gzipCoding {
		changed = zipped(changed)
		h["Content-Encoding"] = []string{"gzip"}
	}
	held.buf = changed
	if delete(h, "Content-Length"); len(in.Trailer) == 0 {
		h["Content-Length"] = []string{strconv.Itoa(len(changed))}
	}
	return nil, nil
}

// readOn reads up to the end of the body, or a little more than limit.
func (h *heldResponse) readOn(from io.Reader, limit int) error {
	h.open()
	for !h.whole && len(h.buf) <= limit {
		switch err := h.readOnce(from.Read); {
		case err == io.EOF:
			h.whole = true
		case err != nil:
			return err
		}
	}
	h.whole = h.whole && len(h.buf) <= limit
	return nil
}

// zipped compresses a text again that came compressed.
func zipped(text []byte) []byte {
	p := packers[gzipCoding].Get().(*packer)
	defer packers[gzipCoding].Put(p)
	var out bytes.Buffer
	p.encoder.Reset(&out)
	_, _ = p.encoder.Write(text) // a buffer takes everything
	_ = p.encoder.Close()
	p.encoder.Reset(nil) // releases the buffer
	return out.Bytes()
}
