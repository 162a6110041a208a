// Package wire has no code. The packages below it speak HTTP on connections. They know nothing of routes, tenants or
// the configuration: package proxy is their handler, and proxy/upstream their client.
//
//	connlimit   limits of connections, and the PROXY protocol
//	httpserver  the server: accepts connections, speaks TLS and HTTP/1.1
//	h2          the server's side of HTTP/2
//	h1          the format of HTTP/1.1, for requests and responses
//	serving     what both versions share: settings, the request, the response head, a client's data rate
//	header      reads header fields without choosing between conflicting values
//	coding      content codings: gzip, deflate, zstd and brotli
//	envelope    the framing of messages in gRPC, gRPC-Web and Connect
//	rawsock     reads and writes sockets with little overhead
package wire
