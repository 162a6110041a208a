package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/node/admin/tenantref"
	"sluice/node/admin/usageapi"
	"sluice/tenant/auth"
)

// maxComparisons bounds the search for similar ids, which compares each new one with each known one.
const maxComparisons = 2_000_000

// resolveTenants checks the tenants of a file that have no settings yet. A valid id is that id, and any other text is
// replaced by the id of the tenant with that name. It returns warnings about new ids that may be mistakes.
func resolveTenants(
	ctx context.Context, t *Target, now *currentPolicies, want *policyFile, prune bool,
) (warnings []string, _ error) {
	texts := tenantsWithoutSettings(now, want)
	if len(texts) == 0 {
		return nil, nil
	}
	listed, err := listAll[usageapi.TenantUsage](ctx, t, "/api/v1/usage")
	if err != nil {
		return nil, err
	}
	var known []tenantref.KnownTenant
	isID, withName := map[string]bool{}, map[string][]tenantref.KnownTenant{}
	for _, l := range listed {
		storedName, _ := now.file.Tenants[l.Tenant]["name"].(string)
		k := tenantref.KnownTenant{ID: l.Tenant, Name: cmp.Or(storedName, l.Name)}
		known = append(known, k)
		isID[k.ID] = true
		name := strings.ToLower(k.Name)
		withName[name] = append(withName[name], k)
	}
	var newIDs []string
	for _, text := range texts {
		if auth.ValidTenant(text) && !isID[text] {
			newIDs = append(newIDs, text)
		} else if !isID[text] {
			if err := want.replaceName(text, withName[strings.ToLower(text)], now); err != nil {
				return nil, err
			}
		}
	}
	for _, id := range newIDs {
		candidates := withName[strings.ToLower(id)]
		for _, k := range candidates {
			if prune && now.file.Tenants[k.ID] != nil && want.Tenants[k.ID] == nil {
				return nil, fmt.Errorf("%s is not a known id, but the name of the tenant %s, which --prune would "+
					"delete; nothing was changed. Write its id, or delete that tenant first", id, k.ID)
			}
		}
		if len(candidates) == 0 && len(newIDs)*len(known) <= maxComparisons {
			candidates = known
		}
		if warning := tenantref.Lookalike(candidates, id); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings, nil
}

// tenantsWithoutSettings returns the tenants of the file and of its changed rules that have no settings yet.
func tenantsWithoutSettings(now *currentPolicies, want *policyFile) []string {
	texts := slices.Collect(maps.Keys(want.Tenants))
	for name, rule := range want.SecurityRules {
		if tenant, ok := rule["tenant"].(string); ok && tenant != now.file.SecurityRules[name]["tenant"] {
			texts = append(texts, tenant)
		}
	}
	texts = slices.DeleteFunc(texts, func(text string) bool { return text == "" || now.file.Tenants[text] != nil })
	slices.Sort(texts)
	return slices.Compact(texts)
}

// replaceName writes the id of the only tenant with a name in place of that name. Without any, the API reports it.
func (f *policyFile) replaceName(name string, tenants []tenantref.KnownTenant, now *currentPolicies) error {
	var ids []string
	for _, t := range tenants {
		ids = append(ids, t.ID)
	}
	if len(ids) == 0 {
		return nil
	}
	if len(ids) > 1 {
		return fmt.Errorf("%d tenants have the name %q; give the id: %s", len(ids), name, strings.Join(ids, ", "))
	}
	stored := now.file.Tenants[ids[0]]
	had, _ := stored["clients"].([]any)
	clients, _ := f.Tenants[name]["clients"].([]any)
	for _, client := range clients {
		if text, ok := client.(string); ok && !slices.Contains(had, any(text)) {
			return fmt.Errorf("tenants.%s would get the client %s, and clients are given to an id; write %s",
				name, text, ids[0])
		}
	}
	return f.renameTenant(name, ids[0], stored["name"])
}

// renameTenant replaces the name of a tenant by its id. storedName is the name in its settings, or nil. That stays, or
// the file would not find the tenant a second time.
func (f *policyFile) renameTenant(name, id string, storedName any) error {
	for _, rule := range f.SecurityRules {
		if rule["tenant"] == name {
			rule["tenant"] = id
		}
	}
	body := f.Tenants[name]
	if body == nil {
		return nil
	}
	if f.Tenants[id] != nil {
		return fmt.Errorf("tenants.%s and tenants.%s are the same tenant; remove one of them", name, id)
	}
	if body["name"] == nil && storedName != nil {
		body["name"] = storedName
	}
	delete(f.Tenants, name)
	f.Tenants[id] = body
	return nil
}

// checkPrunedTiers returns an error when --prune would delete a tier that a tenant of the file has. The API would find
// that only after the other changes have been made.
func checkPrunedTiers(ctx context.Context, t *Target, now *currentPolicies, want *policyFile) error {
	var config *struct{ Tiers map[string]any }
	for _, id := range slices.Sorted(maps.Keys(want.Tenants)) {
		tier, _ := want.Tenants[id]["tier"].(string)
		if now.file.Tiers[tier] == nil || want.Tiers[tier] != nil {
			continue
		}
		if config == nil {
			if err := t.get(ctx, "/api/v1/config?format=json", &config); err != nil {
				return err
			}
		}
		if config.Tiers[tier] == nil {
			return fmt.Errorf("tenants.%s has the tier %s, which --prune would delete; nothing was changed", id, tier)
		}
	}
	return nil
}
