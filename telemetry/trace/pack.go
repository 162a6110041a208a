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

// packer turns the texts and numbers of a request into bytes, or back. Most are short or empty, so the bytes take a
// quarter of the room, and the garbage collector need not read them.
type packer struct {
	out       []byte
	in        fields.Reader
	unpacking bool
}

// request packs or unpacks all that a [slot] has no field for, except what only spans need. The ids come first.
func (p *packer) request(r *telemetry.Record, j *Request) {
	d := &j.Decision
	p.texts(maxText, &r.RequestID, &r.ServiceID, &r.Method, &r.Host, &r.Path, &r.UserAgent, &r.Tenant, &r.Subject,
		&r.Error)
	p.texts(uncut, &r.ProxyMismatch.Header, &r.Protocol, &r.TLS, &r.Route, &r.Operation, &r.Service, &r.Upstream, &r.Address,
		&r.Origin, &r.TenantSource, &r.Tier, &r.Auth, &r.KeyID, &r.Limit, &r.LimitResult, &r.Zone, &r.EndedBy, &r.Unit,
		&j.ServiceReason, &j.UnknownTier, &d.Authorizer, (*string)(&d.Answer))
	numbers(p, &r.Attempts, &r.Status, &d.Status)
	numbers(p, &r.Duration, &r.Wait, &r.Overhead, &j.Queued, &d.Took)
	numbers(p, &r.BytesIn, &r.BytesOut, &r.Remaining, &r.Cost)
	numbers(p, &r.Decimals, (*uint8)(&r.ProxyMismatch.Kind))
	p.flags(&r.Estimated, &d.Kept, &d.RuleHolds)
	for i := range length(p, &j.Charges) {
		c := &j.Charges[i]
		p.texts(uncut, &c.Name, &c.Zone, &c.Unit)
		numbers(p, &c.Limit, &c.Remaining, &c.BurstLimit, &c.BurstRemaining)
		numbers(p, &c.ResetAfter, &c.Wait)
		numbers(p, &c.Decimals)
		p.flags(&c.BurstRefused, &c.Shadow, &c.InHeaders)
	}
	for i := range length(p, &j.Tries) {
		t := &j.Tries[i]
		p.texts(uncut, &t.Upstream, &t.Method, &t.Path, &t.Error)
		numbers(p, &t.Start, &t.Duration)
		numbers(p, &t.Status)
	}
}

func numbers[T ~int | ~int64 | ~uint8](p *packer, list ...*T) {
	out := p.out
	for _, n := range list {
		if p.unpacking {
			*n = T(p.in.Uvarint())
		} else {
			out = binary.AppendUvarint(out, uint64(*n))
		}
	}
	p.out = out
}

func (p *packer) texts(most int, list ...*string) {
	out := p.out
	for _, text := range list {
		if p.unpacking {
			*text = string(p.nextText())
		} else if n := min(len(*text), most); n > 0 {
			out = append(binary.AppendUvarint(out, uint64(n)), (*text)[:n]...)
		} else {
			out = append(out, 0)
		}
	}
	p.out = out
}

func (p *packer) nextText() []byte { return p.in.Bytes(int(p.in.Uvarint())) }

func (p *packer) flags(list ...*bool) {
	for _, f := range list {
		if p.unpacking {
			*f = p.in.Byte() != 0
		} else {
			p.out = append(p.out, fields.Flag(*f))
		}
	}
}

// length packs the length of a list, or makes a list of the unpacked length.
func length[T any](p *packer, list *[]T) int {
	n := len(*list)
	if numbers(p, &n); p.unpacking {
		*list = make([]T, n)
	}
	return n
}
