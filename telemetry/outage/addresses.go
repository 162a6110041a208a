package outage

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"maps"
	"time"
)

const (
	maxAddresses    = 50_000
	addressLifeMins = 24 * 60
	secretBytes     = 32
)

// addresses knows whom this node has served at each address within a day.
type addresses struct {
	secret []byte
	mac    hash.Hash // with the secret as its key
	buf    [sha256.Size]byte
	byHash map[uint64]place
}

// address has the last customers at one address. It is stored in this layout.
type address struct {
	Hash     uint64
	Customer customerID // the last one
	Last     uint32     // the minute of that customer's last request
	Other    uint32     // the last minute in which another customer was there; 0: none was
}

func (a address) hasOneCustomer(now time.Time) bool {
	return isWithinDay(a.Last, now) && !isWithinDay(a.Other, now)
}

// place is an address, with more about its last customer.
type place struct {
	address
	called   called // last over TLS
	isTenant bool
}

func newAddresses() addresses {
	secret := make([]byte, secretBytes)
	rand.Read(secret) // never fails
	return addressesWith(secret)
}

func addressesWith(secret []byte) addresses {
	return addresses{secret: secret, mac: hmac.New(sha256.New, secret), byHash: map[uint64]place{}}
}

func (t *addresses) hash(network [16]byte) uint64 {
	t.mac.Reset()
	t.mac.Write(append(t.buf[:0], network[:]...))
	return binary.BigEndian.Uint64(t.mac.Sum(t.buf[:0]))
}

// note records that a customer has been at an address, and what it has called. A tenant does not share its address with
// a subject, which may be one of its users before the choice of a tenant, or with a token that has lost that claim.
func (t *addresses) note(from source, over TLS, now time.Time) {
	h := t.hash(from.network)
	a, seen := t.byHash[h]
	switch {
	case !seen:
		makeRoom(t.byHash, maxAddresses, func(a place) uint32 { return a.Last })
	case !from.isTenant && a.isTenant && a.hasOneCustomer(now):
		return
	case from.isTenant && !a.isTenant && a.Customer != from.customer:
		a.called = called{}
	case a.Customer != from.customer:
		a.Other, a.called = a.Last, called{}
	}
	if over.isNamed() {
		a.called = over.called()
	}
	a.Hash, a.Last = h, minuteOf(now)
	a.Customer, a.isTenant = from.customer, from.isTenant
	t.byHash[h] = a
}

// ofOnlyCustomer returns the entry of an address. It is zero if the last day has seen no customer there, or several.
func (t *addresses) ofOnlyCustomer(network [16]byte, now time.Time) place {
	a := t.byHash[t.hash(network)]
	if !a.hasOneCustomer(now) {
		return place{}
	}
	return a
}

func (t *addresses) forget(now time.Time) {
	maps.DeleteFunc(t.byHash, func(_ uint64, a place) bool { return !isWithinDay(a.Last, now) })
}

func isWithinDay(minute uint32, now time.Time) bool { return minute+addressLifeMins > minuteOf(now) }
