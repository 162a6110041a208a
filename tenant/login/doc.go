// Package login logs browsers in at an OpenID Connect provider, and keeps their tokens so that pages need not.
//
//	page ──► [App.Begin] ──► provider ──► callback ──► session and cookie
//	request with the cookie ──► [App.Identify] ──► identity, and a fresh token for the service
//
// Package session keeps the sessions on all nodes, and package oidc speaks to the provider. Operators' log-ins use
// both, and [Attempt]. This package writes no response: it returns a [Reply], which the gateway sends.
//
// # Invariants
//
//  1. A browser has at most three cookies of an application, however many log-ins it begins. Only the gateway's own
//     responses set them, which are never cached.
//  2. An authorization code is accepted only from the browser that began the log-in.
//  3. After a log-in, a browser goes to a path of the same host.
//  4. A log-in that fails ends on a page. It begins again by itself at most once for each reason: a lost cookie, an
//     authentication from before an operator ended a session, and a missing consent.
//  5. A refresh token is used once, by the node that holds the session's lock. What the provider returns is stored
//     even if the request that caused it has gone.
//  6. An outage of the provider ends no session. Only its refusal of the refresh token does.
//  7. While a provider asks clients to back off, as by Retry-After, no node refreshes a token there.
//  8. Every page of a failure has a link by which the person can get on, with another account if need be.
package login
