// Package preview finds the tenants that a tier's limit would have hit, in the usage that is kept for invoices.
//
// Usage has sums by the hour and by the day. A tenant is hit if the sums that lie wholly within one window of the limit
// exceed it. A month has millions of hours, so the days are read first, and then the hours of only those days that are
// large enough to hide a hit.
//
// # Invariants
//
//  1. Every number is a lower bound. Usage that is missing, unread or on the edge of a window can only hide a hit.
//  2. The result has a note for each reason why usage cannot tell.
//  3. Reading ends soon after the deadline, however much usage there is.
//
// # Out of scope
//
// Usage has no users, no times within an hour, and no earlier settings of a tenant. Only a shadow limit is exact.
package preview
