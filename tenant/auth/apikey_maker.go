package auth

import (
	"net/netip"
	"slices"
	"time"
)

// KeyMaker says which customers stand behind an API key from self-service. It is zero for a key that an operator made.
type KeyMaker struct {
	// Under these, rate limits by subject count the key, so that more keys give nobody more requests. They are those of
	// the customer who got its text last, with the subject as [Providers.GlobalSubject] spells it.
	Issuer, Subject string
	// Subjects are those of all customers who have had its text, in each spelling that a ban may have.
	Subjects []string
	// Key is the id of the API key that made this one, or "". The key is valid only as far as that one is.
	Key string
}

// KeySubjectPrefix begins the subject of an API key. Its id follows.
const KeySubjectPrefix = "key:"

// KeyEnd says why a key is accepted from nobody.
type KeyEnd uint8

// The reasons. The zero value is that of a key that has not ended.
const (
	KeyExpired KeyEnd = iota + 1
	MakerRevoked
	MakerExpired
	MakerWeaker // it has lost a permission or a route that the key has
)

// maxClockSkew is by how much a key may seem older than the key that made it, when two nodes have made them.
const maxClockSkew = 10 * time.Second

// End returns why the key is not accepted now, or 0. maker is the key with the id k.Maker.Key, or nil.
func (k *Key) End(maker *Key, now time.Time) KeyEnd {
	switch {
	case k.hasExpired(now):
		return KeyExpired
	case k.Maker.Key == "":
		return 0
	case maker == nil || !maker.canHaveMade(k):
		return MakerRevoked
	case maker.hasExpired(now):
		return MakerExpired
	case !maker.Identity.HasAll(k.Identity.Permissions) || !maker.hasRoutesOf(k):
		return MakerWeaker
	}
	return 0
}

// canHaveMade is false for a key that has got the id of a revoked one, by an import or from an earlier version.
func (k *Key) canHaveMade(other *Key) bool {
	return k.Identity.Tenant == other.Identity.Tenant && k.Created.Sub(other.Created) <= maxClockSkew
}

var errBeyondMaker = invalidToken(ReasonUnknownAPIKey,
	"The API key was made by a key that is revoked, has expired, or no longer has these rights", nil)

// checkMaker returns an error if the key that made k could not send what k can.
func (r *Keyring) checkMaker(k *Key, from netip.Addr, now time.Time) error {
	maker := r.key(k.Maker.Key)
	switch {
	case k.End(maker, now) != 0:
		return errBeyondMaker
	case !maker.allowsAddress(from):
		return errKeyAddress
	}
	return nil
}

func (k *Key) hasRoutesOf(other *Key) bool {
	if k.Routes == nil {
		return true
	}
	lacks := func(route string) bool { return !slices.Contains(k.Routes, route) }
	return other.Routes != nil && !slices.ContainsFunc(other.Routes, lacks)
}

// Makers are those whose bans reach an API key.
type Makers struct {
	Subjects        []string // of the customers who have had its text
	Key, KeySubject string   // the id and the subject of the key that made it; "": none did
	KeySubjects     []string // of the customers who have had that key's text
}

// Makers returns who stands behind the key. maker is as for [Key.End].
func (k *Key) Makers(maker *Key) Makers {
	m := Makers{Subjects: k.Maker.Subjects}
	if maker != nil {
		m.Key = maker.ID
		m.KeySubject = maker.Identity.Subject
		m.KeySubjects = maker.Maker.Subjects
	}
	return m
}

// MakersOf is [Key.Makers] for a key of the keyring.
func (r *Keyring) MakersOf(k *Key) Makers {
	if k.Maker.Key == "" {
		return k.Makers(nil)
	}
	return k.Makers(r.key(k.Maker.Key))
}

// PersonOf returns the subject of the customer who holds a key from self-service, or the key that has made it. It is ""
// for a key of an operator.
func (r *Keyring) PersonOf(k *Key) string {
	if k.Maker.Key == "" {
		return k.Maker.Subject
	}
	if maker := r.key(k.Maker.Key); maker != nil && maker.Maker.Subject != "" {
		return maker.Maker.Subject
	}
	return k.Maker.Subject
}
