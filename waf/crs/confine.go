package crs

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sluice/waf/prefilter"
	"sluice/waf/seclang"
)

// An operator's rule may turn built-in rules off only by saying so: with their ids, tags or markers, with allow, or
// with ctl:ruleEngine. This file rewrites the actions with which the engine would do it by accident.

// Warning is about an operator's rule that does not do what it says.
type Warning struct{ Message, Hint string }

// maxWarnings bounds those of a rule set.
const maxWarnings = 20

// stop is a rule or a marker: what the engine passes when it skips.
type stop struct {
	rule  *seclang.Rule // nil: a marker
	phase int           // of the rule
	end   place         // of its last directive
	isOwn bool
}

// confiner rewrites the actions of the operator's rules of one profile.
type confiner struct {
	stops      []stop         // in the engine's order
	markers    map[string]int // the last stop with each name
	ownRules   map[string]int // the stops by their ids
	lastOfFile map[string]int
	removed    map[int]bool

	texts    map[place]string // of the conditions
	targets  map[place]string // the markers to add, by the directive that they follow
	warnings []Warning
}

// confine changes the texts of the operator's rules. The result has what must change in their files.
func (p Profile) confine(l *loaded, byFile map[string][]seclang.Directive, rules map[place]*seclang.Rule) *confiner {
	c := &confiner{
		markers: map[string]int{}, ownRules: map[string]int{}, lastOfFile: map[string]int{},
		removed: l.removed, texts: map[place]string{}, targets: map[place]string{},
	}
	for _, name := range l.files {
		for _, d := range byFile[name] {
			c.add(d, rules[place{d.File, d.Line}], slices.Contains(p.Rules, name))
		}
	}
	for i, s := range c.stops {
		runs := s.rule != nil && (s.phase > 2) == p.Responses && !l.removed[s.rule.ID]
		if !s.isOwn || !runs {
			continue
		}
		for _, link := range s.rule.Links() {
			link.Raw = link.WithActions(func(a seclang.Action) string { return c.replacement(i, a) })
			c.texts[place{link.File, link.Line}] = link.Raw
		}
	}
	return c
}

// add appends a directive to the stops if it is a marker, or begins the rule r.
func (c *confiner) add(d seclang.Directive, r *seclang.Rule, isOwn bool) {
	s := stop{rule: r, end: place{d.File, d.Line}, isOwn: isOwn}
	switch {
	case d.Name == "secmarker":
		c.markers[markerName(d.Args)] = len(c.stops)
	case r != nil && isOwn:
		s.phase = prefilter.Phase(r)
		s.end.line = r.Links()[len(r.Chain)].Line
		c.ownRules[strconv.Itoa(r.ID)] = len(c.stops)
	default:
		return
	}
	c.lastOfFile[d.File] = len(c.stops)
	c.stops = append(c.stops, s)
}

// markerName removes double quotes around a name. For the engine, any other quote or space is a part of the name.
func markerName(text string) string {
	if strings.HasPrefix(text, `"`) && strings.HasSuffix(text, `"`) {
		return strings.Trim(text, `"`)
	}
	return text
}

// replacement returns the new text of an action of the rule at a stop, or "" if it stays.
func (c *confiner) replacement(at int, a seclang.Action) string {
	switch {
	case a.Value == "":
	case a.Name == "skipafter":
		return c.skipAfter(at, markerName(a.Value))
	case a.Name == "skip":
		return c.skip(at, a.Value)
	case a.Name == "ctl":
		return c.removal(at, a.Value)
	}
	return ""
}

// skipAfter gives a skip an end. The engine would look for a missing marker through all rules of all phases.
func (c *confiner) skipAfter(at int, name string) string {
	if c.markers[name] > at {
		return ""
	}
	if c.ownRules[name] > at { // as in ModSecurity
		return c.jumpBehind(c.ownRules[name])
	}
	c.warn(at, "skipAfter:"+name+" names no later marker, so it skips the rest of this file",
		"correct the name, or write SecMarker "+name+" after the rules to skip")
	return c.jumpBehind(c.lastOfFile[c.stops[at].end.file])
}

// skip counts the skipped rules in advance. The engine does not count those that the prefilter has excluded for a
// request, and would skip others in their place.
func (c *confiner) skip(at int, count string) string {
	left, err := strconv.Atoi(count)
	if err != nil || left < 1 {
		return "" // the engine reports it
	}
	last := at
	for left > 0 && last+1 < len(c.stops) && c.stops[last+1].isOwn {
		last++
		s := c.stops[last]
		if s.rule == nil || (s.phase == c.stops[at].phase && !c.removed[s.rule.ID]) {
			left--
		}
	}
	if left > 0 {
		c.warn(at, "skip:"+count+" reaches beyond your rules of this phase, but skips no built-in rule",
			"lower the number, or write skipAfter with a marker")
	}
	return c.jumpBehind(last)
}

// jumpBehind returns an action that skips all rules up to and including a stop.
func (c *confiner) jumpBehind(target int) string {
	name := "sluice-stop-" + strconv.Itoa(target)
	c.targets[c.stops[target].end] = name
	return "skipAfter:" + name
}

// removal takes 0 out of the ids that ctl:ruleRemoveById removes. For the engine, that is the id of all markers, and
// without them the first built-in skipAfter would skip all rules.
func (c *confiner) removal(at int, control string) string {
	ids, removes := strings.CutPrefix(strings.Trim(control, `"`), "ruleRemoveById=")
	ids, _, _ = strings.Cut(ids, ";")
	first, last, _ := strings.Cut(ids, "-")
	if !removes || !isZero(first) {
		return ""
	}
	last = cmp.Or(last, "0")
	if isZero(last) {
		c.warn(at, "ctl:"+control+" has no effect, because no rule has the id 0", "name the id of the rule to remove")
	}
	return "ctl:ruleRemoveById=1-" + last // the engine ignores the empty range 1-0
}

func isZero(text string) bool {
	n, err := strconv.Atoi(text)
	return err == nil && n == 0
}

func (c *confiner) warn(at int, message, hint string) {
	if len(c.warnings) == maxWarnings {
		return
	}
	r := c.stops[at].rule
	c.warnings = append(c.warnings, Warning{fmt.Sprintf("%s:%d: rule %d: %s", r.File, r.Line, r.ID, message), hint})
}
