package store

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"

	"sluice/conf"
)

// KindTier is the kind of tiers.
const KindTier = "tier"

// Tier is a plan with a name. It replaces the configuration's tier of that name.
type Tier struct {
	Name     string `json:"name"`
	Revision int64  `json:"revision,omitempty"`
	// Limit is the quota. With Limits, it repeats the first of them for clients that know only one.
	Limit
	Limits []TierLimit `json:"limits,omitempty"`
	// SideLimits are the shadow limits and those for each user. They are stored and sent apart, so that a client
	// that ignores mode and by does not make them quotas of the tenant. An empty list, unlike nil, says that the writer
	// knows of them.
	SideLimits []TierLimit `json:"side_limits,omitzero"`
	Notes      string      `json:"notes,omitempty"`
	Update
}

func (t *Tier) setID(id string, revision int64) { t.Name, t.Revision = id, revision }

// Conf returns the tier as a value of the configuration.
func (t *Tier) Conf() conf.Tier {
	out := conf.Tier{Limit: t.Limit.Conf()}
	for _, l := range t.Listed() {
		l.Per = cmp.Or(l.Per, conf.Period(time.Hour))
		out.Limits = append(out.Limits, conf.TierLimit{
			Name: l.Name, Limit: l.Conf(), Budget: conf.Amount(l.Budget), Unit: l.Unit, Routes: l.Routes,
			Overage: conf.Amount(l.Overage), By: l.By, Mode: l.Mode,
		})
	}
	return out
}

// Listed returns Limits and then SideLimits, as one list that begins with the quota. It is nil without both.
func (t *Tier) Listed() []TierLimit {
	if len(t.Limits) == 0 && len(t.SideLimits) > 0 {
		return append([]TierLimit{{Limit: t.Limit}}, t.SideLimits...)
	}
	return slices.Concat(t.Limits, t.SideLimits)
}

// Separate puts each limit into the list of its kind, wherever it was written. The first one stays the first.
func (t *Tier) Separate() {
	listed, settings := t.Listed(), t.Conf().Limits
	t.Limits, t.SideLimits = nil, nil
	for i, l := range listed {
		if l.By == "tenant" {
			l.By = ""
		}
		if l.Mode == "enforce" {
			l.Mode = ""
		}
		if i > 0 && settings[i].IsSide() {
			t.SideLimits = append(t.SideLimits, l)
		} else {
			t.Limits = append(t.Limits, l)
		}
	}
}

// TierLimit is a conf.TierLimit in JSON.
type TierLimit struct {
	Name string `json:"name,omitempty"`
	Limit
	Unit    string   `json:"unit,omitempty"`
	Routes  []string `json:"routes,omitempty"`
	Overage float64  `json:"overage,omitempty"`
	By      string   `json:"by,omitempty"`
	Mode    string   `json:"mode,omitempty"`
}

// MarshalJSON writes the size of the limit also if it is 0.
func (l TierLimit) MarshalJSON() ([]byte, error) {
	type plain TierLimit
	switch {
	case l.Requests != 0 || l.Budget != 0:
		return json.Marshal(plain(l))
	case l.Unit != "":
		return json.Marshal(struct {
			plain
			Budget int `json:"budget"`
		}{plain: plain(l)})
	}
	return json.Marshal(struct {
		plain
		Requests int `json:"requests"`
	}{plain: plain(l)})
}

// Amounts are a tenant's own numbers for one of its tier's limits. What they leave out is as in the tier.
type Amounts struct {
	Requests int64    `json:"requests,omitempty"`
	Budget   float64  `json:"budget,omitempty"`
	Overage  *float64 `json:"overage,omitempty"` // 0: none, although the tier has some
}

// RouteLimits are a tenant's own limits, by the name of the route.
type RouteLimits map[string]Limit

// MarshalJSON writes each limit with requests.
func (r RouteLimits) MarshalJSON() ([]byte, error) {
	all := make(map[string]Limit, len(r))
	for name, l := range r {
		all[name] = l.WithRequests()
	}
	return json.Marshal(all)
}

// MarshalJSON writes the limit with requests.
func (r Raise) MarshalJSON() ([]byte, error) {
	type plain Raise
	r.Limit = r.Limit.WithRequests()
	return json.Marshal(plain(r))
}

// WithRequests returns a tenant's limit on a route with its budget in Requests too, rounded up. Earlier versions know
// only that.
func (l Limit) WithRequests() Limit {
	l.Requests = cmp.Or(l.Requests, int64(math.Ceil(l.Budget)))
	return l
}
