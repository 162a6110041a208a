// Package wire has no code. The packages below it speak HTTP on connections. They know nothing of routes, tenants or
// the configuration: package proxy is their handler, and proxy/upstream their client.
//
//	connlimit   limits of connections, and the PROXY protocol
//	httpserver  the server: accepts connections, speaks TLS and HTTP/1.1
//	h2          the server's side of HTTP/2
//	h1          the format of HTTP/1.1, for requests and responses
//	serving     what both versions share: settings, the request, the head of the response, the pace of a client
package wire
