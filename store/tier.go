package store

// KindTier is the kind of tiers.
const KindTier = "tier"

// Tier is a quota with a name. It replaces the configuration's tier of that name.
type Tier struct {
	Name     string `json:"name"`
	Revision int64  `json:"revision,omitempty"`
	Limit
	Notes string `json:"notes,omitempty"`
	Update
}

func (t *Tier) setID(id string, revision int64) { t.Name, t.Revision = id, revision }
