package cluster

import (
	"slices"
	"time"
)

// Limits for messages in reassembly, for each peer.
const (
	maxAssemblies = 16
	assemblyLimit = 5 * time.Second
)

// assembly joins messages from their parts, which arrive in any order.
type assembly struct{ open []partial }

type partial struct {
	first uint64
	began time.Time
	of    byte
	have  uint16 // one bit for each part
	parts [MaxDatagrams][]byte
}

// add adds a part and returns the whole payload when the message is complete. It copies the part. ok is
// false when the part contradicts another one.
func (a *assembly) add(f *frame, now time.Time) (whole []byte, ok bool) {
	a.open = slices.DeleteFunc(a.open, func(p partial) bool {
		return p.first == f.first && now.Sub(p.began) > assemblyLimit
	})
	at := slices.IndexFunc(a.open, func(p partial) bool { return p.first == f.first })
	if at < 0 {
		if len(a.open) == maxAssemblies {
			a.open = slices.Delete(a.open, 0, 1) // the oldest
		}
		a.open = append(a.open, partial{first: f.first, began: now, of: f.of})
		at = len(a.open) - 1
	}
	p := &a.open[at]
	bit := uint16(1) << f.index
	if p.of != f.of || p.have&bit != 0 {
		return nil, false
	}
	p.have |= bit
	p.parts[f.index] = append([]byte(nil), f.payload...)
	if p.have != 1<<p.of-1 {
		return nil, true
	}
	whole = slices.Concat(p.parts[:p.of]...)
	a.open = slices.Delete(a.open, at, at+1)
	return whole, true
}
