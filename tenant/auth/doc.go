// Package auth authenticates callers. It turns a bearer token into an [Identity] with tenant, tier, subject and
// permissions, or refuses it with a reason.
//
//	           configuration snapshot                     process
//	          ┌──────────────────────┐          ┌─────────────────────────┐
//	header ─► │ BearerToken          │          │ KeyStore                │
//	          │ Verifier             │   URL    │  source ◄── JWKS URL A  │
//	          │  ├ issuer A ─────────┼────────► │  source ◄── JWKS URL B  │
//	          │  ├ issuer B          │          │  refreshed by Run,      │
//	          │  └ cached tokens     │          │  not by requests        │
//	          └──────────┬───────────┘          └─────────────────────────┘
//	                     ▼
//	            *Identity or *Error ─► Challenge
//
// [Compile] makes a [Verifier] from a configuration. The Verifier belongs to one snapshot and starts nothing.
// The [KeyStore] lives as long as the process, so that successive snapshots share the fetched keys. When a
// snapshot is activated, [KeyStore.Use] gets the URLs of its key sets.
//
// # Invariants
//
//  1. A token is accepted only with a valid signature by a key that the token's own issuer lists now. Each key is used
//     with one algorithm only. The token must name that algorithm, and the configuration must accept it for that
//     issuer. It is never none or a MAC. Keys and key URLs in the token's header (jwk, jku, x5c, x5u) are ignored.
//  2. An identity's texts are safe for headers, logs and metric labels. A token with an unsafe tenant or
//     subject is refused. An unsafe tier counts as none, and an unsafe permission grants nothing.
//  3. A cached token is never accepted after exp and leeway, after the issuer stopped listing its key, or with
//     another configuration of the issuers.
//  4. One token is never mistaken for another: see tokenCache.
//  5. Forged tokens, however many, cause at most one JWKS fetch per cool-down period after an initial burst. They make
//     no valid token count as invalid, evict none from the cache, and use a limited amount of memory.
//  6. The last response of an issuer stays in force while it cannot be reached.
//  7. The public fields of an Error have no content of the token. Its cause quotes at most 100 bytes of each claim.
//
// [TenantClaims] also lives as long as the process. It has the tier and the name in the newest token of each tenant.
//
// # Rotation: when a request waits
//
// Requests do not wait for an issuer, with two exceptions of at most [KeyStoreOptions].Wait, 2 s:
//
//   - until the first attempt to get the issuer's keys has ended, successfully or not;
//   - when no known key has signed the token, until the end of a fetch that began after it came.
//
// The alternative would be to return 401 and fetch in the background. But then each node would refuse some
// valid tokens at each rotation, and a client that gets a 401 logs its user out. So a key counts as unknown only
// when the issuer has just said so. If the issuer does not respond in time, or tokens have caused too many fetches
// (five at once, then one per cool-down), the reason is [ReasonKeysUnavailable], and the fetch follows as soon as
// it may. At most 1,024 requests wait at a time, and requests with a known key never do.
//
// # Concurrency
//
// Everything is safe for concurrent use. Looking up a cached token takes no lock, and writes no shared memory
// except for a striped counter. There are two kinds of mutexes otherwise; KeyStore.mu is taken before
// source.mu.
//
// # Failure
//
//   - Issuer unreachable: the last good keys stay in use, and [Verifier.Stats] has their age. The interval
//     between attempts grows to one minute.
//   - Issuer never reached, and no recent key set in [KeyStoreOptions].File: its tokens are refused with
//     [ReasonKeysUnavailable]. The status is 503 and not 401, because nothing is wrong with them.
//   - A key set without any signature keys is valid: the issuer has withdrawn all keys. A key set whose
//     signature keys are all unusable counts as unreachable.
//
// # Cost
//
// Most of the time for a new token is RSA's. Another JSON parser would save 2 of 40 µs, which is not worth a second
// parser of credentials.
//
// # What it does not do
//
// It knows no routes, limits or HTTP responses. It does not query a database, introspect opaque tokens or
// decrypt JWEs. API keys are in a [Keyring] that other code fills. They give the same Identity, with
// [MethodKey]. Certificates of clients are verified in the TLS handshake; [CertificateFields] only reads them.
//
// # Sources
//
// RFC 6750 (bearer tokens), RFC 7515 and 7517 to 7519 (JWS, JWK, JWA, JWT), RFC 8725 (JWT best current
// practices), RFC 9068 (access tokens), RFC 9110 §11 and RFC 9111 §5.2 (HTTP).
package auth
