// Package memory keeps a node within its memory limit. It rejects only work that would make the danger worse, and only
// while the danger lasts.
//
// A [Budget] bounds the bytes that the node holds for requests. Whoever holds some has a [Reservation], and names its
// [Use]. The budget is as large as the memory that the rest of the process leaves, which [Budget.Watch] measures. Each
// use may fill it up to a ceiling, so optional uses are denied first. Below a ceiling, a caller must leave free a part
// of what it holds. An idle caller thus takes nothing from the others, and a flooded one leaves them room (Choudhury
// and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", 1998).
//
// When a request has to wait for room, Watch ends slow uploads of the callers that hold the most: see relief.go.
//
// Connections and goroutines need memory, too, and nobody reserves that. When they fill the limit, [Account.Admit]
// sheds load.
//
// # Invariants
//
//  1. A length that a client announces reserves nothing.
//  2. A growing body gets more room only if all of it would fit, so bodies never wait for each other in a circle.
//  3. No anonymous caller ends the upload of a tenant.
//  4. A request that reserves nothing costs one atomic load, unless the node sheds load. Only a request that waits, for
//     its client or for room, takes a lock, and there are many such locks.
//  5. A request waits for room for a second, and for some more if it has a response or much of its body already.
package memory
