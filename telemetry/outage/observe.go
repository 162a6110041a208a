package outage

import (
	"crypto/sha256"
	"encoding/binary"
	"net/http"
	"net/netip"
	"sync"
)

// Fate is what has become of a request.
type Fate uint8

// The fates. Those after Answered make a request unanswered. Nodes exchange and store these numbers, and name no cause
// for one that they do not know.
const (
	Uncounted Fate = iota
	Answered
	GaveUp      // its client has waited, and then left
	Failed      // the service has failed, or could not be reached
	Rejected    // the gateway has sent an error of its own
	Denied      // the service has sent 401 or 403
	Unconnected // it was never sent, because one side has rejected the TLS handshake
)

// Cause says why a request is unanswered. Clients choose none of its texts.
type Cause struct {
	Fate    Fate   `json:"fate"`
	Service string `json:"service,omitempty"` // for which the client has waited, or which has failed or denied
	Status  int    `json:"status,omitempty"`  // of a rejection or a denial
	Error   string `json:"error,omitempty"`   // the gateway's error code, if the response is not the service's
	Reason  string `json:"reason,omitempty"`  // why a credential is wrong, or a handshake has failed
	Limit   string `json:"limit,omitempty"`   // the name of the limit of all callers that is used up

	Listener string `json:"listener,omitempty"` // the address at which a handshake has failed
}

// isCommonplace reports whether well-served customers meet this cause too, as a frontend does that asks what its user
// may do. That holds for each 4xx except the gateway's own 401, 403 and 404.
func (c *Cause) isCommonplace() bool {
	switch c.Status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound:
		return c.Fate == Denied
	}
	return c.Status/100 == 4
}

// Ending is a finished request that counts.
type Ending struct {
	Tenant, Subject string // verified; both are empty if the caller is unknown
	Address         netip.Addr
	TLS             TLS
	Cause           // an answered request has only its Fate
}

// customerID is the same on all nodes. 0 stands for an unknown customer.
type customerID uint64

// customer returns the id of the tenant, or else of the subject.
func (e *Ending) customer() customerID {
	var buf [256]byte
	var name []byte
	switch {
	case e.Tenant != "":
		name = append(append(buf[:0], 't'), e.Tenant...)
	case e.Subject != "":
		name = append(append(buf[:0], 's'), e.Subject...)
	default:
		return 0
	}
	sum := sha256.Sum256(name)
	return customerID(binary.BigEndian.Uint64(sum[:]) | 1)
}

// mayLackTenant reports whether the request may be that of a tenant whose token has lost the tenant's claim.
func (e *Ending) mayLackTenant() bool {
	return e.Status == http.StatusForbidden && e.Tenant == "" && e.Subject != ""
}

// networkOf returns the address, or for IPv6 its /64, within which a client moves freely.
func networkOf(address netip.Addr) [16]byte {
	a := address.As16()
	if !address.Unmap().Is4() {
		clear(a[8:])
	}
	return a
}

// tally counts requests. It is stored and sent in this layout.
type tally struct{ Answered, Unanswered uint32 }

// counts is a tally with what votes need besides. Reports send it in this layout.
type counts struct {
	tally
	Commonplace uint32 // those of the unanswered requests that well-served customers have too: see [Cause.isCommonplace]
}

func (c *counts) add(other counts) {
	c.Answered += other.Answered
	c.Unanswered += other.Unanswered
	c.Commonplace += other.Commonplace
}

// source is a customer at an address.
type source struct {
	customer customerID
	network  [16]byte
	isTenant bool
}

// batch has the requests of one stripe since the last collection. Each map has a bound of its own, so that a flood of
// strangers displaces no customer.
type batch struct {
	known, unknown map[source]counts
	tenantless     map[source]counts // by subject: see [Ending.mayLackTenant]
	causes         map[source]Cause  // of the last unanswered request
	tls            map[source]TLS    // of the first request of those in known, if it has a name
}

// maxSources bounds the sources in each map of a batch.
const maxSources = 8192

func newBatch() batch {
	return batch{
		known: map[source]counts{}, unknown: map[source]counts{}, tenantless: map[source]counts{},
		causes: map[source]Cause{}, tls: map[source]TLS{},
	}
}

func (b *batch) clear() {
	clear(b.known)
	clear(b.unknown)
	clear(b.tenantless)
	clear(b.causes)
	clear(b.tls)
}

// stripe has the requests that end on one processor.
type stripe struct {
	mu      sync.Mutex // guards current
	current batch
	_       [128]byte // keeps the next stripe on another cache line
}

// Observe counts a request. It keeps neither the tenant's nor the subject's string.
func (w *Watch) Observe(e *Ending) {
	from := source{e.customer(), networkOf(e.Address), e.Tenant != ""}
	if e.Fate == Uncounted || (from.customer == 0 && e.Fate != Rejected) {
		return
	}
	s := &w.stripes[w.ownStripe()]
	s.mu.Lock()
	defer s.mu.Unlock()
	tallies, isKnown := s.current.known, true
	switch {
	case from.customer == 0:
		tallies, isKnown = s.current.unknown, false
	case e.mayLackTenant():
		tallies, isKnown = s.current.tenantless, false
	}
	t, seen := tallies[from]
	if !seen && len(tallies) >= maxSources {
		return
	}
	if !seen && isKnown && e.TLS.isNamed() {
		s.current.tls[from] = e.TLS
	}
	if e.Fate == Answered {
		t.Answered++
	} else {
		t.Unanswered++
		s.current.causes[from] = e.Cause
	}
	if e.isCommonplace() {
		t.Commonplace++
	}
	tallies[from] = t
}
