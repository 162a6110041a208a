// Package decisionlog records limit decisions in a file that survives the process, for load tests with
// faults. A record has the time of a charge, its parameters and the result.
//
//	node 1 ── Add ──▶ file, mapped ─┐
//	node 2 ── Add ──▶ file, mapped ─┼── Read ──▶ loadtest/limits/oracle
//	node 3 ── Add ──▶ file, mapped ─┘
//
// Only binaries built with the tag not_for_release write such a file (package limiter); the released binary
// has no code for it. All processes of a machine read the same CLOCK_MONOTONIC, also across network namespaces.
// So the merged files give the order of the decisions.
//
// # Invariants
//
//  1. When Add has returned, the record is in the file, even if the process is killed at once: the file
//     is a shared mapping, which the kernel keeps.
//  2. A record is read completely or not at all: its time is stored last.
//  3. Nothing is overwritten. Records that do not fit are counted.
//
// # Concurrency
//
// Add is safe for concurrent use: it reserves a slot with one atomic addition, takes no lock and does not
// allocate.
package decisionlog
