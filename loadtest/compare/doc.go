// Compare measures sluice and other proxies on the same machine and prints Markdown tables: make compare.
//
//	go run ./loadtest/compare                all tables
//	go run ./loadtest/compare --only day     the ordinary day
//	go run ./loadtest/compare --only whole   a third of it, beside nginx with Lua, Redis and ModSecurity
//	go run ./loadtest/compare soak           memory and goroutines under load over time
//	go run ./loadtest/compare idle           memory of idle connections and of WebSockets
//	go run ./loadtest/compare outage         what clients get while Redis is down
//
// The first table is an ordinary day (day*.go). No process is pinned to a CPU. The responder is the upstream service:
//
//	3,000 tenants ──▶ three nodes ──▶ a responder that does nothing else
//	                    │     └─ relays that delay and count ─▶ the other nodes
//	                    └─▶ Redis
//
// The other tables saturate one proxy (compare.go), with quotas so high that no request is rejected:
//
//	           CPU 1                     CPU 0                  CPU 1
//	wrk, or a constant rate ──▶ one proxy at a time ──▶ the same responder
//
// The main figure is CPU time per request: user and system time of the proxy's processes, divided by the number of
// responses. It is what an operator pays for.
//
// # Invariants
//
//  1. The proxies of a table get the same requests, have the same upstream and the same CPUs, and keep connections
//     alive on both sides.
//  2. Each proxy must prove the features that the table claims: it rejects a missing, an expired and a forged token,
//     counts the tenant's requests, and writes its log. The day's rivals (day_rivals.go) claim no check of tokens, and
//     get the tenant in two more headers. They must admit one quota over all three nodes. The row that does the whole
//     job has further proofs (whole_proofs.go).
//  3. Rounds are interleaved and their order changes. Ratios compare the same rounds. A row with a failed request
//     shows no figures.
//  4. HAProxy runs twice. A difference within the range of that control is noise. No table goes into a document unless
//     the row without a proxy shows a quiet host.
//  5. Everything listens on free ports of loopback, with configurations in a temporary directory. Every process is
//     stopped by its PID.
//
// The configurations are in configs/. Compare does not measure many cores.
package main
