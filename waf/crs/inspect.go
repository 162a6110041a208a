package crs

import (
	"cmp"
	"maps"
	"time"

	"sluice/waf/prefilter"
)

// Settings are the inspection settings of one route.
type Settings struct {
	Threshold  int // anomaly score from which a request is refused
	Limits     Limits
	Exceptions *Exceptions // nil: none
	Gate       *Gate       // nil: only the work is bounded
	// Expects is the query language that the service speaks: sql, influxql, promql, logql, or "".
	Expects string
	// FreeText hides the body from all rules, except the names of its files.
	FreeText bool
	// Whole runs the engine with all rules for every request, without the prefilter. It is for comparisons.
	Whole bool
}

// Verdict is the outcome of an inspection.
type Verdict struct {
	Refused  bool
	Exceeded string // the limit that the request exceeds, or ""
	Overload bool   // given up because there was no slot or no time; the request is not inspected
	Score    int    // anomaly score; 0 when the engine did not run
	Findings []Finding
	Engine   bool // the engine ran
	// LongText says that a long text in the body has caused the verdict, so that [Settings.FreeText] may be the cure.
	LongText bool
	// Request is a copy of a request that is refused with findings. [RuleSet.Inspect] leaves it to its caller.
	Request *Request
}

// inspection has the buffers and the state of one inspection.
type inspection struct {
	e        *RuleSet
	scan     *prefilter.Scan
	parsed   parsed
	setting  setting
	keep     []bool // by index in parsed.post: a rule may match
	work     int    // see DefaultWork
	budget   int    // for work
	gate     *Gate
	deadline time.Time                 // when it must end; zero: never
	freeSlot func()                    // nil: it has no slot of the gate
	timedOut bool                      // given up: there was no slot or no time
	entries  [prefilter.NumVars]amount // of a body, without arguments that we read ourselves
}

// mostPairs is the longest list that is kept for the next request.
const mostPairs = 8192

func (in *inspection) reset() {
	p := &in.parsed
	for _, list := range []*[]pair{&p.get, &p.post, &p.header, &p.cookies} {
		clear(*list)
		*list = (*list)[:0]
		if cap(*list) > mostPairs {
			*list = nil
		}
	}
	clear(p.parts)
	p.texts.reset()
	*in = inspection{e: in.e, scan: in.scan, keep: in.keep[:0], parsed: parsed{
		get: p.get, post: p.post, header: p.header, cookies: p.cookies,
		parts: p.parts[:0], data: p.data[:0], texts: p.texts,
	}}
	in.scan.Reset()
}

// Inspect inspects a request. It does not keep it.
func (s *RuleSet) Inspect(r *Request, set *Settings) Verdict {
	if set.FreeText && len(r.Body) > 0 {
		r = withoutText(r, &set.Limits)
	}
	head, mayRecur := s.recurringHead(r, set)
	if mayRecur && s.prefilter.Cache.Has(head) {
		return Verdict{}
	}
	v := s.guarded(set, func(in *inspection) Verdict {
		v := in.inspect(r, set)
		if odd := in.parsed.ambiguity; odd != "" && len(v.Findings) == 0 {
			v.Refused, v.Exceeded = true, string(odd)
		}
		return v
	})
	if v.Exceeded == "work" {
		v.LongText = !set.FreeText && isMostlyBody(r)
	}
	if mayRecur && !v.Engine && !v.Refused && set.Exceptions == nil && set.Expects == "" && r.Formats == nil {
		s.prefilter.Cache.Put(head) // it is clean for every route
	}
	return v
}

// guarded runs an inspection within the time of the gate, and releases its slot even if the engine panics.
func (s *RuleSet) guarded(set *Settings, inspect func(*inspection) Verdict) Verdict {
	in := s.scans.Get().(*inspection)
	in.gate, in.deadline = set.Gate, set.Gate.deadline()
	v := func() Verdict {
		defer in.leave()
		return inspect(in)
	}()
	if in.timedOut {
		v = givenUp
	}
	in.reset()
	s.scans.Put(in) // not after a panic, because the state is unknown then
	return v
}

func (in *inspection) inspect(r *Request, set *Settings) Verdict {
	p, s := &in.parsed, in.scan
	if in.e.byContext && in.e.textsOnly && uploadsBlob(r) { // the operator's rules may be about any body
		head := *r
		head.Body, r = nil, &head
	}
	in.budget = set.Limits.WorkFor(cmp.Or(r.Packed, len(r.Body)), len(r.Body))
	s.Limit = in.budget
	s.Caller = r.Caller
	p.texts.empties.exceptions = set.Exceptions
	p.contentType = r.Header.Get("Content-Type")
	if len(r.Body) > 0 {
		p.kind = KindOf(p.contentType)
	}
	if p.kind == KindNone && r.Header["Content-Encoding"] != nil && !in.e.profile.Web { // no inspected body has it
		plain := *r
		plain.Header = maps.Clone(r.Header)
		delete(plain.Header, "Content-Encoding")
		r = &plain
	}
	if x := set.Limits.structure(r, p.kind, !in.e.profile.Web); x != "" {
		return Verdict{Refused: true, Exceeded: string(x)}
	}
	if len(r.Body) > heavyBody && !in.enter(r.Waiter) {
		return givenUp
	}
	r = repaired(r, p.kind, &set.Limits)
	if x := in.read(r, &set.Limits); x != "" {
		return Verdict{Refused: true, Exceeded: string(x)}
	}
	in.setting = settingOf(r, set, p)
	if p.kind == KindXML && in.e.profile.Second {
		in.joinXML()
	}
	if set.Whole || p.failed || p.ambiguity != "" {
		if !in.e.profile.Web && !p.failed && p.ambiguity == "" && p.kind != KindNone {
			_, _ = in.readBody(r, set) // for the contexts of the arguments that the engine reads
		}
		return in.run(r, set, nil)
	}
	in.prefilterHead(r)
	in.prefilterArgs(prefilter.ArgGet, p.get, set, nil)
	if p.kind != KindNone {
		if x, complete := in.readBody(r, set); x != "" {
			return Verdict{Refused: true, Exceeded: string(x)}
		} else if !complete {
			return in.run(r, set, nil)
		}
	}
	if x := set.Limits.arguments(p); x != "" {
		return Verdict{Refused: true, Exceeded: string(x)}
	}
	in.keep = append(in.keep, make([]bool, len(p.post))...)
	in.prefilterArgs(prefilter.ArgPost, p.post, set, in.keep)
	if s.Exceeded() {
		return Verdict{Refused: true, Exceeded: "work"}
	}
	in.work = s.Work
	if candidates, any := s.Candidates(); any && in.dropKnown(candidates, set) {
		return in.run(r, set, candidates)
	}
	return Verdict{}
}

// repaired returns a request whose body the engine's parsers read as services do. Usually that is r itself.
func repaired(r *Request, kind Kind, limits *Limits) *Request {
	var body []byte
	switch kind {
	case KindJSON:
		body = repairJSON(r.Body)
	case KindXML:
		body = repairXML(r.Body)
	case KindMultipart:
		return withBundleAsForm(r, limits)
	}
	if body == nil || &body[0] == &r.Body[0] {
		return r
	}
	changed := *r
	changed.Body = body
	return &changed
}

// prefilterArgs checks arguments with the prefilter. keep records which may match; it is nil for arguments of the
// query.
func (in *inspection) prefilterArgs(v prefilter.Var, args []pair, set *Settings, keep []bool) {
	defer in.scan.View(inFull)
	for i := range args {
		if i%64 == 63 && in.isLate() {
			return // the caller sees that it was given up
		}
		clear := in.prefilterArg(v, &args[i], keep != nil && in.parsed.isData(i), set.Exceptions)
		if keep != nil {
			keep[i] = !clear
		}
	}
}

// prefilterArg reports whether no rule can match the value or the name of an argument. data: it is from JSON.
func (in *inspection) prefilterArg(v prefilter.Var, a *pair, data bool, exceptions *Exceptions) (clear bool) {
	s := in.scan
	check := func(v prefilter.Var, text string) bool {
		key := in.parsed.texts.lower(a.name)
		return s.ValueExcept(v, key, text, exceptions.of(key))
	}
	if !in.e.byContext {
		clear = check(v, a.value)
		return check(v+1, a.name) && clear
	}
	s.View(widestContext(a, data))
	clear = s.Clear(v, a.value)
	if !clear {
		s.View(in.setting.contextOf(a, data))
		beginning := withoutTail(a.value)
		clear = check(v, beginning)
		if len(beginning) < len(a.value) && len(in.e.profile.Rules) > 0 { // the operator's rules may look for any text
			s.View(operatorsView)
			key := in.parsed.texts.lower(a.name)
			clear = s.ValueAgain(v, key, a.value, exceptions.of(key)) && clear
		}
	}
	s.View(contextOfName(a, data))
	return (s.Clear(v+1, a.name) || check(v+1, a.name)) && clear
}

// prefilterHead checks the values of the head with the prefilter, in groups that change together.
func (in *inspection) prefilterHead(r *Request) {
	p, s := &in.parsed, in.scan
	if f := in.e.groupOf(r, methodGroup, r.Method, r.Proto); !s.Recall(f, len(r.Method)) {
		s.Value(prefilter.Method, "", r.Method)
		s.Value(prefilter.Protocol, "", r.Proto)
		s.Remember(f)
	}
	if f := in.e.lineOf(r); !s.Recall(f, len(p.line)) {
		s.Value(prefilter.Line, "", p.line)
		s.Value(prefilter.URI, "", p.uri)
		s.Value(prefilter.URIRaw, "", p.raw)
		s.Value(prefilter.Query, "", p.query)
		s.Remember(f)
	}
	if f := in.e.groupOf(r, pathGroup, p.filename); !s.Recall(f, len(p.filename)) {
		s.Value(prefilter.Filename, "", p.filename)
		s.Value(prefilter.Basename, "", p.basename)
		s.Remember(f)
	}
	for _, h := range p.header {
		if f := in.e.groupOf(r, fieldGroup, h.name, h.value); !s.Recall(f, len(h.name)+len(h.value)) {
			key := p.texts.lower(h.name)
			s.Value(prefilter.Header, key, h.value)
			s.Value(prefilter.HeaderName, key, h.name)
			s.Remember(f)
		}
	}
	if k := KindOf(p.contentType); p.kind == KindNone && (k == KindForm || k == KindMultipart) {
		s.Value(prefilter.BodyProcessor, "", processors[k]) // the engine selects the processor by the type only
	}
	for _, c := range p.cookies {
		key := p.texts.lower(c.name)
		if in.e.byContext {
			s.View(contextOfCookie(c.value))
		}
		s.Value(prefilter.Cookie, key, c.value)
		s.View(inFull)
		s.Value(prefilter.CookieName, key, c.name)
	}
}
