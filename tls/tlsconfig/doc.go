// Package tlsconfig makes TLS configurations: versions, cipher suites, key exchanges and protocols, for clients
// and for https upstreams.
//
// # Invariants
//
//  1. No version before TLS 1.2 is used, on either side (RFC 9325 §3.1.1).
//  2. TLS 1.2 is used only with ephemeral key exchange and AEAD suites (RFC 9325 §4.2), unless legacy is set.
//     TLS 1.3 has no others.
//  3. Key exchange is hybrid post-quantum with every peer that supports it.
//  4. An upstream is verified unless its configuration explicitly disables that.
//
// # Concurrency
//
// The functions are pure, except that they read a file of CAs. The returned configurations
// must not be modified while they are in use.
//
// # What it does not do
//
// It does not choose certificates (see tls/certs), and does not ask clients for them.
//
// # Session tickets
//
// The keys of session tickets are random and change every day. Only a process and its successors know them
// ([Tickets]): they are handed over in memory and never written to disk. A client that reaches the same node
// after an upgrade resumes its session. One that reaches another node makes a full handshake.
//
// # Sources
//
// RFC 9325 (BCP 195), RFC 8446, RFC 7301 (ALPN), RFC 9113 §9.2 (TLS for HTTP/2), draft-ietf-tls-ecdhe-mlkem.
package tlsconfig
