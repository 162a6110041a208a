package limiter

import (
	"encoding/binary"
	"slices"
	"time"

	"sluice/internal/fields"
)

// A request to the successor has the arguments of a Decide: the number of charges (1), and for each the length and
// definition of its rule, key (16), cost and mode (1). If a charge has a hold, there follow requestHolds (1), and for
// each charge id, tokens and whole (1). The arguments of a Settle are one charge of cost 0, requestSettle (1), id and
// cost.
func appendRequest(b []byte, charges []Charge) []byte {
	b = append(b, byte(len(charges)))
	for i := range charges {
		c := &charges[i]
		b = appendKey(appendRule(b, c.Rule), c.Key)
		b = append(binary.AppendUvarint(b, uint64(max(0, c.Cost))), modeOf(c))
	}
	if slices.ContainsFunc(charges, func(c Charge) bool { return c.Hold.ID != 0 }) {
		b = append(b, requestHolds)
		for i := range charges {
			h := &charges[i].Hold
			b = append(binary.AppendUvarint(binary.AppendUvarint(b, h.ID), uint64(h.Tokens)), fields.Flag(h.Whole))
		}
	}
	return b
}

const (
	requestHolds  = 'h'
	requestSettle = 's'
)

// The modes of a charge.
const (
	modeEnforced = iota
	modeShadow
	modeBurstPaid
)

func modeOf(c *Charge) byte {
	switch {
	case c.Shadow:
		return modeShadow
	case c.BurstPaid:
		return modeBurstPaid
	}
	return modeEnforced
}

// ServeForwarded takes a decision for a connection of the predecessor: it is the other side of [Handover.Forward].
func (l *Limiter) ServeForwarded(request []byte) ([]byte, error) {
	r := reader{fields.Of(request)}
	var charges [MaxCharges]Charge
	n := int(r.Byte())
	if n == 0 || n > MaxCharges {
		return nil, errFormat
	}
	for i := range charges[:n] {
		charges[i] = Charge{Rule: l.readRule(&r), Key: r.key(), Cost: int64(r.Uvarint())}
		mode := r.Byte()
		charges[i].Shadow = mode == modeShadow
		charges[i].BurstPaid = mode == modeBurstPaid
	}
	var kind byte
	if len(r.Rest()) > 0 {
		kind = r.Byte()
	}
	var cost int64
	switch kind {
	case requestHolds:
		for i := range charges[:n] {
			charges[i].Hold = Hold{ID: r.Uvarint(), Tokens: int64(r.Uvarint()), Whole: r.Byte() == 1, inherited: true}
		}
	case requestSettle:
		charges[0].Hold.ID = r.Uvarint()
		cost = int64(r.Uvarint())
	}
	if r.Bad() {
		return nil, errFormat
	}
	// The predecessor's other requests wait behind this one. So the wait is brief, and the predecessor asks again: see
	// Handover.decide.
	d := Decision{waited: waitTime{brief: true}}
	if kind == requestSettle {
		l.Settle(l.clock(), &charges[0], cost)
	} else {
		l.Decide(l.clock(), charges[:n], &d)
	}
	return d.append(nil), nil
}

// append appends the decision as a response. After the quotas, a byte has bit i set when no authority has replied about
// charge i, and then comes what is held for each, if anything is.
func (d *Decision) append(b []byte) []byte {
	b = append(b, fields.Flag(d.Admitted), byte(d.Zone), byte(d.Tightest), d.WouldRefuse)
	for _, n := range []int64{d.Limit, d.Remaining, d.ResetUnixSec, int64(d.RetryAfter)} {
		b = binary.AppendVarint(b, n)
	}
	for i := range d.Quotas[:d.N] {
		q := &d.Quotas[i]
		for _, n := range []int64{q.Limit, q.Remaining, int64(q.ResetAfter), int64(q.Wait), q.BurstLimit, q.BurstRemaining} {
			b = binary.AppendVarint(b, n)
		}
		b = append(b, fields.Flag(q.BurstRefused)|byte(q.Zone)<<1)
	}
	unanswered := byte(0)
	for i := range d.Quotas[:d.N] {
		unanswered |= fields.Flag(d.Quotas[i].Unanswered) << i
	}
	b = append(b, unanswered)
	if slices.ContainsFunc(d.Quotas[:d.N], func(q Quota) bool { return q.Held > 0 }) {
		for i := range d.Quotas[:d.N] {
			b = binary.AppendVarint(b, d.Quotas[i].Held)
		}
	}
	return b
}

func parseResponse(b []byte, charges int, d *Decision) error {
	r := reader{fields.Of(b)}
	*d = Decision{N: charges, Admitted: r.Byte() == 1, Zone: Zone(r.Byte()), Tightest: int(r.Byte())}
	d.WouldRefuse = r.Byte()
	d.Limit = r.Varint()
	d.Remaining = r.Varint()
	d.ResetUnixSec = r.Varint()
	d.RetryAfter = time.Duration(r.Varint())
	for i := range d.Quotas[:charges] {
		d.Quotas[i] = Quota{
			Limit: r.Varint(), Remaining: r.Varint(), ResetAfter: time.Duration(r.Varint()), Wait: time.Duration(r.Varint()),
			BurstLimit: r.Varint(), BurstRemaining: r.Varint(),
		}
		flags := r.Byte()
		d.Quotas[i].BurstRefused = flags&1 == 1
		d.Quotas[i].Zone = Zone(flags >> 1)
		if d.Quotas[i].Zone > Red {
			return errFormat
		}
	}
	unanswered := r.Byte()
	for i := range d.Quotas[:charges] {
		d.Quotas[i].Unanswered = unanswered>>i&1 == 1
	}
	for i := 0; i < charges && len(r.Rest()) > 0; i++ {
		d.Quotas[i].Held = r.Varint()
	}
	if r.Bad() || d.Tightest >= charges || d.Zone > Red {
		return errFormat
	}
	return nil
}
