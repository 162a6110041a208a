package prefilter

import (
	"slices"
	"strconv"
	"strings"

	"sluice/waf/seclang"
)

// loaded reports whether the program needs a rule: it checks requests, or responses, its paranoia level is loaded,
// and it does more than prepare.
func (c *compiler) loaded(r *seclang.Rule) bool {
	p := Phase(r)
	return p <= 4 && (p > 2) == c.src.Responses && !c.frame(r) && !skipsLevel(r) && Level(r) <= c.src.Paranoia
}

// Level returns the paranoia level from which a rule applies, or 0 if it has none.
func Level(r *seclang.Rule) (level int) {
	for _, a := range r.Actions {
		if digits, ok := strings.CutPrefix(a.Value, "paranoia-level/"); ok && a.Name == "tag" {
			n, _ := strconv.Atoi(digits)
			level = max(level, n)
		}
	}
	return level
}

// skipsLevel reports whether r only skips the rules of higher paranoia levels, by a condition on transaction
// variables.
func skipsLevel(r *seclang.Rule) bool {
	ofRequest := func(t seclang.Target) bool { return t.Name != "TX" }
	return r.Has("skipafter") && !finds(r) && !slices.ContainsFunc(r.Targets, ofRequest)
}

// Influences reports whether a rule decides, for some requests, which other rules run or what they check.
func Influences(r *seclang.Rule) bool {
	conditional := slices.ContainsFunc(r.Links(), func(l *seclang.Rule) bool { return len(l.Targets) > 0 })
	return conditional && !skipsLevel(r) && slices.ContainsFunc(r.Links(), influences)
}

func influences(link *seclang.Rule) bool {
	ofRules := func(v string) bool { return strings.HasPrefix(strings.ToLower(v), "rule") } // ruleEngine and others
	return link.Has("skip") || link.Has("skipafter") || link.Has("allow") ||
		slices.ContainsFunc(link.Values("ctl"), ofRules)
}

// idle reports whether r has no effect: it finds nothing, does not control other rules, and no rule reads what it
// sets.
func (c *compiler) idle(r *seclang.Rule) bool {
	steers := func(l *seclang.Rule) bool { return l.Has("ctl") || influences(l) }
	return !finds(r) && !slices.ContainsFunc(r.Links(), steers) && !c.informs(r, r)
}

// acts reports whether a link before the last of r has an effect on other rules when it matches, even if the whole
// chain does not match.
func (c *compiler) acts(r, link *seclang.Rule) bool {
	alone := *link
	alone.Chain = nil
	return link.Has("ctl") || scores(link) || c.informs(r, &alone)
}

// informs reports whether other rules read what a part of r sets.
func (c *compiler) informs(r, part *seclang.Rule) bool {
	one := compiler{src: c.src}
	one.collectSetters(part, 0)
	isSet := func(t seclang.Target) bool { return t.Name == "TX" && len(one.settersFor(t)) > 0 }
	reads := func(l *seclang.Rule) bool {
		return readsByMacro(l.Raw, one.settersOf) || slices.ContainsFunc(l.Targets, isSet)
	}
	return len(one.settersOf) > 0 && slices.ContainsFunc(c.rules, func(other *seclang.Rule) bool {
		return other != r && slices.ContainsFunc(other.Links(), reads)
	})
}

// readsByMacro reports whether the text of a rule expands a variable that one of the setters sets.
func readsByMacro(raw string, setters []setter) bool {
	for macro := range macrosOf(raw) {
		name, isTX := strings.CutPrefix(strings.ToLower(macro), "tx.")
		if isTX && slices.ContainsFunc(setters, func(s setter) bool { return s.maySet(name) }) {
			return true
		}
	}
	return false
}

func (c *compiler) frame(r *seclang.Rule) bool {
	return c.src.IsSetupOrScoring != nil && c.src.IsSetupOrScoring(r)
}

// Phase returns when a rule runs: 1 and 2 with a request, 3 and 4 with a response, 5 after both.
func Phase(r *seclang.Rule) int {
	switch v, _ := r.Value("phase"); v {
	case "1", "3", "4", "5":
		return int(v[0] - '0')
	case "response":
		return 4
	case "logging":
		return 5
	}
	return 2
}

// finds reports whether a match of r is a finding: it is reported, refused or scored.
func finds(r *seclang.Rule) bool {
	return !r.Has("nolog") || !r.Has("pass") || slices.ContainsFunc(r.Links(), scores)
}

// scores reports whether a link changes a score.
func scores(link *seclang.Rule) bool {
	return slices.ContainsFunc(link.Values("setvar"), func(v string) bool {
		return strings.Contains(strings.ToLower(v), "score")
	})
}
