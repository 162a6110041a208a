package store

import (
	"time"
)

// KindTier is the kind of tiers.
const KindTier = "tier"

// Tier is a quota with a name. It replaces the configuration's tier of that name.
type Tier struct {
	Name     string `json:"name"`
	Revision int64  `json:"revision,omitempty"`
	Limit
	Notes     string    `json:"notes,omitempty"`
	UpdatedAt time.Time `json:"updated_at,omitzero"`
	UpdatedBy string    `json:"updated_by,omitempty"`
}

func (t *Tier) setHead(h head) {
	t.Name, t.Revision, t.UpdatedAt, t.UpdatedBy = h.id, h.revision, h.at, h.by
}
