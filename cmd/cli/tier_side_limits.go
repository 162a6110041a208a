package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	adminapi "sluice/node/admin/api"
	"sluice/tenant/store"
)

// checkNoHiddenLimits returns an error if a tier, which the node has shown without side limits, has some. A node of 0.7.0
// would remove them with any change, and only its audit log shows the tier as it is stored.
func checkNoHiddenLimits(ctx context.Context, t *Target, tier string) error {
	var log adminapi.List[store.Entry]
	err := t.get(ctx, withQuery("/api/v1/audit", "kind", store.KindTier, "id", tier), &log)
	if err != nil {
		t.operator.warn("The audit log cannot be read, so a node of 0.7.0 could remove limits of the tier " + tier +
			" unnoticed: " + err.Error())
		return nil
	}
	for _, e := range log.Items {
		if e.Before == nil && e.After == nil { // the call has changed nothing
			continue
		}
		var stored store.Tier
		if json.Unmarshal(e.After, &stored) != nil || len(stored.SideLimits) == 0 {
			return nil
		}
		return fmt.Errorf("this node is too old to know the limit %s of the tier %s, and would remove it; "+
			"call an upgraded node with --admin, or after a rollback use the command of 0.7.0",
			stored.SideLimits[0].Name, tier)
	}
	return nil
}

// checkedTier returns the body that makes a change of a tier.
func (c change) checkedTier(ctx context.Context, t *Target, tier string) (members, error) {
	if c.before["side_limits"] == nil {
		return c.after, checkNoHiddenLimits(ctx, t, tier)
	}
	body := members{"side_limits": []any{}} // it tells the node that the file omits mode or by on purpose
	maps.Copy(body, c.after)
	return body, nil
}
