package cli

import (
	"context"
	"encoding/json"
	"iter"
	"maps"
	"net/http"
	"strings"

	"sluice/node/admin/tenantapi"
)

// tenantPrefix begins the names of tenants' changes.
const tenantPrefix = "tenants."

func (c change) isTenant() bool { return strings.HasPrefix(c.name, tenantPrefix) }

// batches yields the changes in their order: those of tenants as many as one call takes, and the others one by one.
func batches(changes []change) iter.Seq[[]change] {
	return func(yield func([]change) bool) {
		for len(changes) > 0 {
			n := 0
			for n < min(len(changes), tenantapi.MaxTenantChanges) && changes[n].isTenant() {
				n++
			}
			n = max(n, 1)
			if !yield(changes[:n]) {
				return
			}
			changes = changes[n:]
		}
	}
}

// writeTenants makes several changes of tenants in one call, and reports whether it did. Otherwise the caller makes
// them one by one, which tells which of them are wrong.
func writeTenants(ctx context.Context, t *Target, batch []change, dry bool, want *policyFile) bool {
	return len(batch) > 1 && changeTenants(ctx, t, batch, dry, want) == nil
}

// changeTenants makes changes of tenants in one transaction. With dry set, the API only checks them.
func changeTenants(ctx context.Context, t *Target, batch []change, dry bool, want *policyFile) error {
	items := make([]members, len(batch))
	for i, c := range batch {
		id := strings.TrimPrefix(c.name, tenantPrefix)
		items[i] = members{"id": id, "tenant": c.body(dry, want)}
		if c.after == nil {
			items[i] = members{"id": id, "delete": true}
		}
		if c.etag != "" {
			items[i]["revision"] = json.Number(strings.Trim(c.etag, `"`))
		}
	}
	path := withSwitch("/api/v1/tenants:change", "dry_run", dry)
	path = withSwitch(path, "force", batch[0].force)
	return t.Call(ctx, http.MethodPost, path, members{"items": items}, nil)
}

// body returns the new object. For a dry run, it leaves out a tier that an earlier change may create.
func (c change) body(dry bool, want *policyFile) map[string]any {
	body := c.after
	if tier, _ := body["tier"].(string); dry && want.Tiers[tier] != nil {
		body = maps.Clone(body)
		delete(body, "tier")
		if limit, _ := body["limit"].(map[string]any); limit != nil && limit["per"] == nil {
			body["limit"] = members(maps.Clone(limit)).with("per", "1h") // a warning would be about another tier
		}
	}
	return body
}
