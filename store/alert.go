package store

import (
	"time"
)

// KindAlertRule is the kind of alert rules.
const KindAlertRule = "alert-rule"

// AlertRule is a condition that raises an alert. It replaces the rule of the same name in the configuration,
// and the default rule of that name.
type AlertRule struct {
	Name      string    `json:"name"`
	Revision  int64     `json:"revision,omitempty"`
	Condition string    `json:"condition"` // for conf.ParseAlertRule, or off
	Reason    string    `json:"reason"`
	UpdatedAt time.Time `json:"updated_at,omitzero"`
	UpdatedBy string    `json:"updated_by,omitempty"`
}

func (r *AlertRule) setHead(h head) {
	r.Name, r.Revision, r.UpdatedAt, r.UpdatedBy = h.id, h.revision, h.at, h.by
}
