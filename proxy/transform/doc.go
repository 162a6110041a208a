// Package transform changes requests and responses as a route says: path, host, method, query, headers, cookies, status
// and JSON bodies. Its texts are templates, whose placeholders get their values from [Values]. Redirects and authorizers
// use such templates, too.
//
// A [Compiler] makes a [Request] and a [Response] from the configuration. They are immutable, and know the pipeline only
// as Values, [Fields] and a body.
//
// # Invariants
//
//  1. No value from the client can change anything outside its placeholder: each is escaped for the header, cookie, URL
//     or JSON text that it goes into.
//  2. In whichever way a service interprets the rewritten path, it still fits the route's template.
//  3. A body that is to be changed is changed or rejected, whatever its media type says, unless the route says that such
//     bodies pass.
package transform
