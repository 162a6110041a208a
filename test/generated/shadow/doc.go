// Package shadow tests that no customer can notice a shadow limit, and that its report is exact.
//
// Two clusters of three nodes, each with its own Redis, get the same generated tiers and the same requests. Only one of
// them has shadow limits. The other one is the judge: responses and invoices must be equal, before Redis is killed,
// while the nodes take over its counts, and afterwards.
//
// For some further customers, the second cluster enforces the limit that the first has in shadow. The first must report
// as many requests as the second rejects.
package shadow
