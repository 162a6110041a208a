package outage

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"strings"
	"time"
)

// TLS says what a client has called over TLS.
type TLS struct {
	Listener string
	Name     string // of the server, from the ClientHello; "": none, or no TLS
	// HasCertificate says that the client has presented one. Of a handshake, it is false only if the listener has
	// rejected the client for the lack of one.
	HasCertificate bool
}

// maxNameBytes is the length of the longest name in DNS. A ClientHello has room for 64 KiB.
const maxNameBytes = 253

func (t *TLS) isNamed() bool { return t.Name != "" && len(t.Name) <= maxNameBytes }

// called is a [TLS] as the table of addresses keeps it. It is stored in this layout.
type called struct {
	Name           uint64 // a hash of the listener and the name; 0: unknown
	HasCertificate bool
}

func (t *TLS) called() called {
	sum := sha256.Sum256([]byte(t.Listener + " " + strings.ToLower(t.Name)))
	return called{binary.BigEndian.Uint64(sum[:]) | 1, t.HasCertificate}
}

// isRetriedBy reports whether a handshake is an attempt to make the same call again. Any web page can make its
// visitors fail other handshakes: for a name that is not served, at another port, or without their certificate.
func (c called) isRetriedBy(handshake called) bool {
	return handshake.Name == c.Name && (handshake.HasCertificate || !c.HasCertificate)
}

// Handshake is a TLS handshake that one side has rejected.
type Handshake struct {
	Address netip.Addr
	TLS     TLS
	Reason  string // as metrics name it
}

// ObserveHandshake counts a handshake as an unanswered request of the customer at its address, if that has last called
// the same name.
//
// It decides at once, under the lock of the watch. A table of waiting handshakes would need a bound, which one stranger
// could fill with made-up names.
func (w *Watch) ObserveHandshake(h *Handshake, now time.Time) {
	if !h.TLS.isNamed() {
		return
	}
	attempt := h.TLS.called()
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.addresses.ofOnlyCustomer(networkOf(h.Address), now)
	if !p.called.isRetriedBy(attempt) {
		return
	}
	w.window.advance(now)
	one := counts{tally: tally{Unanswered: 1}, Commonplace: 1}
	w.addLocked(p.Customer, one, Cause{Fate: Unconnected, Reason: h.Reason, Listener: h.TLS.Listener})
}

// FailingHandshakes returns the commonest cause on this node, if that is a handshake and the alert is pending or fires.
func (w *Watch) FailingHandshakes() (_ Cause, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isAlerted {
		return Cause{}, false
	}
	causes := map[Cause]int{}
	for id, a := range w.window.customers {
		if all, _ := w.window.sums(a, 0); all.isCutOff() && w.votes[id].HasVote {
			causes[a.cause]++
		}
	}
	c := commonest(causes)
	return c, c.Fate == Unconnected
}
