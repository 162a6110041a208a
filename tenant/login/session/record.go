package session

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Applications that no configuration can name.
const (
	Operators = ":operators" // sessions of the admin UI
	Links     = ":links"     // one-time links to it
	secrets   = ":secrets"   // the secrets that seal cookies
)

// Record is what all nodes know about a session. A stored record never changes. It goes between nodes and to disk as
// JSON: members can be added, but never changed or removed.
type Record struct {
	ID      string `json:"id"`
	Version uint64 `json:"version,omitempty"` // grows with each new content; 0: the record only reports Seen
	App     string `json:"app,omitempty"`
	Secret  string `json:"secret,omitempty"` // id of the secret that sealed the cookie

	Subject string `json:"subject,omitempty"`
	Tenant  string `json:"tenant,omitempty"`
	Name    string `json:"name,omitempty"` // for people
	Role    string `json:"role,omitempty"` // of an operator
	Host    string `json:"host,omitempty"` // that has the cookie
	Address string `json:"address,omitempty"`
	Agent   string `json:"agent,omitempty"`
	// IssuerSubject and IssuerSession are sub and sid of the ID token, by which the issuer ends sessions.
	IssuerSubject string `json:"sub,omitempty"`
	IssuerSession string `json:"sid,omitempty"`

	Began time.Time     `json:"began,omitzero"`
	Seen  time.Time     `json:"seen,omitzero"`
	Until time.Time     `json:"until,omitzero"` // the latest end; then the record is forgotten
	Idle  time.Duration `json:"idle,omitempty"` // 0: it lasts without use
	Ended bool          `json:"ended,omitempty"`

	Sealed []byte `json:"sealed,omitempty"`
}

// OfUser reports whether the record is a session of an application of the configuration.
func (r *Record) OfUser() bool { return r.App != Operators && r.App != Links && r.App != secrets }

// IdleUntil returns when the session ends without further use.
func (r *Record) IdleUntil() time.Time {
	if idle := r.Seen.Add(r.Idle); r.Idle > 0 && idle.Before(r.Until) {
		return idle
	}
	return r.Until
}

// Live reports whether the session lasts at that time.
func (r *Record) Live(now time.Time) bool { return !r.Ended && now.Before(r.IdleUntil()) }

// ended returns what is left of a session after its end.
func (r *Record) ended() *Record {
	return &Record{
		ID: r.ID, Version: 1, App: r.App, Subject: r.Subject, Began: r.Began, Until: r.Until, Ended: true,
	}
}

// merged returns the record that results from two of one session. It is have itself if got adds nothing.
func merged(have, got *Record) *Record {
	switch {
	case have.Ended && got.RevokedAt().After(have.RevokedAt()):
		return got
	case have.Ended:
		return have
	case got.Ended:
		return got
	}
	winner, loser := have, got
	order := cmp.Or(cmp.Compare(got.Version, have.Version), bytes.Compare(got.Sealed, have.Sealed))
	if order > 0 {
		winner, loser = got, have
	}
	if !loser.Seen.After(winner.Seen) {
		return winner
	}
	used := *winner
	used.Seen = loser.Seen
	return &used
}

// hash differs for records of one session that differ.
func (r *Record) hash() uint64 {
	b := binary.LittleEndian.AppendUint64([]byte(r.ID), xxhash.Sum64(r.Sealed))
	if !r.Ended {
		b = binary.LittleEndian.AppendUint64(b, r.Version)
		b = binary.LittleEndian.AppendUint64(b, uint64(r.Seen.UnixNano()))
	}
	return xxhash.Sum64(b)
}

// byAge orders records from the oldest to the newest.
func byAge(a, b *Record) int { return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID, b.ID)) }
