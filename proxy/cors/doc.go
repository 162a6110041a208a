// Package cors tells browsers which pages may read a response (Fetch standard, §3.2 "CORS protocol").
//
// A route with a [Policy] has its preflights answered by the gateway, and the service's own CORS headers are replaced.
// Without one, the service decides. The gateway then remembers in a [Learned] which origins the service has allowed, so
// that these can also read the gateway's own error responses.
package cors
