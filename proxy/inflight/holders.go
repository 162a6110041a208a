package inflight

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"time"
)

// Caller is the sender of a request. Only Key tells callers apart; the other fields name it for operators.
type Caller struct {
	Key     uint64
	Tenant  string
	Address netip.Addr // names a caller without a tenant
}

// Holder is a caller that has places. It has either a tenant or an address.
type Holder struct {
	Tenant  string     `json:"tenant,omitempty"`
	Address netip.Addr `json:"address,omitzero"`
	Slots   int        `json:"slots"`
}

// Name returns the tenant or the address, and "" for the zero Holder.
func (h Holder) Name() string {
	if h.Address.IsValid() {
		return h.Address.String()
	}
	return h.Tenant
}

// Holders returns the n callers with the most places, the largest first.
func (p *Places) Holders(n int) []Holder {
	if p.Stats().InFlight == 0 {
		return nil
	}
	return largestOf(p.callers.holders(), n)
}

func largestOf(holders iter.Seq[Holder], n int) []Holder {
	all := slices.SortedFunc(holders, func(a, b Holder) int {
		return cmp.Or(cmp.Compare(b.Slots, a.Slots), cmp.Compare(a.Tenant, b.Tenant), a.Address.Compare(b.Address))
	})
	return all[:min(n, len(all))]
}

// sampleLife is how long LargestHolder repeats its result, so that a flood does not read the table for each request.
const sampleLife = time.Millisecond

// sample is a result of LargestHolder.
type sample struct {
	holder Holder
	taken  time.Time
}

// LargestHolder returns the caller with the most places, or the zero Holder if all are free.
func (p *Places) LargestHolder() Holder {
	if last := p.largest.Load(); last != nil && time.Since(last.taken) < sampleLife {
		return last.holder
	}
	var largest Holder
	for h := range p.callers.holders() {
		if h.Slots > largest.Slots {
			largest = h
		}
	}
	p.largest.Store(&sample{largest, time.Now()})
	return largest
}

// holders returns the callers that have places.
func (c *Counts) holders() iter.Seq[Holder] {
	return func(yield func(Holder) bool) {
		for e := range c.entries() {
			h := Holder{Tenant: e.caller.Tenant, Slots: int(e.count.has())}
			if h.Tenant == "" {
				h.Address = e.caller.Address
			}
			if h.Slots > 0 && !yield(h) {
				return
			}
		}
	}
}
