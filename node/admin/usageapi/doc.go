// Package usageapi serves what tenants have used: the state of their limits, reports and exports for billing, and their
// credits, corrections and ledger.
//
// A repeated call with the same id or Idempotency-Key books a credit or a correction only once.
package usageapi
