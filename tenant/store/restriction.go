package store

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"slices"

	"sluice/internal/must"
)

// restriction is a way in which an operator ends somebody's access. Its functions take bodies; nil is an object that
// does not exist.
type restriction struct {
	name string
	// undone reports whether to lacks what from has.
	undone func(from, to []byte) bool
	// restore returns stored with the restriction of known.
	restore func(known, stored []byte) []byte
}

var (
	revocation = &restriction{
		name:    "revocation",
		undone:  func(from, to []byte) bool { return from == nil && to != nil },
		restore: func(_, _ []byte) []byte { return nil },
	}
	rotation = &restriction{
		name: "rotation",
		undone: func(from, to []byte) bool {
			return from != nil && to != nil && !bytes.Equal(decoded[Key](from).Hash, decoded[Key](to).Hash)
		},
		restore: func(known, stored []byte) []byte { return withMembers(stored, known, "hash", "rotated", "rotated_by") },
	}
	suspension = &restriction{
		name: "suspension",
		undone: func(from, to []byte) bool {
			return decoded[Tenant](from).Suspended != "" && decoded[Tenant](to).Suspended == ""
		},
		restore: func(known, stored []byte) []byte { return withMembers(stored, known, "suspended") },
	}
	denial = &restriction{name: "denial", undone: deniesLess, restore: denyBoth}
)

// restrictionOf returns the restriction that an object may have, or nil. Bans are not among them: nodes replicate
// those, and write them to the database again.
func restrictionOf(o *Object) *restriction {
	switch {
	case o.Kind == KindKey && o.Body == nil:
		return revocation
	case o.Kind == KindKey:
		return rotation
	case o.Kind == KindTenant:
		return suspension
	case o.Kind == KindAddressList:
		return denial
	}
	return nil
}

// undoes reports whether the version o of an object lacks a restriction of the version known.
func (o *Object) undoes(known *Object) bool {
	r := restrictionOf(known)
	return r != nil && !bytes.Equal(known.Body, o.Body) && r.undone(known.Body, o.Body)
}

// lifts reports whether an operator has ended the restriction of known on purpose, in an entry that came after it.
func (e *Entry) lifts(known *Object) bool {
	r := restrictionOf(known)
	if !r.undone(e.Before, e.After) {
		return false
	}
	// A further rotation ends the text that the database had. In the other cases the operator must have seen the
	// restriction.
	return r == rotation || !r.undone(known.Body, e.Before)
}

func deniesLess(from, to []byte) bool {
	was := decoded[AddressList](from)
	is := decoded[AddressList](to)
	if was.Action != "deny" {
		return false
	}
	return is.Action != "deny" || is.Route != was.Route || len(missingIn(is.Networks, was.Networks)) > 0
}

func denyBoth(known, stored []byte) []byte {
	was := decoded[AddressList](known)
	is := decoded[AddressList](stored)
	if is.Action == "deny" {
		was.Networks = append(was.Networks, missingIn(was.Networks, is.Networks)...)
	}
	return must.JSON(was)
}

// missingIn returns those of the networks that list lacks.
func missingIn(list, networks []netip.Prefix) []netip.Prefix {
	has := make(map[netip.Prefix]bool, len(list))
	for _, network := range list {
		has[network] = true
	}
	return slices.DeleteFunc(slices.Clone(networks), func(network netip.Prefix) bool { return has[network] })
}

// decoded reads a body. What cannot be read counts as absent.
func decoded[T any](body []byte) (policy T) {
	_ = json.Unmarshal(body, &policy)
	return policy
}

// withMembers returns body with some members as they are in from. Without a body, it returns from.
func withMembers(body, from []byte, names ...string) []byte {
	members := decoded[map[string]json.RawMessage](body)
	if members == nil {
		return from
	}
	wanted := decoded[map[string]json.RawMessage](from)
	for _, name := range names {
		delete(members, name)
		if value, ok := wanted[name]; ok {
			members[name] = value
		}
	}
	return must.JSON(members)
}
