package tenantref

import (
	"maps"
	"strings"

	"sluice/conf"
)

// maxSearches is the number of ids above which one list of all tenants replaces a search for each.
const maxSearches = 64

// NamesIn warns where a configuration has the name of a known tenant in place of an id.
func NamesIn(doc *conf.Document, directory Directory) (warnings conf.Problems) {
	paths := doc.TenantIDs()
	maps.DeleteFunc(paths, func(id, _ string) bool { return directory.KnownHere(id) })
	byName := map[string][]string{}
	for id, t := range candidates(paths, directory) {
		delete(paths, id)
		name, tokenName := strings.ToLower(t.Name), strings.ToLower(t.TokenName)
		byName[name] = append(byName[name], id)
		if tokenName != name {
			byName[tokenName] = append(byName[tokenName], id)
		}
	}
	for text, path := range paths {
		if ids := byName[strings.ToLower(text)]; ids != nil {
			warnings = append(warnings, doc.Advice(path,
				"matches no known tenant, because it is the name of "+someOf(ids)+" and not an id",
				"if you mean that tenant, write its id; a name selects nobody, because tenants can choose their names"))
		}
	}
	warnings.Sort()
	return warnings
}

// candidates returns, by their ids, at least the tenants whose id or name is a key of texts.
func candidates(texts map[string]string, directory Directory) map[string]KnownTenant {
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
