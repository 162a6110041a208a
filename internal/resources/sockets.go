package resources

import "sync/atomic"

// SocketBudget bounds the connections of clients and to services together, so that the process keeps file descriptors
// for the admin listener, health checks, logs, reloads, the database and the cluster. The zero value has no bound.
type SocketBudget struct {
	files atomic.Int64 // that the process may have open
	used  atomic.Int64
}

// Sockets is the budget of this process.
var Sockets SocketBudget

// Bounds of the reserve, which is an eighth of all descriptors.
const (
	minReserve = 64
	maxReserve = 2048
)

// SetLimit sets how many files the process may have open; 0 means any number.
func (b *SocketBudget) SetLimit(files int) { b.files.Store(int64(files)) }

// TakeForClient counts a client's connection, and reports whether there is room for it.
func (b *SocketBudget) TakeForClient() bool { return b.take(4) }

// TakeForService counts a connection to a service, and reports whether there is room for it. These run out first, so
// that a client can still connect, and get a 503 or the result of a health check.
func (b *SocketBudget) TakeForService() bool { return b.take(5) }

// take counts a connection if so many quarters of the reserve stay free.
func (b *SocketBudget) take(quarters int64) bool {
	files := b.files.Load()
	reserve := min(max(files/8, minReserve), maxReserve, files/2)
	if used := b.used.Add(1); files > 0 && used > files-reserve*quarters/4 {
		b.used.Add(-1)
		return false
	}
	return true
}

// Release ends the count of a connection.
func (b *SocketBudget) Release() { b.used.Add(-1) }
