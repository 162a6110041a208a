package crs

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"sluice/waf/seclang"
)

// amends reports whether a directive changes existing rules. The engine applies it when it reads it, and the
// operator's files come before the rules that they change. So it is removed from the file and repeated after all
// rules.
func amends(d seclang.Directive) bool { return amending.has(d.Name) }

var amending = set("secruleremovebyid secruleremovebytag secruleremovebymsg secruleupdatetargetbyid")

// amendment is such a directive, parsed.
type amendment struct {
	seclang.Directive
	targets string   // to exclude; "": remove the whole rule
	ids     [][2]int // first and last id of each range
	tag     string
	message string
}

func parseAmendment(d seclang.Directive) (a amendment, err error) {
	a.Directive = d
	args := strings.TrimSpace(d.Args)
	switch d.Name {
	case "secruleremovebytag":
		a.tag = strings.Trim(args, `"`)
		return a, nil
	case "secruleremovebymsg":
		a.message = strings.Trim(args, `"`)
		return a, nil
	case "secruleupdatetargetbyid":
		i := strings.LastIndexByte(args, ' ')
		args, a.targets = args[:max(i, 0)], strings.Trim(args[i+1:], `"`)
		targets, err := seclang.ParseTargets(a.targets)
		if err != nil || slices.ContainsFunc(targets, func(t seclang.Target) bool { return !t.Exclude }) {
			return a, fmt.Errorf("%s:%d: %s may only exclude variables (!ARGS:x), not add them", d.File, d.Line, d.Name)
		}
	}
	for _, one := range strings.Fields(strings.ReplaceAll(args, `"`, "")) {
		first, last, isRange := strings.Cut(one, "-")
		if !isRange {
			last = first
		}
		from, err := strconv.Atoi(first)
		to, err2 := strconv.Atoi(last)
		if err != nil || err2 != nil || from > to {
			return a, fmt.Errorf("%s:%d: %q is not the id of a rule, or a range of ids", d.File, d.Line, one)
		}
		a.ids = append(a.ids, [2]int{from, to})
	}
	if len(a.ids) == 0 {
		return a, fmt.Errorf("%s:%d: %s names no rule", d.File, d.Line, d.Name)
	}
	return a, nil
}

// names reports whether the amendment applies to a rule.
func (a *amendment) names(r *seclang.Rule) bool {
	if a.tag != "" && slices.Contains(r.Values("tag"), a.tag) {
		return true
	}
	if a.message != "" && slices.Contains(r.Values("msg"), a.message) {
		return true
	}
	return slices.ContainsFunc(a.ids, func(n [2]int) bool { return n[0] <= r.ID && r.ID <= n[1] })
}

// amend excludes the targets of the amendments from the rules, and adds the rules that they remove to removed. It
// returns the directives that do the first for the engine.
func amend(rules []*seclang.Rule, list []amendment, removed map[int]bool) string {
	var out strings.Builder
	for _, r := range rules {
		for i := range list {
			a := &list[i]
			switch {
			case !a.names(r):
			case a.targets == "":
				removed[r.ID] = true
			default:
				fmt.Fprintf(&out, "SecRuleUpdateTargetById %d \"%s\"\n", r.ID, a.targets)
				targets, _ := seclang.ParseTargets(a.targets) // parsed without an error before
				r.Targets = append(r.Targets, targets...)
			}
		}
		// For each request, the engine appends exclusions to the rule's own list. If the list has spare capacity,
		// two requests write to the same memory. So the list is filled up with copies.
		excluded := make(map[string]int) // by variable: how many entries the rule excludes
		for _, t := range r.Targets {
			if t.Exclude {
				excluded[t.Name]++
			}
		}
		for _, t := range r.Targets {
			n := excluded[t.Name]
			if !t.Exclude || n < 3 || strings.Contains(t.Key, " ") {
				continue
			}
			for range 1<<bits.Len(uint(n-1)) - n {
				fmt.Fprintf(&out, "SecRuleUpdateTargetById %d \"%s\"\n", r.ID, t)
			}
			excluded[t.Name] = 0
		}
	}
	return out.String()
}

// textOf returns the text of an operator's directives for the engine. markers has the names of markers to add, by the
// directive that they follow.
func textOf(ds []seclang.Directive, markers map[place]string) string {
	var b strings.Builder
	for _, d := range ds {
		b.WriteString(withOwnPhrases(d.Raw) + "\n")
		if name := markers[place{d.File, d.Line}]; name != "" {
			b.WriteString("SecMarker " + name + "\n")
		}
	}
	return b.String()
}
