package conf

import (
	"cmp"
	"math"
	"slices"
)

// effect says how a setting of a route differs from the top level, which applies without it. It may do both.
type effect uint8

const (
	tightens effect = 1 << iota
	loosens
)

// effectOf returns the effect of the setting f, which rt sets. It is 0 for settings that override nothing.
func (d *Document) effectOf(rt *Route, f field) effect {
	switch {
	case f.key == "waf":
		return rt.WAF.effectOn(&d.WAF)
	case f.key == "accept" && d.Accept != nil:
		return rt.Accept.effectOn(d.Accept)
	case f.key == "ip" && slices.ContainsFunc(rt.IP.Allow, d.WAF.IP.deniesPartOf):
		return tightens | loosens
	}
	return 0
}

func (l *IPLists) deniesPartOf(network Prefix) bool {
	return slices.ContainsFunc(l.Deny, func(denied Prefix) bool { return denied.Overlaps(network.Prefix) })
}

// wafRanks orders the values of mode, and those of over, by strictness.
var wafRanks = map[string]int{"off": 1, "pass": 1, "detect": 2, "deny": 3, "block": 3}

// rankOfAbsentOver is between pass and deny, because only texts are rejected without waf.limits.over.
const rankOfAbsentOver = 2

func (w *RouteWAF) effectOn(top *WAF) effect {
	e := effectOfLevel(wafRanks[w.Mode], wafRanks[top.Mode])
	e |= effectOfLevel(w.Paranoia, top.Paranoia)
	e |= effectOfBound(cmp.Or(w.Threshold, top.Threshold), top.Threshold)
	e |= effectOfLevel(w.Body, top.Limits.Body)
	e |= effectOfLevel(wafRanks[w.Over], cmp.Or(wafRanks[top.Limits.Over], rankOfAbsentOver))
	if w.Expects != "" {
		e |= loosens
	}
	if r := w.Responses; r != nil {
		e |= effectOfLevel(wafRanks[r.Mode], wafRanks[top.Responses.Mode])
		e |= effectOfBound(cmp.Or(r.Threshold, top.Responses.Threshold), top.Responses.Threshold)
		e |= effectOfLevel(r.Body, top.Responses.Body)
		e |= effectOfLevel(wafRanks[r.Over], wafRanks[top.Responses.Over])
	}
	return e
}

var encodingRanks = map[string]int{"any": 1, "utf8": 2}

func (a *Accept) effectOn(top *Accept) effect {
	e := effectOfBound(a.URL, top.URL)
	e |= effectOfBound(a.Header, top.Header)
	e |= effectOfBound(a.Arguments, top.Arguments)
	e |= effectOfBound(a.Depth, top.Depth)
	e |= effectOfLevel(encodingRanks[a.Encoding], encodingRanks[top.Encoding])
	if !within(a.ContentTypes, top.ContentTypes) {
		e |= loosens
	}
	if !within(top.ContentTypes, a.ContentTypes) {
		e |= tightens
	}
	return e
}

// effectOfLevel compares values of which the higher one is stricter. With 0, a route keeps that of the top level.
func effectOfLevel[T int | Size](own, top T) effect {
	switch {
	case own == 0 || own == top:
		return 0
	case own > top:
		return tightens
	}
	return loosens
}

// effectOfBound compares values of which the lower one is stricter. 0 is no bound.
func effectOfBound[T int | Size](own, top T) effect {
	return effectOfLevel(cmp.Or(top, math.MaxInt32), cmp.Or(own, math.MaxInt32))
}
