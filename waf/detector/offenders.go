package detector

import (
	"cmp"
	"hash/maphash"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
)

// Offender is an address, a network or a program, and approximately how many faults it had recently.
type Offender struct {
	Name   string
	Faults float64
}

// Offenders are those who attack or guess credentials most. Requests that are only over a limit, or for what does
// not exist, make no offender: customers send most of these.
type Offenders struct {
	Attackers          []Offender // addresses
	Networks, Programs []Offender // that guess
}

// maxOffenders bounds what is counted of each kind.
const maxOffenders = 256

// offenders takes a sample: a fault that would have to wait for the lock is not counted.
type offenders struct {
	mu        sync.Mutex // guards the fields below
	attackers frequent[netip.Addr]
	networks  frequent[netip.Prefix]
	programs  frequent[string]
	tried     [1024]uint64 // hashes of an address and a credential that failed lately
}

func (o *offenders) add(seen *Observation, seed maphash.Seed) {
	// When a service refuses a caller whom the gateway has verified, that caller guesses nothing.
	guess := seen.Signals&AuthFailure != 0 && seen.Subject == "" && seen.Key == ""
	attack := seen.Signals&Attack != 0
	if !guess && !attack {
		return
	}
	if !seen.Address.IsValid() || !o.mu.TryLock() {
		return
	}
	defer o.mu.Unlock()
	address := seen.Address.Unmap()
	if attack {
		o.attackers.add(address)
	}
	if !guess {
		return
	}
	if seen.Credential != "" { // the same one again is a customer's program with an old token
		hash := maphash.String(seed, seen.Credential) ^ maphash.Comparable(seed, address)
		slot := &o.tried[hash%uint64(len(o.tried))]
		if *slot == hash {
			return
		}
		*slot = hash
	}
	bits := 48
	if address.Is4() {
		bits = 24
	}
	o.networks.add(netip.PrefixFrom(address, bits).Masked())
	if name := programOf(seen.Agent); o.programs[name] != nil {
		o.programs.add(name)
	} else if name != "" {
		o.programs.add(strings.Clone(name)) // it is part of the request's buffers
	}
}

// programOf returns the product in a User-Agent, without the comments, which may name a person. What tells browsers
// apart comes last.
func programOf(agent string) string {
	name, rest, _ := strings.Cut(agent, " ")
	if strings.HasPrefix(name, "Mozilla/") {
		name = cmp.Or(strings.TrimSpace(rest[strings.LastIndexByte(rest, ')')+1:]), name)
	}
	return name[:min(len(name), 60)]
}

// frequent counts the most frequent values of a stream (Misra and Gries, 1982).
type frequent[K comparable] map[K]*float64

func (f *frequent[K]) add(k K) {
	switch n := (*f)[k]; {
	case n != nil:
		*n++
	case len(*f) >= maxOffenders:
		maps.DeleteFunc(*f, func(_ K, n *float64) bool { *n--; return *n <= 0 })
	case *f == nil:
		*f = frequent[K]{k: new(1.0)}
	default:
		(*f)[k] = new(1.0)
	}
}

// fade reduces all counts by a tenth.
func (f *frequent[K]) fade() {
	maps.DeleteFunc(*f, func(_ K, n *float64) bool { *n *= 0.9; return *n < 0.5 })
}

// most returns up to n values, the most frequent first.
func (f *frequent[K]) most(n int, name func(K) string) (list []Offender) {
	for k, faults := range *f {
		list = append(list, Offender{name(k), *faults})
	}
	slices.SortFunc(list, func(a, b Offender) int {
		return cmp.Or(cmp.Compare(b.Faults, a.Faults), cmp.Compare(a.Name, b.Name))
	})
	return list[:min(n, len(list))]
}

func (o *offenders) tick() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.attackers.fade()
	o.networks.fade()
	o.programs.fade()
}

// Offenders returns up to n of each kind.
func (d *Detector) Offenders(n int) Offenders {
	w := &d.offenders
	w.mu.Lock()
	defer w.mu.Unlock()
	return Offenders{
		Attackers: w.attackers.most(n, func(a netip.Addr) string { return targetOf(a).Value }),
		Networks:  w.networks.most(n, netip.Prefix.String),
		Programs:  w.programs.most(n, func(name string) string { return strings.ToValidUTF8(name, "") }),
	}
}
