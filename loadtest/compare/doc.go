// Compare measures sluice and other proxies on the same machine and prints a Markdown table: make compare.
//
//	           CPU 1                     CPU 0                  CPU 1
//	wrk, or a constant rate ──▶ one proxy at a time ──▶ a responder that does nothing else
//
//	go run ./loadtest/compare          the tables
//	go run ./loadtest/compare soak     memory and goroutines under load over time
//	go run ./loadtest/compare idle     memory of idle connections and of WebSockets
//
// The main figure is CPU time per request: user and system time of the proxy's whole process tree, divided by the
// number of answered requests. It does not depend on the speed of the load, and it is what an operator pays for.
//
// # Invariants
//
//  1. Every proxy gets the same requests, has the same upstream, one CPU and one worker, and keeps connections
//     alive on both sides.
//  2. Before the measurement, each proxy must prove the features that the table claims: it refuses a missing, an
//     expired and a forged token, counts the tenant's requests, and writes its log.
//  3. Rounds are interleaved and their order changes. Ratios are taken within a round. A row with a failed request
//     shows no figures.
//  4. Everything listens on free ports of loopback, with configurations in a temporary directory. Every process is
//     stopped by its PID.
//
// The configurations are in configs/, one file for each program.
//
// Compare does not measure many cores. It does not test limits: quotas are so high that no request is refused.
package main
