package revision

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/tenant/plan"
)

// maxSizes is how many limits nodes compare, so that they fit into a message.
const maxSizes = 2000

// sizesIn returns the sizes of the limits that the nodes count together, by their descriptions.
func sizesIn(doc *conf.Document) map[string]string {
	sizes := map[string]string{"the default tier": doc.Limits.DefaultTier}
	add := func(what string, l *plan.Limit) {
		if len(sizes) < maxSizes && sizes[what] == "" {
			sizes[what] = plan.SizeText(l.Present)
		}
	}
	in := plan.Input{Catalog: plan.NewCatalog(doc, 0)}
	for _, name := range slices.Sorted(maps.Keys(doc.Tiers)) {
		in.Tier = in.Catalog.Tier(name)
		for _, l := range in.TierLimits() {
			add(fmt.Sprintf("the limit %s of the tier %s", l.Name, name), &l)
		}
	}
	for _, r := range plan.Routes(doc) {
		if r.Limit == nil {
			continue
		}
		in.Tier = nil
		usual, _ := in.RouteLimit(r)
		add("the limit "+r.Name, &usual)
		for name := range r.Limit.Tiers {
			in.Tier = &plan.Tier{Name: name}
			l, _ := in.RouteLimit(r)
			add(fmt.Sprintf("the limit %s for the tier %s", r.Name, name), &l)
		}
	}
	return sizes
}

// namedDifferences is how many limits a difference names.
const namedDifferences = 3

// difference says which limits of a node lose against those of the winner, or returns "" if none does.
func difference(loser string, lost map[string]string, winner string, won map[string]string) string {
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(lost)) {
		if size := won[what]; size != "" && size != lost[what] {
			parts = append(parts, fmt.Sprintf("%s is %s, not %s", what, size, lost[what]))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	if more := len(parts) - namedDifferences; more > 0 {
		parts = append(parts[:namedDifferences], fmt.Sprintf("and %d more differ", more))
	}
	return fmt.Sprintf("the file of the node %s has newer limits than that of %s, and they win on all nodes: %s",
		winner, loser, strings.Join(parts, "; "))
}

// tiersHash returns a hash of the tiers that a script in Redis can hold as a number.
func tiersHash(doc *conf.Document) uint64 {
	sum := sha256.Sum256(must.JSON(doc.Tiers))
	return binary.BigEndian.Uint64(sum[:]) >> 16
}
