package tenantref

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/admin/api"
)

// lookalikesOf selects the tenants that matter to [Lookalike].
func lookalikesOf(id string) Search { return Search{Text: id, IDEdits: 1, NameEdits: 2} }

// Lookalike returns a warning for a new id that is the name of a known tenant or resembles one, and otherwise "".
func Lookalike(known []KnownTenant, id string) string {
	if named := tenantsNamed(known, id); len(named) > 0 {
		return isAName(id, named)
	}
	for _, t := range nearestTenants(known, id) {
		if t.typo {
			return fmt.Sprintf("No tenant has the id %+q, which resembles the tenant %s.", id, t.ID)
		}
	}
	return ""
}

// isAName returns the warning for a new id that is the name of these tenants.
func isAName(id string, named []string) string {
	return fmt.Sprintf("No tenant has the id %+q. It is the name of %s: to select that tenant, give its id.",
		id, someOf(named))
}

// someOf lists the first few ids.
func someOf(ids []string) string {
	ids = slices.Sorted(slices.Values(ids))
	return strings.Join(ids[:min(len(ids), maxNearest)], ", ")
}

// nearTenant is a tenant whose id or name is similar to a text.
type nearTenant struct {
	KnownTenant
	distance int
	typo     bool // so similar that the text is probably a mistake
}

// maxNearest is how many tenants an error names.
const maxNearest = 5

// tooFarFrom returns the number of typing errors from which a word is not similar to text.
func tooFarFrom(text string) int { return 2 + min(len(text)/5, 2) }

// nearest is [nearestTenants] among all known tenants.
func (r *Resolver) nearest(text string) []nearTenant {
	edits := tooFarFrom(text) - 1
	return nearestTenants(r.Directory.Known(Search{Text: text, IDEdits: edits, NameEdits: edits, Within: true}), text)
}

// nearestTenants returns the tenants that text may stand for, the most probable first.
func nearestTenants(known []KnownTenant, text string) (nearest []nearTenant) {
	if len(text) > api.MaxDetailBytes {
		return nil
	}
	tooFar := tooFarFrom(text)
	lower, series := strings.ToLower(text), seriesOf(text)
	for _, t := range known {
		near := nearTenant{KnownTenant: t, distance: tooFar + 1}
		for i, word := range []string{t.ID, t.Name, t.TokenName} {
			if word == "" {
				continue
			}
			distance := conf.Distance(text, word, tooFar)
			if distance < tooFar || (len(text) >= 3 && api.ContainsFold(word, lower)) {
				near.distance = min(near.distance, distance)
			}
			isName := i > 0
			similar := distance == 0 || (distance == 1 && len(text) >= 4) || (distance == 2 && isName && len(text) >= 8)
			near.typo = near.typo || (similar && (distance == 0 || seriesOf(word) != series))
		}
		if near.distance <= tooFar {
			nearest = append(nearest, near)
		}
	}
	slices.SortFunc(nearest, func(a, b nearTenant) int {
		return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.ID, b.ID))
	})
	return nearest
}

// serial matches what tells the tenants of a series apart: customer-7, team-b.
var serial = regexp.MustCompile(`[-_ .]?\d+|[-_ .][a-z]$`)

// seriesOf returns what the tenants of a series have in common. A new one among them is no typing error.
func seriesOf(name string) string { return serial.ReplaceAllString(strings.ToLower(name), "") }

// noSuchTenant returns the sentence about an unknown tenant.
func noSuchTenant(text string, nearest []nearTenant) string {
	var names []string
	for _, t := range nearest[:min(len(nearest), maxNearest)] {
		if name := cmp.Or(t.Name, t.TokenName); name != "" {
			names = append(names, fmt.Sprintf("%.40q (%s)", name, t.ID))
		} else {
			names = append(names, t.ID)
		}
	}
	if len(names) == 0 {
		return fmt.Sprintf("There is no tenant %.128q; sluice tenant list --all shows those that are known.", text)
	}
	return fmt.Sprintf("There is no tenant %.128q; did you mean %s?", text, strings.Join(names, " or "))
}
