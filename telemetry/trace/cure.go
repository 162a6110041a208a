package trace

import (
	"encoding/json"
	"net/http"
	"strings"

	"sluice/telemetry"
)

// This file has the notes that name the setting which would admit a rejected request. Anybody can send the request
// that an operator then asks about. So a note quotes nothing of the request, proposes the narrowest change first, and
// says what else that change admits.

// rejection has the fields of a request's access log line from which its cure follows.
type rejection struct {
	Method    string `json:"method"`
	Route     string `json:"route"`
	Service   string `json:"service"`
	Operation string `json:"operation"`
	Origin    string `json:"origin"`
	Auth      string `json:"auth"`
	Limit     string `json:"limit"`
	Error     string `json:"error"`
}

func rejectionOf(r *telemetry.Record) *rejection {
	return &rejection{
		Method: r.Method, Route: r.Route, Service: r.Service, Operation: r.Operation,
		Origin: r.Origin, Auth: r.Auth, Limit: r.Limit, Error: r.Error,
	}
}

// ExplainLine returns the explanation of a request of which only the line in the access log is left.
func ExplainLine(line json.RawMessage) *Explanation {
	x := &Explanation{Source: "log", Request: line}
	var r rejection
	if json.Unmarshal(line, &r) == nil {
		x.Notes = r.cures()
	}
	return x
}

// cures returns the notes for a rejection, or nil if no setting is known to admit the request.
func (r *rejection) cures() []string {
	// Only validation rejects a media type after it has found the operation.
	invalid := r.Origin == "invalid-request" || (r.Origin == "media-type" && r.Operation != "" && r.Error != "")
	switch {
	case r.Origin == "quota-exceeded" && r.Limit == anonymousLimit:
		return r.anonymousCures()
	case r.Origin == "body-too-large" && r.Error == telemetry.BodyOver(telemetry.MaxBodySetting, "1B"):
		return []string{"the route " + r.Route + " takes no body; a higher max_body would admit the request, " +
			"but if the route has cost: 0, anybody could then keep the firewall busy with bodies"}
	case r.Origin == "body-too-large" && telemetry.IsBodyOver(r.Error, telemetry.MaxBodySetting):
		return []string{"a higher max_body on the route " + r.Route + " would admit the request; " +
			"if only this path takes large bodies, raise it on a copy of the route for this path, " +
			"because by default the firewall inspects only a body's first MiB, and a larger body is not validated"}
	case r.Origin == "body-too-large" && telemetry.IsBodyOver(r.Error, telemetry.InspectedBodySetting):
		return []string{"a higher waf.body on the route " + r.Route + " would have the whole body inspected; " +
			"`waf: {over: pass}` there would admit it with only its beginning inspected"}
	case r.Origin == "body-too-large" && telemetry.IsBodyOver(r.Error, telemetry.ValidatedBodySetting):
		return []string{"a higher waf.limits.body would have the whole body validated; a max_body above that size " +
			"on the route " + r.Route + ", such as `max_body: 100MiB`, would admit it unvalidated"}
	case invalid:
		return []string{"the request does not match the OpenAPI document of the service " + r.Service +
			", so correct the client or the document; validate: report in the service's openapi would admit it, " +
			"and every other invalid request to that service"}
	case r.Error == telemetry.Undocumented:
		return []string{"if clients should reach this operation, add it to the OpenAPI document of the service " +
			r.Service + "; undocumented: pass in the service's openapi would admit it, " +
			"and requests for every other endpoint that the document hides"}
	case r.Origin == "unauthenticated" && strings.HasSuffix(r.Error, telemetry.SharedSecret):
		return []string{"sluice verifies no token with a shared secret; if your service signs its own tokens, " +
			`let an authorizer ask it who calls, as in "Use your own login" in docs/guides/authorization.md; ` +
			"if an identity provider signs them, switch it to RS256"}
	}
	return nil
}

// anonymousLimit is the name of limits.anonymous in logs and charges.
const anonymousLimit = "anonymous"

// anonymousCures returns the notes for a request that limits.anonymous has rejected.
func (r *rejection) anonymousCures() []string {
	setting := "limits.anonymous"
	if r.Error == telemetry.BurstRefused {
		setting += ".burst.size"
	}
	raise := "a higher " + setting + " would admit the request, " +
		"but gives every address more requests on all routes that need no tenant, including logins"
	if r.Auth != telemetry.AuthAnonymous {
		return []string{raise}
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		// On the route itself, cost: 0 would also free its other paths and methods, and the requests of tenants.
		ownRoute := "if the request is for a file of your front end, copy the route " + r.Route +
			" for that file or its folder, such as /assets/* but never /*, and give the copy " +
			"{methods: [GET, HEAD], max_body: 1B, cost: 0, limit: {requests: 600, per: 1m, by: address}}"
		return []string{ownRoute, raise}
	case http.MethodPost:
		// With a body, cost: 0 is safe only with precautions that are too long for a note.
		webhook := "if the request is a provider's webhook, give it a route for that provider, " +
			`as in "Receive webhooks" in docs/guides/limits.md`
		return []string{webhook, raise}
	}
	return []string{raise}
}

// h2cCure returns the note for a gRPC call that has failed over HTTP/1.1. The client chooses the media type by which a
// call is recognised, so the service may be no gRPC server at all.
func h2cCure(service string) string {
	return "gRPC needs HTTP/2, but the call was sent with HTTP/1.1; if the service " + service + " is a gRPC server, " +
		"give it protocol: h2c; a server without HTTP/2, such as uvicorn, fails every request with that setting"
}
