package memory

import (
	"runtime/debug"
	"sync/atomic"
)

// Use is what memory is reserved for.
type Use uint8

// The uses. A request can do without all but Required.
const (
	Required    Use = iota // a body that must be inspected, validated, metered or transformed
	Retry                  // the copy of a body for another try
	Mirror                 // the copy of a request for a mirror
	Detect                 // a body that the firewall inspects in detect mode
	Capture                // the payload for its log
	Length                 // a chunked body, so that the service gets a Content-Length
	Compression            // the compressor of a response
	Transfer               // a larger buffer or HTTP/2 window, which only adds speed
	numUses
)

// smallBytes is the size up to which a reservation has the higher ceiling of its use.
const smallBytes = 64 << 10

// uses has the name of each use in metrics, and its ceilings in eighths of the budget.
var uses = [numUses]struct {
	name         string
	large, small int64
}{
	Required:    {"required", 7, 8},
	Retry:       {"retry", 4, 7},
	Mirror:      {"mirror", 4, 7},
	Detect:      {"detect", 4, 7},
	Capture:     {"capture", 4, 7},
	Length:      {"length", 4, 7},
	Compression: {"compression", 4, 4},
	Transfer:    {"transfer", 2, 2},
}

// Budget bounds the bytes that a node holds for requests. It is safe for concurrent use. The zero value has the size 0.
type Budget struct {
	// admitted counts the requests that have begun since load shedding did, and are in flight; nil: no load is shed.
	admitted atomic.Pointer[pool]
	size     atomic.Int64
	_        [64]byte // every request reads the fields above, so they do not share a cache line with counters

	bytes   pool
	waiting atomic.Int64
	denied  [numUses]atomic.Uint64
	shed    atomic.Uint64
	live    atomic.Int64 // bytes, as Watch has last seen them
}

// Bounds of the default size. The smallest has room for the largest body that the firewall can inspect.
const (
	minDefaultBytes = 48 << 20
	maxDefaultBytes = 1 << 30
)

// Limit returns how many bytes Go's runtime may use: GOMEMLIMIT, or the value that the process has set in its place.
func Limit() int64 { return debug.SetMemoryLimit(-1) }

// DefaultSize returns the size of a budget for a process with this limit.
func DefaultSize(limit int64) int64 { return min(max(limit/3, minDefaultBytes), maxDefaultBytes) }

// SetSize sets the size in bytes. Reservations beyond a smaller one stay.
func (b *Budget) SetSize(bytes int64) { b.size.Store(bytes) }

// Stats is the state of a budget.
type Stats struct {
	SizeBytes, UsedBytes int64
	Denied               map[string]uint64 // reservations, by the name of their use

	LiveBytes int64
	Shedding  bool
	Shed      uint64 // requests
}

// Stats returns the state of this moment.
func (b *Budget) Stats() Stats {
	s := Stats{
		SizeBytes: b.size.Load(), UsedBytes: b.bytes.used.Load(), Denied: make(map[string]uint64, numUses),
		LiveBytes: b.live.Load(), Shedding: b.admitted.Load() != nil, Shed: b.shed.Load(),
	}
	for use := range numUses {
		s.Denied[uses[use].name] = b.denied[use].Load()
	}
	return s
}

// ceiling returns up to how many bytes the budget may be filled for a reservation of n.
func (b *Budget) ceiling(use Use, n int64) int64 {
	eighths := uses[use].large
	if n <= smallBytes {
		eighths = uses[use].small
	}
	isDispensable := eighths <= 4
	if isDispensable && b.admitted.Load() != nil {
		return 0
	}
	return b.size.Load() / 8 * eighths
}

// Account is an owner's access to a budget. The zero value has no bound.
type Account struct {
	budget *Budget
	owner  uint64
}

// Account returns the account of an owner, which is the hash of a tenant or an address. b may be nil.
func (b *Budget) Account(owner uint64) Account { return Account{b, owner} }

// Reservation returns an empty reservation.
func (a Account) Reservation() Reservation { return Reservation{account: a} }
