package banapi

import (
	"net/netip"
	"net/url"
	"slices"
	"time"

	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/waf/bans"
)

// How far back, and for how long, the access logs are read for the callers of a tenant.
const (
	callersSpan = time.Hour
	callersTime = 2 * time.Second
)

// TenantBans tells whether requests of a tenant meet a ban.
type TenantBans struct {
	Targets    []string `json:"targets"`              // of the bans in force for the tenant or its recent callers
	Rejected   int64    `json:"rejected"`             // by any ban, of the recent requests that name the tenant
	Incomplete bool     `json:"incomplete,omitempty"` // not all access logs were read
}

// tenantBans looks for the bans of the tenant's recent callers. A ban of an address rejects a request before its tenant
// is known, so only the requests before the ban connect the two.
func (g *Group) tenantBans(c *api.Call, tenant string) error {
	found, file := TenantBans{Targets: []string{}}, g.FileBans()
	if len(g.Bans.Entries(bans.Banned))+len(g.Bans.Entries(bans.Detected))+len(file) == 0 {
		return c.OK(found)
	}
	now := time.Now()
	q := logapi.CountQuery{By: []string{"address", "subject", "key"}, StepMS: callersSpan.Milliseconds()}
	seen := logapi.CountNodes(c.R.Context(), g.LogNodes(), url.Values{"tenant": {tenant}}, q,
		now.Add(-callersSpan), now, 2*logapi.SliceValues, callersTime)
	found.Rejected = seen.Total.Ban
	found.Incomplete = !seen.Complete || len(seen.Missing) > 0

	view := bans.NewView(g.Bans, bans.NewSet(file))
	add := func(id bans.Identity) {
		id.Tenant = tenant
		if g.Exemption(netip.PrefixFrom(id.Address, id.Address.BitLen()), &id) != "" {
			return
		}
		for _, e := range []*bans.Entry{view.BeforeAuth(&id.Caller, now), view.AfterAuth(&id, now)} {
			if e != nil && !slices.Contains(found.Targets, e.Target.String()) {
				found.Targets = append(found.Targets, e.Target.String())
			}
		}
	}
	add(bans.Identity{})
	for _, key := range seen.By["key"] {
		add(bans.Identity{Key: key.Value})
	}
	for _, subject := range seen.By["subject"] {
		add(bans.Identity{Subject: subject.Value})
		add(bans.Identity{Subject: tenant + "/" + subject.Value}) // as auth.Identity.GlobalSubject may spell it
	}
	for _, client := range seen.By["address"] {
		address, err := netip.ParseAddr(client.Value)
		if err == nil && client.Good > 0 { // a scanner at the tenant's domain is none of its callers
			add(bans.Identity{Caller: bans.Caller{Address: address}})
		}
	}
	return c.OK(found)
}
