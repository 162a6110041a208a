// Package configapi serves the node's status and configuration, reloads, routes, services and drains.
//
// The configuration is shown only in its redacted form. The last endpoint of a route's own service cannot be
// drained.
package configapi
