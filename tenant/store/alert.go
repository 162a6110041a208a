package store

// KindAlertRule is the kind of alert rules.
const KindAlertRule = "alert-rule"

// AlertRule is a condition that raises an alert. It replaces the rule of the same name in the configuration,
// and the default rule of that name.
type AlertRule struct {
	Name      string `json:"name"`
	Revision  int64  `json:"revision,omitempty"`
	Condition string `json:"condition"` // for conf.ParseAlertRule, or off
	Reason    string `json:"reason"`
	// WhenEnabled is the stored rule that the condition off has replaced. Nodes of 0.11.0 ignore it.
	WhenEnabled *AlertText `json:"when_enabled,omitempty"`
	Update
}

// AlertText is the part of an [AlertRule] that an operator writes.
type AlertText struct {
	Condition string `json:"condition"`
	Reason    string `json:"reason"`
}

func (r *AlertRule) setID(id string, revision int64) { r.Name, r.Revision = id, revision }
