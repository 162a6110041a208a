package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// LostChange is a restriction that this node has applied and that the database no longer has, as after a failover to a
// standby that was behind, or a restore. The node enforces it until an operator repeats or discards it.
//
// A restriction is lost when an object comes without it, and the audit log has no entry in which an operator lifts it.
type LostChange struct {
	Kind      string    `json:"kind"`
	ID        string    `json:"id"`
	Change    string    `json:"change"` // revocation, rotation, suspension or denial
	UpdatedAt time.Time `json:"updated_at"`
	UpdatedBy string    `json:"updated_by"`
}

// kindDiscarded is the kind of the entries of the audit log that discard a lost change. Their id is KIND/ID.
const kindDiscarded = "lost-change"

// LostChanges returns the lost changes that this node enforces, by kind and id.
func (s *Store) LostChanges() []LostChange {
	s.mu.RLock()
	defer s.mu.RUnlock()
	list := []LostChange{}
	for key := range s.held {
		if known, ok := s.known(key); ok {
			list = append(list, LostChange{
				Kind: known.Kind, ID: known.ID, Change: restrictionOf(&known).name,
				UpdatedAt: time.UnixMilli(known.UpdatedMS).UTC(), UpdatedBy: known.UpdatedBy,
			})
		}
	}
	slices.SortFunc(list, func(a, b LostChange) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.ID, b.ID)) })
	return list
}

// KnowsRevoked reports whether this node rejects an API key as revoked, whatever the database has.
func (s *Store) KnowsRevoked(id string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, revoked := s.revoked[id]
	return revoked
}

// AcceptedHash returns the hash of the text that this node accepts for an API key. That is the stored one, unless the
// database has lost a rotation of the key.
func (s *Store) AcceptedHash(id string, stored []byte) []byte {
	s.mu.RLock()
	defer s.mu.RUnlock()
	key := [2]string{KindKey, id}
	known, _ := s.known(key)
	if known.Body == nil || !slices.Equal(decoded[Key](s.held[key].Body).Hash, stored) {
		return stored
	}
	return decoded[Key](known.Body).Hash
}

// Discard makes all nodes enforce an object as the database has it. Errors: ErrAbsent if this node enforces no lost
// change of it, ErrDown.
func (s *Store) Discard(ctx context.Context, by Entry, kind, id string) error {
	if !slices.ContainsFunc(s.LostChanges(), func(c LostChange) bool { return c.Kind == kind && c.ID == id }) {
		return ErrAbsent
	}
	by.Kind = kindDiscarded
	by.ID = kind + "/" + id
	err := s.change(ctx, func(tx *txn) {
		by.N = tx.next()
		tx.audit(&by)
	})
	if err == nil {
		s.changed(by, []Object{{Kind: by.Kind, ID: by.ID}})
	}
	return err
}

// known returns the last known version of an object, which for a key may be its deletion. The caller holds s.mu.
func (s *Store) known(key [2]string) (Object, bool) {
	if o := s.lastKnown[key[0]][key[1]]; o != nil {
		return *o, true
	}
	o, revoked := s.revoked[key[1]]
	return o, revoked && key[0] == KindKey
}

// setHeld reports whether the objects with lost restrictions are other ones than before.
func (s *Store) setHeld(held map[[2]string]Object) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed = !maps.EqualFunc(s.held, held, func(_, _ Object) bool { return true })
	s.held = held
	return changed
}

// loosening is an object that the database has without a restriction that this node knows.
type loosening struct {
	known, stored Object
	fresh         bool // stored has just been read; otherwise the restriction was found to be lost earlier
}

// checkedObjects are objects that were read, with their lost restrictions put back.
type checkedObjects struct {
	enforced []Object
	held     map[[2]string]Object // as in Store
	lost     map[[2]string]Object // the known versions of these
}

// remembered returns the enforced objects, those with a lost restriction under the revision and time of that.
func (c *checkedObjects) remembered() []Object {
	if len(c.lost) == 0 {
		return c.enforced
	}
	list := slices.Clone(c.enforced)
	for i, o := range list {
		if known, ok := c.lost[o.key()]; ok {
			list[i] = known
			list[i].Body = o.Body
		}
	}
	return list
}

// keepRestrictions puts lost restrictions back into objects that were read, and adds the objects whose lost
// restrictions have been discarded. It may change fresh.
func (s *Store) keepRestrictions(ctx context.Context, fresh []Object, all bool) (checkedObjects, error) {
	loosenings := s.loosenings(fresh, all)
	lifted, err := s.lifted(ctx, loosenings)
	if err != nil {
		return checkedObjects{}, err
	}
	c := checkedObjects{held: map[[2]string]Object{}, lost: map[[2]string]Object{}}
	var more []Object
	for _, l := range loosenings {
		key := l.known.key()
		if lifted[key] {
			if !l.fresh {
				more = append(more, l.stored)
			}
			continue
		}
		c.held[key] = l.stored
		c.lost[key] = l.known
		if l.fresh {
			enforced := l.stored
			enforced.Body = restrictionOf(&l.known).restore(l.known.Body, l.stored.Body)
			more = append(more, enforced)
		}
	}
	fresh = slices.DeleteFunc(fresh, func(o Object) bool {
		_, held := c.held[o.key()]
		return held
	})
	c.enforced = append(fresh, more...)
	return c, nil
}

// loosenings compares what was read with what is known.
func (s *Store) loosenings(fresh []Object, all bool) (list []loosening) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.lastKnown == nil {
		return nil
	}
	check := func(stored *Object, isFresh bool) {
		if known, ok := s.known(stored.key()); ok && stored.undoes(&known) {
			list = append(list, loosening{known: known, stored: *stored, fresh: isFresh})
		}
	}
	seen := map[[2]string]bool{}
	for _, o := range slices.Backward(fresh) { // the last version of an object counts
		if _, known := s.known(o.key()); known && !seen[o.key()] {
			seen[o.key()] = true
			check(&o, true)
		}
	}
	if !all {
		for key, stored := range s.held {
			if !seen[key] {
				check(&stored, false)
			}
		}
		return list
	}
	for known := range s.lastKnown.all {
		if !seen[known.key()] {
			check(&Object{Kind: known.Kind, ID: known.ID, UpdatedMS: known.UpdatedMS}, true)
		}
	}
	return list
}

// lifted returns the objects whose restrictions an operator has lifted or discarded, by the audit log.
func (s *Store) lifted(ctx context.Context, loosenings []loosening) (map[[2]string]bool, error) {
	lifted := map[[2]string]bool{}
	for some := range slices.Chunk(loosenings, statementRows/2) {
		entries, err := s.laterEntries(ctx, some)
		if err != nil {
			return nil, err
		}
		for _, l := range some {
			lifted[l.known.key()] = slices.ContainsFunc(entries, func(e Entry) bool {
				discards := e.Kind == kindDiscarded && e.ID == l.known.Kind+"/"+l.known.ID
				return discards || (e.Kind == l.known.Kind && e.ID == l.known.ID && e.lifts(&l.known))
			})
		}
	}
	return lifted, nil
}

// laterEntries returns the entries of the audit log about some objects that came after their known versions. In a
// database that has lost changes, a later entry may have a lower number.
func (s *Store) laterEntries(ctx context.Context, about []loosening) ([]Entry, error) {
	var conditions []string
	var args []any
	add := func(kind, id string, known *Object) {
		at := len(args)
		args = append(args, kind, id, known.Revision, known.UpdatedMS)
		conditions = append(conditions,
			fmt.Sprintf("(kind = $%d AND id = $%d AND (n > $%d OR time_ms > $%d))", at+1, at+2, at+3, at+4))
	}
	for _, l := range about {
		add(kindDiscarded, l.known.Kind+"/"+l.known.ID, &l.known)
		if l.fresh {
			add(l.known.Kind, l.known.ID, &l.known)
		}
	}
	where := "status < 300 AND (" + strings.Join(conditions, " OR ") + ")"
	return query(ctx, s, (*Entry).fields, "SELECT "+auditColumns+" FROM audit WHERE "+where, args...)
}
