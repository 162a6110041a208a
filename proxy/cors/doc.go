// Package cors tells browsers which pages may read a response (Fetch standard, §3.2 "CORS protocol").
//
// A route with a [Policy] has its preflights answered by the gateway, and the service's own CORS headers are replaced.
// Without one, the service decides. The gateway then remembers its decisions in a [Learned], so that the same pages can
// read the gateway's rejections.
package cors
