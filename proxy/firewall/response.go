package firewall

import (
	"errors"
	"net/http"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/wire/coding"
	"sluice/waf/crs"
)

// ResponsePolicy says how responses are inspected.
type ResponsePolicy struct {
	ruleSet           *crs.RuleSet
	blocks            bool  // false: it only logs
	blocksUninspected bool  // also what cannot be inspected completely
	maxBody           int   // largest body that is held, in bytes
	maxMemory         int64 // for all held bodies together, in bytes
	settings          crs.Settings
}

// Blocks reports whether responses may be withheld. p may be nil.
func (p *ResponsePolicy) Blocks() bool { return p != nil && p.blocks }

// Response is a service's response, of which nothing has been forwarded.
type Response struct {
	Status  int
	Header  http.Header
	Body    *body.Response
	Timeout time.Duration // how long the body may be held
}

// Reasons why a response is not inspected completely, as in the log.
const (
	uninspectedSize     = exceededBody
	uninspectedPart     = "range"    // a partial response
	uninspectedCoding   = "encoding" // unknown, or the body does not match it
	uninspectedMemory   = "memory"   // the node's budget or waf.responses.memory has no room
	uninspectedTime     = "time"     // the service is still sending, for example a stream of tokens
	uninspectedOverload = "overload"
)

// InspectResponse inspects a response. If its body is text of limited size, it is read ahead. The error is a
// [*Rejection], that of reading the body, or that of the request's context.
func (f *Firewall) InspectResponse(p *ResponsePolicy, req *Request, resp *Response, x Exchange) error {
	var decoded body.Response
	defer decoded.Free()
	content, uninspected, err := f.readResponse(p, resp, &decoded)
	if err != nil {
		return err
	}

	began := time.Now()
	r := req.head()
	inspected := crs.Response{Request: &r, Status: resp.Status, Header: resp.Header, Body: content}
	v := p.ruleSet.InspectResponse(&inspected, &p.settings)
	f.Metrics.InspectedResponse(time.Since(began))
	if v.Overload {
		if err := req.HTTP.Context().Err(); err != nil {
			return err
		}
		v.Refused = false
		uninspected = uninspectedOverload
	}
	if uninspected != "" {
		v.Exceeded = uninspected
	}
	if !isNotable(&v) {
		return nil
	}
	objectionable := v.Refused || (v.Exceeded != "" && p.blocksUninspected)
	withheld := p.blocks && objectionable
	f.recordResponseFindings(x, p, &v, withheld)
	if withheld {
		return &Rejection{Reason: Withheld}
	}
	return nil
}

// readResponse returns the whole content of a response, if rules read it. It decompresses that into decoded. If it
// cannot return all of it, it returns none, because a part would look like the whole, and uninspected says why.
func (f *Firewall) readResponse(
	p *ResponsePolicy, resp *Response, decoded *body.Response,
) (content []byte, uninspected string, err error) {
	c := coding.Of(resp.Header)
	switch {
	case resp.Body.DeclaredEmpty(), !crs.ReadsResponse(resp.Header["Content-Type"]):
		return nil, "", nil
	case resp.Status == http.StatusPartialContent:
		return nil, uninspectedPart, nil
	case c == coding.Undecodable:
		return nil, uninspectedCoding, nil
	}

	limits := body.Limits{
		Size: p.maxBody, Deadline: time.Now().Add(resp.Timeout), Held: &f.responseBodies, MaxHeld: p.maxMemory,
		Detects: !p.blocks,
	}
	err = resp.Body.ReadAll(limits)
	if why := exceededLimit(err); why != "" {
		return nil, why, nil
	}
	if err != nil {
		return nil, "", err
	}
	if c == coding.Identity {
		return resp.Body.Bytes(), "", nil
	}

	limits.Deadline = time.Time{}
	err = resp.Body.Decode(c, limits, decoded)
	if why := exceededLimit(err); why != "" {
		return nil, why, nil
	}
	if err != nil {
		return nil, uninspectedCoding, nil
	}
	return decoded.Bytes(), "", nil
}

// exceededLimit returns the limit that has ended [body.Response.ReadAll], or "".
func exceededLimit(err error) string {
	switch {
	case errors.Is(err, body.ErrTooLarge):
		return uninspectedSize
	case errors.Is(err, memory.ErrShort):
		return uninspectedMemory
	case errors.Is(err, body.ErrDeadline):
		return uninspectedTime
	}
	return ""
}
