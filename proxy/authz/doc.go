// Package authz asks authorizers, the services that decide whether a request may pass. An [Authorizer] writes the
// subrequest, sends it, reads the response and caches the result. It knows the pipeline only as a [Request].
//
//	protocol      subrequest                                           allows  denies with
//	forward_auth  GET; X-Forwarded-Method, X-Forwarded-Uri             2xx     its own response
//	auth_request  GET; those, X-Original-Method, -URI and -URL         2xx     401 or 403; the body is the gateway's
//	ext_authz     the client's method; its path after the authorizer's 200     its own response, below 500
//	opa           POST; the request as JSON                            true    false, or a response in the result
//
// # Invariants
//
//  1. A request is allowed only by a response in the column "allows". Any other response is a denial or an error.
//  2. No field of a subrequest that describes the request comes from the client.
//  3. A [Result] is immutable and shares no memory with a request, so it can be cached.
//
// Sources: the manuals of Traefik's forwardAuth, ngx_http_auth_request_module, Envoy's ext_authz filter, and OPA's data
// API and plugin for Envoy.
package authz
