package revision

import (
	"cmp"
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
			sizes[what] = sizeText(l)
		}
	}
	in := plan.Input{Catalog: plan.NewCatalog(doc, 0)}
	for _, name := range slices.Sorted(maps.Keys(doc.Tiers)) {
		in.Tier = in.Catalog.Tier(name)
		for _, l := range append(in.TierLimits(), in.UserLimits()...) {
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

// sizeText returns everything about a limit that can make it reject a request.
func sizeText(l *plan.Limit) string {
	text := plan.SizeText(l.Present)
	if plan.Tidy(l.Present).Window == "fixed" {
		text += " in a fixed window"
	}
	if b := l.Present.Burst; b != nil {
		text += fmt.Sprintf(" with a burst of %d at %v", cmp.Or(b.Size, max(1, int64(b.Rate))), b.Rate)
	}
	for _, overage := range l.Reserves {
		text += fmt.Sprintf(" plus an overage of %v", conf.Amount(plan.Size(overage.Present)))
	}
	return text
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
	return fmt.Sprintf("the file of the node %s has newer limits than that of %s, and they win: %s",
		winner, loser, strings.Join(parts, "; "))
}

// fingerprint has three hashes of 16 bits, which a script in Redis can hold as one number: of the tiers, of the
// descriptions of all limits, and of their sizes.
type fingerprint uint64

func fingerprintOf(doc *conf.Document) (f fingerprint) {
	sizes := sizesIn(doc)
	for _, part := range []any{doc.Tiers, slices.Sorted(maps.Keys(sizes)), sizes} {
		sum := sha256.Sum256(must.JSON(part))
		f = f<<16 | fingerprint(binary.BigEndian.Uint16(sum[:]))
	}
	return f
}

// conflicts reports whether two files give a limit different sizes. With different routes, only their tiers tell.
func (f fingerprint) conflicts(other fingerprint) bool {
	sameTiers, sameLimits := f>>32 == other>>32, f>>16 == other>>16
	return !sameTiers || (sameLimits && f != other)
}
