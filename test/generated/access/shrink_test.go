package access

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"sluice/test/generated/access/model"
)

// shrink leaves out one part of a case after the other, for as long as the case keeps a kind of fault.
func (g *rig) shrink(s scenario, kind, example string, within time.Duration) (scenario, string) {
	end := time.Now().Add(within)
	for _, r := range s.Requests { // one request makes all later tries quick
		one := s
		one.Requests = []model.Request{r}
		if time.Now().Before(end) && g.play(one, tally{})[kind] != "" {
			s = one
			break
		}
	}
	for progress := true; progress && time.Now().Before(end); {
		progress = false
		candidates := simpler(s)
		for i := 0; i < len(candidates) && time.Now().Before(end); {
			found := g.play(candidates[i], tally{})[kind]
			if found == "" {
				i++
				continue
			}
			s = candidates[i]
			example = found
			progress = true
			candidates = simpler(s)
		}
	}
	return s, example
}

// simpler returns the cases that lack one part, the smallest first.
func simpler(s scenario) (cases []scenario) {
	var texts [][]byte
	for _, tree := range pruned(asObject(s)) {
		texts = append(texts, encode(tree))
	}
	slices.SortStableFunc(texts, func(a, b []byte) int { return len(a) - len(b) })
	for _, text := range texts {
		var c scenario
		err := json.Unmarshal(text, &c)
		// A part that a case must have comes back in its JSON.
		complete := err == nil && bytes.Equal(encode(asObject(c)), text)
		if complete && isWellFormed(c) {
			cases = append(cases, c)
		}
	}
	return cases
}

// isWellFormed reports whether a case could have been generated, and an API server would accept its objects.
func isWellFormed(s scenario) bool {
	objects := slices.Clone(s.Objects)
	for _, c := range s.Changes {
		if c == (model.Change{}) {
			return false
		}
		if c.Apply != nil {
			objects = append(objects, *c.Apply)
		}
	}
	for _, o := range objects {
		for i, l := range o.Listeners {
			if clashes(l, o.Listeners[:i]) || (l.Broken && !l.TLS) {
				return false
			}
		}
		for _, g := range []*model.Guard{o.Defaults, o.Overrides} {
			if g != nil && g.Allow != "" && g.Auth == "" {
				return false
			}
		}
		homeless := slices.ContainsFunc(o.Parents, func(r model.Ref) bool { return r.Namespace == "" })
		if homeless || (o.Kind == model.RoutePolicy && o.Targets == nil) || (o.Parents != nil && o.Rules == nil) {
			return false
		}
	}
	return len(s.Requests) > 0 && len(s.Callers) > 0
}

// pruned returns copies of a value of JSON, each without one member or item.
func pruned(value any) (copies []any) {
	switch v := value.(type) {
	case object:
		names := slices.Sorted(maps.Keys(v))
		for _, name := range names {
			without := maps.Clone(v)
			delete(without, name)
			copies = append(copies, without)
		}
		for _, name := range names {
			for _, smaller := range pruned(v[name]) {
				with := maps.Clone(v)
				with[name] = smaller
				copies = append(copies, with)
			}
		}
	case []any:
		for i := range v {
			copies = append(copies, slices.Delete(slices.Clone(v), i, i+1))
		}
		for i := range v {
			for _, smaller := range pruned(v[i]) {
				with := slices.Clone(v)
				with[i] = smaller
				copies = append(copies, with)
			}
		}
	}
	return copies
}
