package crs

import (
	"bytes"

	"sluice/waf/prefilter"
)

// UnpackPrice is the longest time for decompressing a byte, in nanoseconds. The worst case is a text of many small
// blocks that bring their own tables and contain nothing (BenchmarkDecode in package proxy/body).
const UnpackPrice = 150

// readPrice returns the cost of reading a body, see DefaultWork. For a multipart form, it is little more than a
// search for the boundaries.
func readPrice(body []byte, kind Kind) int {
	switch kind {
	case KindMultipart:
		return len(body)
	case KindXML:
		return 20*len(body) + 400*bytes.Count(body, []byte{'<'}) + 100*bytes.Count(body, []byte{'&'})
	}
	return 10 * len(body)
}

// The engine's cost for each byte that it checks, see DefaultWork.
const (
	rulePrice      = 144    // with one rule
	rulePart       = 0.375  // for each instruction of its pattern
	entryPrice     = 1200   // for each entry
	ruleEntryPrice = 480    // for each entry and rule
	headPrice      = 3600   // of a head, with all rules
	rawPrice       = 36_000 // of an invalid target, which many rules use as arguments
	brokePrice     = 36     // of an invalid body
)

// formPrice returns the engine's cost of reading a form. It writes files to disk.
func formPrice(parts, bytes int) int { return 100_000*parts + 12*bytes }

// cost returns the total work of a request for which the engine runs: each candidate checks each remaining
// argument, with a slower pattern matcher than ours. Without candidates, all rules check the head. They check the
// body only if the target is invalid; an invalid body is refused without a check.
func (in *inspection) cost(r *Request, candidates []bool) int {
	p := &in.parsed
	fields := 0
	for _, h := range p.header {
		fields += len(h.name) + len(h.value)
	}
	if candidates == nil {
		work := in.scan.Work + headPrice*(len(r.Target)+fields/4)
		if p.failed {
			work += (rawPrice - headPrice) * len(r.Target)
		}
		if p.failed || p.ambiguity != "" {
			return work + headPrice*len(r.Body)
		}
		return work + brokePrice*len(r.Body)
	}
	amounts := in.amounts()
	total := 0
	if p.kind == KindMultipart && p.form != formClear {
		total = formPrice(len(p.parts), len(r.Body))
	}
	for _, a := range amounts {
		total += entryPrice * a.entries
	}
	for i, c := range candidates {
		if !c || in.e.remove[i] == 0 {
			continue
		}
		checkedVars := in.e.prefilter.CheckedVars(i)
		price := rulePrice + int(rulePart*float64(in.e.prefilter.PatternSize(i)))
		for v, a := range amounts {
			if checkedVars.Has(prefilter.Var(v)) {
				total += price*a.bytes + ruleEntryPrice*a.entries
			}
		}
	}
	return in.scan.Work + total
}

// amount is the size of a part of a request.
type amount struct{ entries, bytes int }

func (a *amount) add(text string) {
	a.entries++
	a.bytes += len(text)
}

// amounts returns how much of each part of the request the engine gets.
func (in *inspection) amounts() [prefilter.NumVars]amount {
	p, out := &in.parsed, in.entries
	for _, v := range []prefilter.Var{
		prefilter.URI, prefilter.URIRaw, prefilter.Filename, prefilter.Basename, prefilter.Line, prefilter.Query,
	} {
		out[v].add(p.raw)
	}
	list := func(name, value prefilter.Var, pairs []pair) {
		for _, one := range pairs {
			out[name].add(one.name)
			out[value].add(one.value)
		}
	}
	list(prefilter.HeaderName, prefilter.Header, p.header)
	list(prefilter.CookieName, prefilter.Cookie, p.cookies)
	list(prefilter.ArgGetName, prefilter.ArgGet, p.get)
	all := in.e.whole || in.e.prefilter.ArgumentsMatter()
	for i := range p.post {
		if all || in.keep[i] {
			list(prefilter.ArgPostName, prefilter.ArgPost, p.post[i:i+1])
		}
	}
	out[prefilter.Body].bytes += len(p.body)
	return out
}
