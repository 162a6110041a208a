package store

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// KindKey is the kind of API keys.
const KindKey = "key"

// Key is an API key of an external integration. Its text is shown only to the operator who makes it and is not
// stored. Hash is the result of auth.HashKey.
type Key struct {
	ID          string         `json:"id"` // the public part of the text
	Revision    int64          `json:"revision,omitempty"`
	Name        string         `json:"name"`
	Tenant      string         `json:"tenant"`
	Permissions []string       `json:"permissions,omitempty"`
	Routes      []string       `json:"routes,omitempty"`    // names or paths; absent: all
	Addresses   []netip.Prefix `json:"addresses,omitempty"` // absent: all
	Limit       *Limit         `json:"limit,omitempty"`     // of this key, in addition to the tenant's
	Raise       *Raise         `json:"raise,omitempty"`     // replaces Limit for a while; earlier versions ignore it
	Expires     time.Time      `json:"expires,omitzero"`
	Notes       string         `json:"notes,omitempty"`
	Hash        []byte         `json:"hash,omitempty"`
	Rotated     *Rotated       `json:"rotated,omitempty"`
	CreatedAt   time.Time      `json:"created_at,omitzero"`
	CreatedBy   string         `json:"created_by,omitempty"`
	Maker       *KeyMaker      `json:"maker,omitempty"` // nil: an operator made it; earlier versions ignore it
	// RotatedBy has the customers who took it over by a rotation, the latest last. Earlier versions ignore it.
	RotatedBy []KeyMaker `json:"rotated_by,omitempty"`
	Update
}

// KeyMaker is the customer who made a key by self-service.
type KeyMaker struct {
	Issuer  string `json:"issuer,omitempty"`
	Subject string `json:"subject,omitempty"`
	Key     string `json:"key,omitempty"`
}

// Holder returns the customer who got the text of the key last, or nil for a key that an operator made.
func (k *Key) Holder() *KeyMaker {
	if n := len(k.RotatedBy); n > 0 {
		return &k.RotatedBy[n-1]
	}
	return k.Maker
}

// Subjects returns the subjects of all customers who have had the text of the key. Each is there as it is stored, and
// as qualify spells it if that differs.
func (k *Key) Subjects(qualify func(issuer, tenant, subject string) string) (subjects []string) {
	if k.Maker == nil {
		return nil
	}
	for _, holder := range append([]KeyMaker{*k.Maker}, k.RotatedBy...) {
		subjects = append(subjects, holder.Subject)
		if qualified := qualify(holder.Issuer, k.Tenant, holder.Subject); qualified != holder.Subject {
			subjects = append(subjects, qualified)
		}
	}
	return subjects
}

// MakerKey returns the id of the key that made this one, or "".
func (k *Key) MakerKey() string {
	if k.Maker == nil {
		return ""
	}
	return k.Maker.Key
}

// Rotated is the text before the last rotation. It is accepted until a set time.
type Rotated struct {
	Hash  []byte    `json:"hash,omitempty"`
	Until time.Time `json:"until"`
}

func (k *Key) setID(id string, revision int64) { k.ID, k.Revision = id, revision }

// Touch stores when keys were last used, unless a later time is stored. One in the future, from a clock that was
// ahead, is replaced.
func (s *Store) Touch(ctx context.Context, used map[string]time.Time) error {
	if len(used) == 0 {
		return nil
	}
	var values []any
	for _, id := range slices.Sorted(maps.Keys(used)) { // all nodes lock the rows in the same order
		values = append(values, id, used[id].UnixMilli())
	}
	update := fmt.Sprintf(`ON CONFLICT (id) DO UPDATE SET used_ms = excluded.used_ms
		WHERE key_use.used_ms < excluded.used_ms OR key_use.used_ms > %d`, time.Now().Add(time.Hour).UnixMilli())
	return s.inTransaction(ctx, func(tx *txn) {
		tx.insertRows("INSERT INTO key_use (id, used_ms)", 2, values, update)
		if tx.err != nil {
			tx.err = fmt.Errorf("keep the last use of a key: %w", tx.err)
		}
	})
}

// Used returns when keys were last used on any node. Keys that were never used are left out.
func (s *Store) Used(ctx context.Context, ids []string) (map[string]time.Time, error) {
	used := make(map[string]time.Time, len(ids))
	if len(ids) == 0 {
		return used, nil
	}
	var id string
	var at time.Time
	return used, s.call(ctx, false, func(tx *txn) {
		text := "SELECT id, used_ms FROM key_use WHERE id IN " + placeholders(1, len(ids))
		for range tx.rows(text, anySlice(ids), &id, (*millis)(&at)) {
			used[id] = at
		}
	})
}
