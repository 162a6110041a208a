// Package memory keeps a node within its memory limit.
//
// A [Budget] bounds the bytes that the node holds for requests. Whoever holds some has a [Reservation], and names its
// [Use]. Each use may fill the budget only up to a ceiling, so optional uses are denied first, and small requests last.
// Below a ceiling, one owner may have half of what the others leave. An idle owner thus takes nothing from the others,
// and a flooded one leaves them room (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet
// switches", 1998).
//
// Connections, goroutines and the configuration need memory, too, and nobody reserves that. So [Budget.Watch] follows
// the live memory of the process. Near the limit, [Account.Admit] sheds load.
//
// # Invariants
//
//  1. Nothing here takes a lock or allocates for a request.
//  2. A request that reserves nothing costs one atomic load, unless the node sheds load.
//  3. Only [Reservation.Await] waits, for a second at most.
package memory
