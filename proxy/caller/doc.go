// Package caller finds who has sent a request: from its head to an identity, a tenant, a tier and an API key.
//
// The route may depend on the tenant, and the route decides which credentials count. So an [Identification] has three
// steps, and the pipeline selects the route after the first:
//
//	Authenticate  verifies the token, API key, session or certificate, if a candidate route wants one
//	Accept        checks that the selected route allows the credential's location (such as a header), and strips it
//	Authorize     checks permissions, the routes of a key, and that the tenant is not suspended
//
// A route whose authorizer names the caller has Forget and Name after Authenticate, and takes no other credential.
//
// # Invariants
//
//  1. No header makes a client a tenant, unless a trusted proxy wrote it.
//  2. A tenant that is known only from the request's host name is not authenticated. It gives access to no route. It
//     is the caller's tenant only on a route with visitors: tenant; elsewhere only [Caller.Routed] has it.
//  3. API keys and the gateway's cookies reach no service, log or firewall rule.
//  4. Claims count without a signature only after [Identification.Assume], which nothing in a request can cause.
//
// Package auth verifies credentials, and package login keeps sessions. Sources: RFC 6750, RFC 6455 §10.2.
package caller
