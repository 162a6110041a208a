package usageapi

import (
	"slices"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Limit is a [plan.Limit] in the API.
type Limit struct {
	Name    string `json:"name"` // as in RateLimit-Policy; for an API key, key: and its id
	KeyName string `json:"key_name,omitempty"`
	Unit    string `json:"unit,omitempty"`
	Budget  bool   `json:"budget,omitempty"` // its size is written as a budget, and not as requests
	By      string `json:"by,omitempty"`     // only of a side limit
	Mode    string `json:"mode,omitempty"`   // likewise

	KeyRevision int64 `json:"key_revision,omitempty"`

	Present store.Limit `json:"present"`
	Usual   store.Limit `json:"usual"`
	Source  plan.Source `json:"source"`
	Raise   *Raise      `json:"raise,omitempty"`
	Offers  plan.Offers `json:"offers"`
}

// Raise is the raise that has set the present size of a limit.
type Raise struct {
	Kind   plan.Kind `json:"kind"`
	Until  time.Time `json:"until"`
	Reason string    `json:"reason"`
}

// addLimits adds to a response which limits apply to its tenant, and why. It reads the database only for API keys.
func (g *Group) addLimits(c *api.Call, response *TenantLimits, in plan.Input) {
	resolved := plan.Resolve(in)
	response.Notes = in.Notes(resolved)
	if err := g.Rivals(); err != nil {
		response.Notes = append(response.Notes, api.AsSentence(err))
	}
	for _, lost := range g.Store.LostChanges() {
		if lost.Kind == store.KindTenant && lost.ID == response.Tenant {
			response.Notes = append(response.Notes, "The tenant is suspended. The database has lost that, but the "+
				"nodes still enforce it: see sluice cluster lost-change list.")
		}
	}
	response.Limits = []Limit{}
	listed := map[string]bool{} // routes may share a name
	for i := range resolved {
		l := &resolved[i]
		if listed[l.Name] {
			continue
		}
		listed[l.Name] = true
		var used int64
		if at := slices.IndexFunc(response.Items, func(u Usage) bool { return u.Policy == l.Name }); at >= 0 {
			used = response.Items[at].Used
		}
		response.Limits = append(response.Limits, limitOf(in, l, used))
	}
	for _, l := range in.SideLimits() {
		response.SideLimits = append(response.SideLimits, limitOf(in, &l, 0))
	}
	if !api.IsTrue(c.Query("keys")) || !g.Store.Configured() || in.Tier == nil {
		return
	}
	for o, err := range c.Objects(store.Query{Kind: store.KindKey, Tenant: response.Tenant, Words: []string{`"limit":`}}) {
		if err != nil {
			response.Notes = append(response.Notes, "The limits of the tenant's API keys cannot be read at the moment.")
			break
		}
		k, err := store.Parse[store.Key](o)
		if err != nil || k.Limit == nil || k.Tenant != response.Tenant {
			continue
		}
		resolved := in.KeyLimit(new(plan.NewKey(&k, o.UpdatedMS)))
		l := limitOf(in, &resolved, 0)
		l.Name = plan.KeyName + ":" + k.ID
		l.KeyName = k.Name
		l.KeyRevision = o.Revision
		response.Limits = append(response.Limits, l)
	}
}

// Shown returns the size of a limit as the API shows it: always with its window.
func Shown(size store.Limit) store.Limit {
	size.Per = plan.Window(size)
	return plan.Tidy(size)
}

func limitOf(in plan.Input, l *plan.Limit, used int64) Limit {
	out := Limit{
		Name: l.Name, Unit: l.Unit.Name, Budget: l.HasBudget(),
		Present: Shown(l.Present), Usual: Shown(l.Usual), Source: l.Source, Offers: in.Offers(l, used),
	}
	if l.IsPerUser() {
		out.By = l.By
	}
	if l.Shadow {
		out.Mode = conf.ModeShadow
	}
	if r := l.Raise; r != nil {
		out.Raise = &Raise{Kind: r.Kind, Until: r.Until, Reason: r.Reason}
	}
	return out
}
