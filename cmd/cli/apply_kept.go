package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/admin/keyapi"
	"sluice/tenant/store"
)

// runTimeSettings are those of a tenant that the on-call or a billing system sets. A file that omits one keeps it.
var runTimeSettings = []string{"suspended", "raise", "route_raises", "limit_raises", "billing_id", "billing_day"}

// markRemovals gives body a nil for each run-time setting that the file has written as null or empty.
func markRemovals(body, written map[string]any) {
	for _, name := range runTimeSettings {
		if _, isWritten := written[name]; isWritten && body[name] == nil {
			body[name] = nil
		}
	}
}

// keptSettings has the tenants that keep a setting, by its name.
type keptSettings map[string][]string

// keepRunTimeSettings adds the run-time settings that the file omits to its tenants, and drops the marks of removals.
func keepRunTimeSettings(now *currentPolicies, want *policyFile) keptSettings {
	kept := keptSettings{}
	for _, id := range slices.Sorted(maps.Keys(want.Tenants)) {
		body := want.Tenants[id]
		for _, name := range runTimeSettings {
			value, isWritten := body[name]
			stored := now.file.Tenants[id][name]
			if isWritten && value == nil {
				delete(body, name)
			} else if !isWritten && stored != nil {
				body[name] = stored
				kept[name] = append(kept[name], id)
			}
		}
	}
	return kept
}

func (k keptSettings) print(w io.Writer) {
	const named = 10
	for _, name := range runTimeSettings {
		ids := k[name]
		if len(ids) == 0 {
			continue
		}
		tenants := strings.Join(ids[:min(len(ids), named)], ", ")
		if len(ids) > named {
			tenants += fmt.Sprintf(" and %d more", len(ids)-named)
		}
		fmt.Fprintf(w, "kept, because the file omits it: %s of %s; %[1]s: null removes it\n", name, tenants)
	}
}

// holdings are what the deletion of a tenant destroys beside its settings.
type holdings struct {
	Keys    []keyapi.Key         `json:"keys,omitempty"`
	Domains []store.DomainReport `json:"domains,omitempty"`
	Credits []store.Credit       `json:"credits,omitempty"`
}

func (h *holdings) isEmpty() bool { return len(h.Keys)+len(h.Domains)+len(h.Credits) == 0 }

func readHoldings(ctx context.Context, t *Target, tenant string) (*holdings, error) {
	var h holdings
	var err error
	h.Keys, err = listAll[keyapi.Key](ctx, t, withQuery("/api/v1/keys", "tenant", tenant))
	if err != nil {
		return nil, err
	}
	h.Domains, err = listAll[store.DomainReport](ctx, t, withQuery("/api/v1/domains", "tenant", tenant))
	if err != nil {
		return nil, err
	}
	var account store.Account
	err = t.get(ctx, resource("tenants", tenant, "/account"), &account)
	if err != nil {
		return nil, err
	}
	h.Credits = account.Credits
	return &h, nil
}

// lines returns the holdings as lines of a difference.
func (h *holdings) lines() (lines []string) {
	if h == nil {
		return nil
	}
	for _, k := range h.Keys {
		lines = append(lines, fmt.Sprintf("API key %s %q", k.ID, k.Name))
	}
	for _, d := range h.Domains {
		lines = append(lines, "domain "+d.Name)
	}
	for _, c := range h.Credits {
		lines = append(lines, fmt.Sprintf("credit %s: what is left of %s for the limit %s, valid until %s", c.ID,
			withUnit(conf.Amount(c.Amount).String(), c.Unit), c.Limit, c.Until.Format(time.DateOnly)))
	}
	return lines
}

// completePrunes adds to the deletions of tenants what they destroy, if withHoldings is set. It drops those of tenants
// that have only a suspension, which a deletion leaves.
func completePrunes(ctx context.Context, t *Target, p *applyPlan, withHoldings bool) error {
	var changes []change
	for _, c := range p.changes {
		isPrune := c.isTenant() && c.after == nil
		id := strings.TrimPrefix(c.name, tenantPrefix)
		suspended := isPrune && c.before["suspended"] != nil
		onlySuspended := suspended && len(c.before) == 1
		if suspended {
			p.staySuspended = append(p.staySuspended, id)
		}
		if onlySuspended || (isPrune && withHoldings) {
			var err error
			if c.destroys, err = readHoldings(ctx, t, id); err != nil {
				return err
			}
		}
		if !onlySuspended || !c.destroys.isEmpty() {
			changes = append(changes, c)
		}
	}
	p.changes = changes
	return nil
}
