// Package issuer is a small OpenID Connect issuer with real keys. It takes the place of Auth0 in the demo
// and in every test that needs signed tokens.
//
//	POST /token?tenant=acme&tier=premium ─► a signed access token
//	GET  /authorize?…&login_hint=ada     ─► a code, for operators' log-ins; /token exchanges it
//	GET  /.well-known/jwks.json          ─► the public keys
//	GET  /.well-known/openid-configuration
//
// Its tokens have the form of Auth0's access tokens: an issuer with a trailing slash, an audience list
// that includes the userinfo endpoint, org_id for the tenant, a tier in a namespaced claim, and a list of
// permissions.
//
// # Invariants
//
// Every token that [Issuer.Token] returns verifies with a key of the key set, unless [Claims.Header] was used to
// make it invalid. The keys never change; the package issuertest adds rotation and outages.
//
// # Concurrency and failure
//
// An [Issuer] starts no goroutine and is safe for concurrent use.
//
// # What it does not do
//
// It does not authenticate anybody: /token returns any token that is requested, and /authorize logs in
// the user that is selected. So it must listen on loopback only. It has no refresh tokens and no userinfo
// endpoint.
//
// Sources: RFC 7517 (JWK sets), RFC 7519 (JWT), RFC 7638 (key ids), RFC 8414 (discovery), RFC 9068
// (access tokens), RFC 6749 (codes, token response), RFC 7636 (PKCE), RFC 9207 (iss in the response).
package issuer
