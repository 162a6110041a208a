// Package validate rejects requests whose media type, size or structure their route does not accept, or that the
// OpenAPI document of their service does not describe.
//
// [Accept] applies the route's limits to the request as the client sent it. [Document] checks it as the service will
// get it. While a service has no document, because it was never reachable, its requests pass, and [Document.Trouble]
// reports that.
//
// Package waf/openapi reads documents and finds the violations.
package validate
