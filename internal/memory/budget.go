package memory

import (
	"cmp"
	"math"
	"runtime/debug"
	"sync/atomic"
)

// Use is what memory is reserved for.
type Use uint8

// The uses. A request can do without all but the first three.
const (
	Required    Use = iota // a request's body that must be inspected, validated, metered or transformed
	Response               // the same for a response. The service has acted, so it may overdraw the budget.
	Decoder                // what a passing response needs to be decompressed. It can wait, so it leaves others more room.
	Retry                  // the copy of a body for another try
	Mirror                 // the copy of a request for a mirror
	Detect                 // a body that the firewall inspects in detect mode
	Queued                 // such a body while it waits for its turn
	Capture                // the payload for its log
	Length                 // a chunked body, so that the service gets a Content-Length
	Compression            // the compressor of a response
	Transfer               // a larger buffer or HTTP/2 window, which only adds speed
	numUses
)

// useNames are the labels of the uses in metrics.
var useNames = [numUses]string{
	"required", "required", "required",
	"retry", "mirror", "detect", "detect", "capture", "length", "compression", "transfer",
}

// IsOptional reports whether a request can do without the use.
func (u Use) IsOptional() bool { return u > Decoder }

// Percentages of the memory limit that the live memory of the process may reach.
const (
	budgetPercent = 80  // by large bodies and optional uses; the garbage collector needs the rest
	shedPercent   = 85  // before the node sheds load
	crowdPercent  = 90  // by short requests of anonymous callers, and by several at once of a tenant
	fullPercent   = 110 // by one short request of each tenant. The limit is soft, and a container has a quarter more.
)

// leastPercent of the memory limit is always there for requests, whatever else fills the memory. Less than that is no
// danger: rejecting requests would free too little.
const leastPercent = 5

// bodyPercent of the memory limit is the size of the largest body. Tenants may hold that much in all while it is free,
// even if the budget is smaller.
const bodyPercent = 40

// A reservation of up to smallBytes has the higher ceiling of its use. For a tenant's required body, that holds only
// while the tenant is quiet: it holds at most quietBytes in all.
const (
	smallBytes = 64 << 10
	quietBytes = 2 * smallBytes
)

// Budget bounds the bytes that a node holds for requests. It is safe for concurrent use. The zero value has the size 0.
type Budget struct {
	shedding atomic.Pointer[admitted] // nil: no load is shed
	most     atomic.Int64             // the configured bound of the size
	limit    atomic.Int64             // the memory limit of the process; 0: it has not been observed
	rest     atomic.Int64             // the live memory of the process without the reservations
	_        [64]byte                 // every request reads the fields above, so they share no cache line with counters

	goroutines atomic.Int64
	bytes      pool
	waiting    waiting
	spareTaken atomic.Bool // see Reservation.TakeSpare
	denied     [numUses]atomic.Uint64
	shed       atomic.Uint64
}

// Limit returns how many bytes Go's runtime may use: GOMEMLIMIT, or the value that the process has set in its place.
func Limit() int64 { return debug.SetMemoryLimit(-1) }

// SetMaxSize bounds the size of the budget. Reservations beyond a smaller size stay.
func (b *Budget) SetMaxSize(bytes int64) { b.most.Store(bytes) }

// size returns the size of the budget at this moment.
func (b *Budget) size() int64 { return b.room(b.most.Load(), budgetPercent) }

// room returns how many bytes may be reserved until live memory reaches a percentage of the limit, and at most most.
func (b *Budget) room(most, percent int64) int64 {
	limit := b.limit.Load()
	if limit == 0 {
		return most
	}
	left := percentOf(limit, percent) - b.rest.Load()
	return min(most, max(left, percentOf(limit, leastPercent)))
}

// percentOf does not overflow for a process without a limit, which the runtime reports as the largest number.
func percentOf(limit, percent int64) int64 { return min(limit, 1<<50) * percent / 100 }

// Largest returns the size above which a process with this memory limit never holds a body, if its budget has at most
// the size most.
func Largest(most, limit int64) int64 { return min(most, percentOf(limit, bodyPercent)) }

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
		SizeBytes: b.size(), UsedBytes: b.bytes.used.Load(), Denied: make(map[string]uint64, numUses),
		LiveBytes: b.live(), Shedding: b.shedding.Load() != nil, Shed: b.shed.Load(),
	}
	for use := range numUses {
		s.Denied[useNames[use]] += b.denied[use].Load()
	}
	return s
}

// live estimates the live memory of the process.
func (b *Budget) live() int64 { return b.rest.Load() + b.bytes.used.Load() }

// Class says whether a caller is known.
type Class uint8

// Anybody can have many addresses, so against tenants all anonymous callers count as one.
const (
	Tenant Class = iota
	Anonymous
)

// Account is a caller's access to a budget. The zero value has no bound.
type Account struct {
	budget *Budget
	owner  uint64
	class  Class
}

// Account returns the account of an owner, which is the hash of a tenant or an address. b may be nil.
func (b *Budget) Account(owner uint64, class Class) Account { return Account{b, owner, class} }

// Owner returns whose account it is.
func (a Account) Owner() (uint64, Class) { return a.owner, a.class }

// Reservation returns an empty reservation.
func (a Account) Reservation() Reservation { return Reservation{account: a} }

// Largest returns the size above which the caller never holds a body.
func (a Account) Largest() int64 {
	if a.budget == nil {
		return math.MaxInt64
	}
	return min(a.budget.most.Load(), a.budget.largest())
}

// ceiling returns how many bytes all callers may hold after a reservation of n, if its caller then holds own.
// It is lower for large reservations than for small ones, for busy callers than for quiet ones, and for anonymous
// callers than for tenants. So the former never shut out the latter.
func (a Account) ceiling(use Use, n, own int64) int64 {
	b := a.budget
	most, isSmall := b.most.Load(), n <= smallBytes
	switch {
	case use == Transfer:
		return b.size() / 4
	case use == Queued && own > n+quietBytes: // a queue lasts, so it leaves room for all other uses
		return b.size() / 8
	case use.IsOptional() && !isSmall:
		return b.size() / 2
	case use == Decoder: // it lasts as long as its client takes, so it leaves room for uploads
		return b.size() / 4 * 3
	case use.IsOptional(), a.class == Anonymous && !isSmall:
		return b.size() / 8 * 7
	case a.class == Anonymous:
		return b.room(most, crowdPercent)
	case isSmall && own <= quietBytes:
		return b.room(most+most/4, fullPercent)
	}
	// A crowd of connections shrinks the budget. It must not take from tenants the room for their bodies. Responses stop
	// earlier than uploads, because nothing takes their memory back from a client that does not read.
	until := int64(100)
	if use == Response {
		until = shedPercent
	}
	return max(b.size(), b.room(min(most, percentOf(b.limit.Load(), bodyPercent)), until))
}

// lacks returns how many bytes must be released before a reservation of n fits, or 0 or less if it fits. used and own
// are what all callers and its own one would hold with it.
func (a Account) lacks(use Use, n, used, own int64) int64 {
	if n > a.budget.largest() {
		return math.MaxInt64
	}
	ceiling, keptFree := a.ceiling(use, n, own), own/8
	switch {
	case use.IsOptional():
		keptFree = own
	case used <= n: // the only request may have all
		keptFree = 0
	case use == Decoder:
		keptFree = own
	}
	lack := used + keptFree - ceiling
	if use == Response && a.class == Tenant && own > quietBytes {
		return min(lack, used+own-ceiling/8*9) // the overdraft, of which a tenant gets half of what is left
	}
	return lack
}

// largest returns the size above which no reservation is granted. A body is copied when it grows or is changed.
func (b *Budget) largest() int64 {
	return percentOf(cmp.Or(b.limit.Load(), math.MaxInt64), bodyPercent)
}

// Exceeds reports whether the caller holds more than is still free for an optional use. Whoever can shrink then should.
func (a Account) Exceeds(use Use) bool {
	if a.budget == nil {
		return false
	}
	used, own := a.budget.bytes.load(a.owner)
	return own > a.ceiling(use, own, own)-used
}

// ExpectResponse reports whether a request may go to its service although its response must be held. It may not if its
// caller is not quiet, and already holds more than is still free.
func (a Account) ExpectResponse() bool {
	used, own := a.budget.bytes.load(a.owner)
	hasRoom := own <= quietBytes || own <= a.ceiling(Response, own, own)-used
	if !hasRoom {
		a.budget.denied[Response].Add(1)
	}
	return hasRoom
}
