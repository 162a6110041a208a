package store

import (
	"encoding/json"
	"net/netip"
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
	UpdatedAt   time.Time      `json:"updated_at,omitzero"`
	UpdatedBy   string         `json:"updated_by,omitempty"`
}

// Rotated is the text before the last rotation. It is accepted until a set time.
type Rotated struct {
	Hash  []byte    `json:"hash,omitempty"`
	Until time.Time `json:"until"`
}

// ParseKey reads a key from its object.
func ParseKey(o Object) (Key, error) {
	var k Key
	if err := json.Unmarshal(o.Body, &k); err != nil {
		return k, err
	}
	k.ID, k.Revision, k.UpdatedAt, k.UpdatedBy = o.ID, o.Revision, o.at(), o.UpdatedBy
	return k, nil
}
