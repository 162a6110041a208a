package authz

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpguts"

	"sluice/internal/weburl"
	"sluice/telemetry"
)

// object is a JSON object.
type object = map[string]any

// opaSubrequest returns a subrequest for OPA's data API. The input has the form that OPA's plugin for Envoy gives it, so
// that policies for that work unchanged, and the verified caller besides.
func (p *Protocol) opaSubrequest(r *Request, h http.Header) (Subrequest, error) {
	headers := make(map[string]string, len(h))
	for name, values := range h {
		headers[strings.ToLower(name)] = strings.Join(values, ",")
	}
	segments := strings.Split(strings.TrimPrefix(r.Path, "/"), "/")
	for i, segment := range segments {
		segments[i], _ = url.PathUnescape(segment) // the path is normalised
	}
	request := object{"method": r.Method, "scheme": r.Scheme, "host": r.Host, "path": r.target(), "headers": headers}
	input := object{
		"attributes": object{
			"request": object{"http": request},
			"source":  object{"address": object{"socketAddress": object{"address": r.Client}}},
		},
		"parsed_path": segments, "parsed_query": weburl.Query(r.Query),
	}
	if r.Caller != nil {
		input["caller"] = r.Caller
	}
	if len(r.Body) > 0 {
		request["body"] = string(r.Body)
		if strings.HasPrefix(strings.ToLower(headers["content-type"]), "application/x-www-form-urlencoded") {
			input["parsed_body"] = weburl.Query(string(r.Body))
		} else if json.Valid(r.Body) { // whatever it is called, because services read it whatever it is called
			input["parsed_body"] = json.RawMessage(r.Body)
		}
	}
	body, err := json.Marshal(object{"input": input})
	own := http.Header{"Content-Type": {"application/json"}}
	for name := range p.SetHeaders { // such as the token for OPA itself
		name = http.CanonicalHeaderKey(name)
		own[name] = h[name]
	}
	return Subrequest{Method: http.MethodPost, Target: p.Path, Header: own, Body: body}, err
}

// opaResult is a decision that says more than true or false.
type opaResult struct {
	Allowed *bool             `json:"allowed"`
	Status  int               `json:"http_status"`
	Body    string            `json:"body"`
	Headers map[string]values `json:"headers"` // for the service if it allows, else for the client
}

// values are those of a header: one text, or a list.
type values []string

func (v *values) UnmarshalJSON(text []byte) error {
	if text[0] == '[' {
		return json.Unmarshal(text, (*[]string)(v))
	}
	*v = make(values, 1)
	return json.Unmarshal(text, &(*v)[0])
}

var errUndefined = errors.New("the decision is undefined: no rule has matched, or there is none at this path")

func (p *Protocol) readOPA(r *Result, body []byte) {
	if r.Status != http.StatusOK {
		r.fail("it answered %d", r.Status)
		return
	}
	decision, h, err := parseOPA(body)
	switch {
	case errors.Is(err, errUndefined):
		r.Verdict, r.Cause = telemetry.Refused, err
	case err != nil:
		r.fail("%w", err)
	case *decision.Allowed:
		p.allow(r, h)
	default:
		status := cmp.Or(decision.Status, http.StatusForbidden)
		p.deny(r, status, h)
		if decision.Status != 0 || decision.Body != "" || len(h) > 0 {
			if h["Content-Type"] == nil {
				h.Set("Content-Type", "text/plain; charset=utf-8") // so that no browser takes it for a page
			}
			r.Denial = newDenial(status, h, []byte(decision.Body))
		}
	}
	r.uncacheable = h["Set-Cookie"] != nil
}

func parseOPA(body []byte) (result opaResult, h http.Header, err error) {
	var response struct{ Result json.RawMessage }
	if err := json.Unmarshal(body, &response); err != nil {
		return result, nil, fmt.Errorf("its response is not that of OPA's data API: %w", err)
	}
	if response.Result == nil {
		return result, nil, errUndefined
	}
	var into any = &result.Allowed
	if response.Result[0] == '{' {
		into = &result
	}
	if err := json.Unmarshal(response.Result, into); err != nil {
		return result, nil, fmt.Errorf("its result is no decision: %w", err)
	}
	if result.Allowed == nil {
		return result, nil, errors.New("its result is neither true nor false and has no member allowed; " +
			"the path must name a rule, not a package")
	}
	if s := result.Status; s != 0 && (s < 200 || s > 599) {
		return result, nil, fmt.Errorf("its http_status %d is no status", s)
	}
	h = http.Header{}
	for name, list := range result.Headers {
		for _, value := range list {
			if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
				return result, nil, fmt.Errorf("its header %q is not valid in HTTP", name)
			}
			h.Add(name, value)
		}
	}
	return result, h, nil
}
