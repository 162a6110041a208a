// Package certs serves certificates from PEM files, and reloads the files when they change. It does the same for
// the CAs that issue certificates of clients ([Clients]) and of services ([CAs]).
//
//	files ── polling ── load, check ── set ── atomic pointer
//	ACME CA ──── Refresh ───────────────┘           │
//	handshake: SNI, signature algorithms ── GetCertificate
//
// # Invariants
//
//  1. A handshake reads one immutable set and takes no lock.
//
//  2. A pair of files that is broken, does not match or has expired never replaces a certificate that is in use. There
//     is one warning for each version of the files, and the files are checked again when they change.
//
//  3. The certificate for a name covers it exactly, or else by a wildcard of one label. Otherwise it is the default
//     certificate, which the client may refuse. Among several, one is preferred that the client supports and that has
//     not expired, and ECDSA before RSA, because signing costs a fraction. Certificates obtained by ACME are used after
//     those from files, and [Options].Others after both.
//
//  4. A client's certificate is verified in each handshake by the CAs and revocation lists of that moment.
//     Sessions are not resumed there.
//
// # Concurrency
//
// Everything is safe for concurrent use. A mutex is held while files are read, but never during a handshake.
//
// # Failure
//
// If files cannot be read at the start, or those of a new configuration cannot, the error names the file and
// the fault. An expired certificate is loaded with a warning when there is no earlier one, because the other
// names must still be served.
//
// # What it does not do
//
// It obtains no certificates (see tls/acme), staples no OCSP responses and asks for no passphrases.
//
// # Sources
//
// RFC 9525 §6.3 (names and wildcards), RFC 6066 §3 (SNI), RFC 7468 (PEM), RFC 5280 §5
// (revocation lists).
package certs
