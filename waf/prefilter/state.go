package prefilter

import (
	"iter"
	"slices"
	"strings"

	"sluice/waf/seclang"
)

// constants returns the transaction variables that have the same value in every request: an action without a
// condition sets them, or one whose condition is that they are not set.
func constants(rules []*seclang.Rule, src Source) map[string]string {
	out := make(map[string]string)
	changing := make(map[string]bool)
	for _, name := range src.Overridden {
		changing[name] = true
	}
	for _, r := range rules {
		for i, l := range r.Links() {
			for _, v := range l.Values("setvar") {
				name, value, _ := strings.Cut(v, "=")
				name, isTX := strings.CutPrefix(strings.ToLower(strings.TrimSpace(name)), "tx.")
				if !isTX {
					continue
				}
				def := len(l.Targets) == 1 && l.Targets[0].Count && l.Targets[0].Name == "TX" &&
					strings.EqualFold(l.Targets[0].Key, name) && l.Op.Name == "eq" && l.Op.Arg == "0" && !l.Op.Negated
				fixed := len(r.Chain) == 0 && i == 0 && (len(l.Targets) == 0 || def) &&
					value != "" && value[0] != '+' && value[0] != '-' && !strings.Contains(name, "%{")
				if fixed {
					value, fixed = expand(value, func(n string) (string, bool) {
						v, ok := out[n]
						return v, ok && !changing[n]
					})
				}
				switch _, set := out[name]; {
				case !fixed:
					changing[name] = true
				case !def || !set:
					out[name] = value
				}
			}
		}
	}
	for name := range changing {
		delete(out, name)
	}
	return out
}

func (c *compiler) constant(name string) (string, bool) { v, ok := c.constants[name]; return v, ok }

func (c *compiler) collectSetters(r *seclang.Rule, index int) {
	for _, l := range r.Links() {
		for _, v := range l.Values("setvar") {
			name, _, _ := strings.Cut(v, "=")
			name, isTX := strings.CutPrefix(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(name)), "!"), "tx.")
			if !isTX {
				continue
			}
			static, _, macro := strings.Cut(name, "%{")
			c.settersOf = append(c.settersOf, setter{name: static, prefix: macro, index: index})
		}
	}
}

// settersFor returns the rules that may set a target's variable.
func (c *compiler) settersFor(t seclang.Target) []int {
	key := strings.ToLower(t.Key)
	if t.Regex { // only the prefix of the names is known
		key = strings.TrimPrefix(key, "^")
		if i := strings.IndexAny(key, `.*+?()[]{}\|$`); i >= 0 {
			key = key[:i]
		}
	}
	var out []int
	for _, s := range c.settersOf {
		sharesPrefix := strings.HasPrefix(key, s.name) || strings.HasPrefix(s.name, key)
		if key == "" || s.maySet(key) || (t.Regex && sharesPrefix) {
			out = append(out, s.index)
		}
	}
	return out
}

// isCapture reports whether a transaction variable has a group that a pattern has matched.
func isCapture(name string) bool { return name != "" && strings.Trim(name, "0123456789") == "" }

// inputs returns the variables of the request on which a link depends, and the transaction variables that it reads.
func (c *compiler) inputs(l *seclang.Rule) (out []Input, reads []seclang.Target, ok bool) {
	for _, t := range l.Targets {
		switch {
		case t.Exclude:
		case t.Name == "TX":
			reads = append(reads, t)
		case strings.HasPrefix(t.Name, "MATCHED_VAR"): // of this chain
		case c.varsOf(t.Name) == nil || t.Regex:
			return nil, nil, false
		default:
			out = append(out, Input{t.Name, strings.ToLower(t.Key)})
		}
	}
	for macro := range macrosOf(l.Op.Arg) {
		name, isTX := strings.CutPrefix(strings.ToLower(macro), "tx.")
		if !isTX {
			return nil, nil, false
		}
		reads = append(reads, seclang.Target{Name: "TX", Key: name})
	}
	return out, reads, true
}

// macrosOf returns what stands between %{ and } in a text.
func macrosOf(s string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for {
			_, rest, _ := strings.Cut(s, "%{")
			name, rest, found := strings.Cut(rest, "}")
			if !found || !yield(name) {
				return
			}
			s = rest
		}
	}
}

// closed reports whether a rule depends on no other rule: the transaction variables that it reads are constants,
// its own captures, or set only by itself.
func (c *compiler) closed(index int, reads []seclang.Target) bool {
	for _, t := range reads {
		name := strings.ToLower(t.Key)
		if _, fixed := c.constants[name]; !t.Regex && (fixed || isCapture(name)) {
			continue
		}
		byOthers := slices.ContainsFunc(c.settersFor(t), func(setter int) bool { return setter != index })
		overridden := !t.Regex && slices.Contains(c.src.Overridden, name)
		if byOthers || overridden {
			return false
		}
	}
	return true
}
