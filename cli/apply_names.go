package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/admin"
)

// replaceTenantNames writes ids where the file has the names of tenants. What is neither an id nor a name is the id of
// a new tenant, because a file says what shall exist.
func replaceTenantNames(ctx context.Context, t *Target, now *currentPolicies, want *policyFile) error {
	texts := slices.Collect(maps.Keys(want.Tenants))
	for name, rule := range want.SecurityRules {
		if tenant, ok := rule["tenant"].(string); ok && tenant != now.file.SecurityRules[name]["tenant"] {
			texts = append(texts, tenant)
		}
	}
	texts = slices.DeleteFunc(texts, func(text string) bool { return now.file.Tenants[text] != nil })
	if len(texts) == 0 {
		return nil
	}
	known, err := listAll[admin.TenantUsage](ctx, t, "/api/v1/usage")
	if err != nil {
		return err
	}
	isID, byName := map[string]bool{}, map[string][]string{}
	for _, k := range known {
		isID[k.Tenant] = true
		name := strings.ToLower(k.Name)
		byName[name] = append(byName[name], k.Tenant)
	}
	for _, text := range texts {
		ids := byName[strings.ToLower(text)]
		if text == "" || isID[text] || len(ids) == 0 {
			continue
		}
		if len(ids) > 1 {
			return fmt.Errorf("%d tenants have the name %q; give the id: %s", len(ids), text, strings.Join(ids, ", "))
		}
		if err := want.renameTenant(text, ids[0], now.file.Tenants[ids[0]]["name"]); err != nil {
			return err
		}
	}
	return nil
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
