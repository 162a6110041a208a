// Package redact removes secrets and personal data from what will be logged: bodies, headers, query strings,
// paths and texts.
//
//	body in pieces ──> Stream ── unit by unit ──┐
//	Secrets, URL, Query, Path, Header ──────────┴──> by name ──> by detector, pattern ──> dst
//
// A value is redacted when its name marks it as a secret (password, api_key, Authorization; see names.go) or
// as a person's name or address (people.go), or when a detector recognises it by its form and, where there are any,
// by its check digits. There are detectors for email addresses, phone numbers, payment cards, IBANs, national ids, IP
// addresses, JWTs, keys of known services, bearer credentials, and texts of so much entropy that they must be
// random.
//
// # Invariants
//
//  1. The output contains nothing but parts of the input and placeholders for the removed values. No byte of a value
//     that a detector recognises is in the output, whatever the sizes of the pieces in which it came and whatever JSON
//     or percent escapes it has.
//  2. A malformed or incomplete document is redacted as text. A value that is cut in the middle is removed as
//     a whole, because half a secret has no valid check digits.
//  3. JSON stays JSON: a redacted value is replaced by a string.
//  4. A unit (a string, a form field, a line) that is still incomplete after more than maxUnit bytes is removed as a
//     whole. That bounds memory, and what cannot be checked is not shown. If its end cannot be known, the body is cut.
//  5. In steady state nothing is allocated, except for matches of the operator's patterns and for JSON within
//     JSON strings.
//
// # Concurrency
//
// A [Redactor] is immutable and safe for concurrent use. A [Stream] belongs to
// one goroutine.
//
// # Out of scope
//
// The names of values are the only context that is used: a person's name, an address or a date of birth in
// free text stays. Images, archives and other binary bodies are not inspected; only their size is logged.
//
// # Sources
//
// ISO/IEC 7812-1 annex B (Luhn), ISO 13616 (IBAN, ISO 7064 mod 97-10), RFC 7519 (JWT), RFC 6750 (bearer), RFC
// 5321 §4.1.2 (mailboxes), RFC 4291 §2.2 (IPv6), ITU-T E.164 (15 digits at most); the rules of each national
// id are at its check.
package redact
