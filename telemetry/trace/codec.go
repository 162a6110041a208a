package trace

import (
	"encoding/binary"
	"math"

	"sluice/internal/fields"
	"sluice/telemetry"
)

// Where texts are cut, in bytes. What explain shows in full is never cut, because a part of a secret may not be found
// for redaction.
const maxText, uncut = 2 << 10, math.MaxInt

// codec turns the texts and numbers of a request into bytes, or back. Most are short or empty, so the bytes take a
// quarter of the room, and the garbage collector need not read them.
type codec struct {
	out      []byte
	in       fields.Reader
	decoding bool
}

// request encodes or decodes all that a [slot] has no field for, except what only spans need. The ids come first.
func (c *codec) request(r *telemetry.Record, j *Request) {
	d := &j.Decision
	c.texts(maxText, &r.RequestID, &r.ServiceID, &r.Method, &r.Host, &r.Path, &r.UserAgent, &r.Tenant, &r.Subject,
		&r.Error, &j.Neighbour.Name)
	c.texts(uncut, &r.ProxyMismatch.Header, &r.Protocol, &r.TLS, &r.Route, &r.Operation)
	c.texts(uncut, &r.Service, &r.Upstream, &r.Address, &r.Origin, &r.Outcome)
	c.texts(uncut, &r.TenantSource, &r.Tier, &r.Auth, &r.KeyID, &r.RejectedKeyID)
	c.texts(uncut, &r.Limit, &r.LimitKey, &r.LimitResult, &r.Zone, &r.EndedBy, &r.Unit)
	c.texts(uncut, &j.ServiceReason, &j.UnknownTier, &d.Authorizer, (*string)(&d.Verdict))
	c.texts(uncut, &j.TierSource, &j.OverruledTier, &j.Client, &j.Alias)
	numbers(c, &r.Attempts, &r.Status, &d.Status, &j.Neighbour.Slots, &j.Neighbour.Capacity)
	numbers(c, &j.OwnSlots.Held, &j.OwnSlots.Capacity, &j.OwnSlots.ForOperation)
	numbers(c, &r.Duration, &r.Wait, &r.Overhead, &j.Queued, &d.Took)
	numbers(c, &r.BytesIn, &r.BytesOut, &r.LimitSize, &r.Remaining, &r.Cost)
	numbers(c, &r.Decimals, (*uint8)(&r.ProxyMismatch.Kind))
	c.flags(&r.Estimated, &d.Cached, &d.RuleHolds, &j.HostInDoubt, &j.MayNeedH2C)
	for i := range length(c, &j.Charges) {
		charge := &j.Charges[i]
		c.texts(uncut, &charge.Name, &charge.Zone, &charge.Unit, &charge.Reserve)
		numbers(c, &charge.Limit, &charge.Remaining, &charge.BurstLimit, &charge.BurstRemaining, &charge.Corrected)
		numbers(c, &charge.ResetAfter, &charge.Wait)
		numbers(c, &charge.Decimals, &charge.BillingDay)
		c.flags(&charge.BurstRefused, &charge.Shadow, &charge.InHeaders, &charge.PerUser)
	}
	for i := range length(c, &j.Tries) {
		t := &j.Tries[i]
		c.texts(uncut, &t.Upstream, &t.Method, &t.Path, &t.Error)
		numbers(c, &t.Start, &t.Duration)
		numbers(c, &t.Status)
	}
}

func numbers[T ~int | ~int64 | ~uint8](c *codec, list ...*T) {
	out := c.out
	for _, n := range list {
		if c.decoding {
			*n = T(c.in.Uvarint())
		} else {
			out = binary.AppendUvarint(out, uint64(*n))
		}
	}
	c.out = out
}

func (c *codec) texts(most int, list ...*string) {
	out := c.out
	for _, text := range list {
		if c.decoding {
			*text = string(c.nextText())
		} else if n := min(len(*text), most); n > 0 {
			out = append(binary.AppendUvarint(out, uint64(n)), (*text)[:n]...)
		} else {
			out = append(out, 0)
		}
	}
	c.out = out
}

func (c *codec) nextText() []byte { return c.in.Bytes(int(c.in.Uvarint())) }

func (c *codec) flags(list ...*bool) {
	for _, f := range list {
		if c.decoding {
			*f = c.in.Byte() != 0
		} else {
			c.out = append(c.out, fields.Flag(*f))
		}
	}
}

// length encodes the length of a list, or makes a list of the decoded length.
func length[T any](c *codec, list *[]T) int {
	n := len(*list)
	numbers(c, &n)
	if c.decoding {
		*list = make([]T, n)
	}
	return n
}
