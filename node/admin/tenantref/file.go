package tenantref

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/waf/bans"
)

// maxSearches is the number of ids above which one list of all tenants replaces a search for each.
const maxSearches = 64

// NamesIn warns of each of the ids in doc that is the name of a known tenant.
func NamesIn(doc *conf.Document, ids []conf.TenantID, directory Directory) (warnings conf.Problems) {
	owners := ownersOfNames(ids, directory)
	for _, use := range ids {
		if named := owners[use.ID]; named != nil {
			warnings = append(warnings, doc.Advice(use.Path, matchesNobody(named),
				"if you mean that tenant, write its id; a name selects nobody, because tenants can choose their names"))
		}
	}
	warnings.Sort()
	return warnings
}

// AddedNames returns an error for each name of a known tenant that doc adds in place of an id. before has the ids of
// the previous file, and after those of doc.
func AddedNames(ctx context.Context, doc *conf.Document, before, after []conf.TenantID, directory Directory) (
	problems conf.Problems,
) {
	ids := added(before, after)
	owners := ownersOfNames(ids, directory)
	ctx, cancel := context.WithTimeout(ctx, 2*api.LookupTimeout)
	defer cancel()
	maps.DeleteFunc(owners, func(text string, _ []string) bool { return directory.KnownInCluster(ctx, text) })
	for _, use := range ids {
		if named := owners[use.ID]; named != nil {
			problems = append(problems, conf.Problem{
				Position: doc.Pos(use.Path), Path: use.Path, Message: matchesNobody(named),
				Hint: "if you mean that tenant, write its id; " +
					"if this is the id of a new tenant, first run sluice tenant set ID --create --name NAME",
			})
		}
	}
	return problems
}

// added returns the uses of each id that a section has more often than before. Their paths cannot be compared, because
// these change when an item moves in its list.
func added(before, after []conf.TenantID) []conf.TenantID {
	inSection := func(use conf.TenantID) conf.TenantID {
		use.Path = use.Path[:strings.IndexAny(use.Path+".", ".[")]
		return use
	}
	growth := map[conf.TenantID]int{}
	for _, use := range before {
		growth[inSection(use)]--
	}
	for _, use := range after {
		growth[inSection(use)]++
	}
	return slices.DeleteFunc(slices.Clone(after), func(use conf.TenantID) bool { return growth[inSection(use)] <= 0 })
}

func matchesNobody(named []string) string {
	return "matches no known tenant, because it is the name of " + someOf(named) + " and not an id"
}

// ownersOfNames returns, for each of the ids that no known tenant has, the tenants that have it as their name.
func ownersOfNames(ids []conf.TenantID, directory Directory) map[string][]string {
	owners := map[string][]string{}
	for _, use := range ids {
		if !directory.KnownHere(use.ID) {
			owners[use.ID] = nil
		}
	}
	byName := map[string][]string{}
	for id, t := range candidates(owners, directory) {
		delete(owners, id)
		name, tokenName := strings.ToLower(t.Name), strings.ToLower(t.TokenName)
		byName[name] = append(byName[name], id)
		if tokenName != name {
			byName[tokenName] = append(byName[tokenName], id)
		}
	}
	for text := range owners {
		owners[text] = byName[strings.ToLower(text)]
		if owners[text] == nil {
			delete(owners, text)
		}
	}
	return owners
}

// IDsIn returns the tenants that the settings and the bans of a file select. It leaves out those in rules in CEL, which
// only the gateway compiles.
func IDsIn(doc *conf.Document) []conf.TenantID {
	ids := doc.TenantIDs()
	for i, ban := range doc.WAF.Bans {
		target, _ := bans.ParseTarget(ban.Target) // the gateway rejects a file with a wrong one
		for _, part := range target.Parts() {
			if part.Kind == bans.Tenant {
				ids = append(ids, conf.TenantID{Path: fmt.Sprintf("waf.bans[%d].target", i), ID: part.Value})
			}
		}
	}
	return ids
}

// candidates returns, by their ids, at least the tenants whose id or name is a key of texts.
func candidates(texts map[string][]string, directory Directory) map[string]KnownTenant {
	found := map[string]KnownTenant{}
	add := func(s Search) {
		for _, t := range directory.Known(s) {
			found[t.ID] = t
		}
	}
	if len(texts) > maxSearches {
		add(Search{Within: true})
		return found
	}
	for text := range texts {
		add(Search{Text: text})
	}
	return found
}
