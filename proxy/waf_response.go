package proxy

import (
	"cmp"
	"io"
	"net/http"
	"slices"
	"time"

	"sluice/conf"
	"sluice/waf/crs"
)

// responseInspection says how the firewall inspects the answers of one route, or those to one tenant on it.
type responseInspection struct {
	ruleSet           *crs.RuleSet
	blocks            bool  // false: it only logs
	blocksUninspected bool  // also what cannot be inspected completely
	maxBody           int   // largest body that is held, in bytes
	maxMemory         int64 // for all held bodies together, in bytes
	settings          crs.Settings
}

// Reasons why an answer is not inspected completely, as in the log.
const (
	uninspectedSize   = "body"     // larger than the limit
	uninspectedPart   = "range"    // a partial response
	uninspectedCoding = "encoding" // unknown, or the body does not match it
	uninspectedMemory = "memory"   // too many answers are held already
	uninspectedTime   = "time"     // the service is still sending, for example a stream of tokens
)

// heldResponse is the body of an answer that is held for inspection.
type heldResponse struct {
	bodyBuffer
	whole    bool      // buf is the whole body
	reserved int64     // part of the memory for all held answers
	deadline time.Time // when to stop waiting for more; zero: never
}

func (h *heldResponse) release(g *Gateway) {
	h.free()
	g.heldBytes.Add(-h.reserved)
	*h = heldResponse{}
}

// reserve takes n bytes of the memory for all held answers. It returns false if there is too little.
func (h *heldResponse) reserve(g *Gateway, n int, limit int64) bool {
	if !g.heldBytes.take(int64(n), limit) {
		return false
	}
	h.reserved += int64(n)
	return true
}

// inspectResponse passes the service's answer to the firewall. If the body is text of limited size, it is read
// into h, inspected, and forwarded from there. An error is the upstream's.
func (g *Gateway) inspectResponse(req *request, p *responseInspection, h *heldResponse) (*refusal, error) {
	in := &req.in
	why := ""
	var body []byte
	if in.BodyLength != 0 && crs.ReadsResponse(in.Header["Content-Type"]) {
		coding := codingOf(in.Header)
		switch {
		case in.Status == http.StatusPartialContent:
			why = uninspectedPart
		case coding == unknownCoding:
			why = uninspectedCoding
		default:
			began := time.Now()
			h.deadline = began.Add(req.answerTimeout())
			var err error
			why, err = h.fill(g, in, in.BodyLength, p)
			req.transferTime += time.Since(began)
			if err != nil {
				return nil, err
			}
			if body = h.buf; why == "" && coding != noCoding {
				plain := heldResponse{}
				defer plain.release(g)
				why = plain.decode(g, coding, h.buf, p)
				body = plain.buf
			}
		}
	}
	if why != "" {
		body = nil // a part of the body would look like all of it
	}
	r, begin := req.inspectedHead(), time.Now()
	answer := crs.Response{Request: &r, Status: in.Status, Header: in.Header, Body: body}
	v := p.ruleSet.InspectResponse(&answer, &p.settings)
	g.deps.Metrics.InspectedResponse(time.Since(begin))
	switch {
	case v.Overload && req.r.Context().Err() != nil:
		req.recordClientGone(req.r.Context().Err())
		return answered, nil
	case v.Overload:
		v.Refused, v.Exceeded = false, "overload"
	case why != "":
		v.Exceeded = why
	}
	if !isNotable(&v) {
		return nil, nil
	}
	withheld := p.blocks && (v.Refused || v.Exceeded != "" && p.blocksUninspected)
	g.recordResponseFindings(req, p, &v, withheld)
	if withheld {
		return refuse(codeWithheld), nil
	}
	return nil, nil
}

// fill reads the body up to the limit. why says that it is too large, that it takes too long or that there is no
// memory for it. Then buf has what was read, and the rest is still to come.
func (h *heldResponse) fill(g *Gateway, from io.Reader, length int64, p *responseInspection) (why string, err error) {
	if length > int64(p.maxBody) {
		return uninspectedSize, nil
	}
	h.open()
	if n := int(length); n >= cap(h.buf) {
		if n >= maxPooledBody && !h.reserve(g, n+1, p.maxMemory) {
			return uninspectedMemory, nil
		}
		h.buf = make([]byte, 0, n+1)
	}
	for {
		outgrowsPool := len(h.buf) == cap(h.buf) && max(2*len(h.buf), 4<<10) > maxPooledBody
		if outgrowsPool && h.reserved == 0 && !h.reserve(g, 2*p.maxBody, p.maxMemory) {
			return uninspectedMemory, nil
		}
		err := h.readOnce(from.Read)
		switch {
		case len(h.buf) > p.maxBody:
			return uninspectedSize, nil
		case err == io.EOF:
			h.whole = true
			return "", nil
		case err != nil:
			return "", err
		case !h.deadline.IsZero() && time.Now().After(h.deadline):
			return uninspectedTime, nil
		}
	}
}

// decode fills h with the decompressed content of packed, within the limits of a body.
func (h *heldResponse) decode(g *Gateway, c coding, packed []byte, p *responseInspection) (why string) {
	whole, err := c.decode(packed, func(r io.Reader) (err error) {
		why, err = h.fill(g, r, -1, p)
		return err
	})
	if err != nil || why == "" && !whole {
		return uninspectedCoding
	}
	return why
}

// withholdResponse inspects the answer. It answers the request itself and returns true if the answer is withheld,
// or if the upstream has failed meanwhile.
func (g *Gateway) withholdResponse(req *request, p *responseInspection, h *heldResponse) bool {
	ref, err := g.inspectResponse(req, p, h)
	switch {
	case err != nil:
		g.refuseFailed(req, err)
	case ref == answered:
	case ref != nil:
		clear(req.in.Header) // nothing of the answer may remain, not even a cookie
		g.refuse(req, ref)
	default:
		return false
	}
	return true
}

// writeResponse writes the body: first what was held, then the rest.
func (req *request) writeResponse(h *heldResponse) (n int64, err error) {
	w := req.responseWriter()
	if len(h.buf) > 0 {
		k, err := w.Write(h.buf)
		if n = int64(k); err != nil {
			return n, err
		}
	}
	if h.whole {
		return n, nil
	}
	k, err := req.in.WriteTo(w)
	return n + k, err
}

// responseInspection compiles how one route's answers are inspected: for one tenant, or for all others if tenant
// is empty. Exclusions of an argument concern only requests.
func (c *compiler) responseInspection(f *routeFirewall, tenant string) *responseInspection {
	s := f.Responses
	for _, x := range []*conf.RouteResponses{f.route.Responses, f.of(tenant).Responses} {
		if x != nil {
			s.Mode, s.Threshold = cmp.Or(x.Mode, s.Mode), cmp.Or(x.Threshold, s.Threshold)
			s.Body, s.Over = cmp.Or(x.Body, s.Body), cmp.Or(x.Over, s.Over)
		}
	}
	if s.Mode != "detect" && s.Mode != "block" {
		return nil
	}
	paranoia := cmp.Or(f.route.Paranoia, f.Paranoia)
	e := c.ruleSet(crs.Profile{Paranoia: paranoia, Second: f.Second, Rules: f.Rules, Responses: true})
	if e == nil {
		return nil
	}
	exceptions := slices.DeleteFunc(c.exceptions(e, f, tenant), func(x crs.Exception) bool { return x.Argument != "" })
	return &responseInspection{
		ruleSet: e, blocks: s.Mode == "block", blocksUninspected: s.Over == "block",
		maxBody: int(s.Body), maxMemory: int64(s.Memory),
		settings: crs.Settings{
			Threshold: s.Threshold, Limits: crs.Limits{Work: crs.ResponseWork(int(s.Body))}, Gate: c.out.gate.Gate,
			Exceptions: e.Except(exceptions),
		},
	}
}
