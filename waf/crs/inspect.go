package crs

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidwall/gjson"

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
	hasSlot  bool                      // has a slot of the gate
	timedOut bool                      // given up: there was no slot or no time
	entries  [prefilter.NumVars]amount // of a body, without arguments that we read ourselves
}

func newInspection(e *RuleSet) *inspection {
	return &inspection{e: e, scan: e.prefilter.NewScan()}
}

// mostPairs is the longest list that is kept for the next request, which must clear it.
const mostPairs = 2000

func (in *inspection) reset() {
	p := &in.parsed
	for _, list := range []*[]pair{&p.get, &p.post, &p.header, &p.cookies} {
		if *list = (*list)[:cap(*list)]; len(*list) > mostPairs {
			*list = nil
		}
		clear(*list)
		*list = (*list)[:0]
	}
	clear(p.parts)
	p.texts.reset()
	*p = parsed{get: p.get, post: p.post, header: p.header, cookies: p.cookies, parts: p.parts[:0], data: p.data[:0], texts: p.texts}
	in.keep, in.work, in.entries, in.timedOut = in.keep[:0], 0, [prefilter.NumVars]amount{}, false
	in.setting = setting{}
	in.scan.Reset()
}

// Inspect inspects a request. It does not keep it.
func (e *RuleSet) Inspect(r *Request, set *Settings) Verdict {
	var head prefilter.Fingerprint
	isHead := len(r.Body) == 0 && !set.Whole
	if isHead {
		if head = e.fingerprintOf(r, &set.Limits); e.cleanHeads.Has(head) {
			return Verdict{}
		}
	}
	in := e.scans.Get().(*inspection)
	v := in.inspectWithSlot(r, set)
	in.reset()
	e.scans.Put(in) // not after a panic, because the state is unknown then
	if isHead && !v.Engine && !v.Refused && set.Exceptions == nil && set.Expects == "" && r.Formats == nil {
		e.cleanHeads.Put(head) // it is clean for every route
	}
	return v
}

// fingerprintOf hashes all that the prefilter reads of a request without a body, and the limits for it.
func (e *RuleSet) fingerprintOf(r *Request, l *Limits) (f prefilter.Fingerprint) {
	f = e.cleanHeads.Add(f, -1-l.Work, r.Method, r.Target)
	f = e.cleanHeads.Add(f, math.MinInt+l.Arguments+l.NameLength<<20, r.Proto, r.Host)
	for name, values := range r.Header {
		for i, v := range values {
			f = e.cleanHeads.Add(f, i, name, v)
		}
	}
	return f
}

// inspectWithSlot inspects a request, and releases the slot of the gate even if the engine panics.
func (in *inspection) inspectWithSlot(r *Request, set *Settings) Verdict {
	in.gate, in.deadline = set.Gate, set.Gate.deadline()
	defer in.leave()
	v := in.inspect(r, set)
	if in.timedOut {
		return givenUp
	}
	if odd := in.parsed.ambiguity; odd != "" && len(v.Findings) == 0 {
		v.Refused, v.Exceeded = true, string(odd)
	}
	return v
}

// enter takes a slot if necessary, and reports whether the inspection may go on.
func (in *inspection) enter(w Waiter) bool {
	if !in.hasSlot && !in.timedOut {
		in.hasSlot = in.gate.enter(in.deadline, w)
		in.timedOut = !in.hasSlot
	}
	return !in.isLate()
}

func (in *inspection) leave() {
	if in.hasSlot {
		in.gate.leave()
		in.hasSlot = false
	}
}

// isLate reports whether the inspection is given up, and gives it up after the deadline.
func (in *inspection) isLate() bool {
	if !in.timedOut && !in.deadline.IsZero() {
		in.timedOut = time.Now().After(in.deadline)
	}
	return in.timedOut
}

// givenUp is the verdict when there was no slot or no time.
var givenUp = Verdict{Refused: true, Overload: true}

func (in *inspection) inspect(r *Request, set *Settings) Verdict {
	p, s := &in.parsed, in.scan
	in.budget = set.Limits.WorkFor(cmp.Or(r.Packed, len(r.Body)), len(r.Body))
	s.Limit = in.budget
	if len(r.Body) > 0 {
		p.kind = KindOf(first(r.Header["Content-Type"]))
	}
	if p.kind == KindNone && r.Header["Content-Encoding"] != nil && !in.e.profile.Web { // there is no inspected body to decode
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
	if p.kind == KindJSON {
		if repaired := repairJSON(r.Body); &repaired[0] != &r.Body[0] {
			whole := *r
			whole.Body, r = repaired, &whole
		}
	}
	if x := in.read(r, &set.Limits); x != "" {
		return Verdict{Refused: true, Exceeded: string(x)}
	}
	in.setting = settingOf(r, set, p.filename)
	if set.Whole || p.failed || p.ambiguity != "" {
		if !in.e.profile.Web && !p.failed && p.ambiguity == "" && p.kind != KindNone { // for the contexts of the arguments that the engine reads
			_, _ = in.readBody(r, set)
		}
		return in.run(r, set, nil)
	}
	p.prefilterHead(s, r, in.e.byContext)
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
	candidates, any := s.Candidates()
	if !any {
		return Verdict{}
	}
	if any = in.dropKnown(candidates, set); !any {
		return Verdict{}
	}
	return in.run(r, set, candidates)
}

// read reads the head, the parts of a body, and the alternative parsings.
func (in *inspection) read(r *Request, limits *Limits) limitName {
	p := &in.parsed
	if in.scan.Work += UnpackPrice*r.Packed + readPrice(r.Body, p.kind); in.scan.Exceeded() {
		return "work"
	}
	p.readHead(r)
	if len(r.Body) > 0 && len(r.Header["Content-Type"]) > 1 {
		p.ambiguity = "content_type" // some services use the first, others the last
	}
	switch p.kind {
	case KindMultipart:
		p.parts, p.form = readForm(p.parts, text(r.Body), first(r.Header["Content-Type"]), limits.Parts)
		if p.form == formBroken {
			p.ambiguity = "multipart"
		}
		if len(p.parts) > limits.Parts {
			return "parts"
		}
		for i := range p.parts {
			if len(p.parts[i].name) > limits.NameLength {
				return "name_length"
			}
		}
	case KindXML:
		if p.xml = readXML(text(r.Body), true); p.xml.broken && !in.e.profile.Web {
			if doc := readXML(olderXML(text(r.Body)), false); !doc.broken {
				p.xml, p.ownParsing = doc, true
			}
		}
	}
	if !in.e.profile.Web {
		p.post = p.appendFileNames(p.post)
		p.numAlternatives = len(p.post)
	}
	if !in.e.secondOpinion {
		return ""
	}
	var x limitName
	p.post, x = p.alternativeParsings(p.post, r, limits, in.e.textsOnly)
	if in.e.whole && (p.kind == KindForm || p.kind == KindText) {
		p.post = p.texts.appendRivals(p.post, text(r.Body))
	}
	p.numAlternatives = len(p.post)
	if x == "" && len(p.get)+len(p.post) > limits.Arguments {
		return "arguments"
	}
	return x
}

func first(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// prefilterArgs checks arguments with the prefilter. keep records which may match; it is nil for arguments of the
// query.
func (in *inspection) prefilterArgs(v prefilter.Var, args []pair, set *Settings, keep []bool) {
	defer in.scan.View(inFull)
	for i := range args {
		if i%64 == 63 && in.isLate() {
			return // the caller sees that it was given up
		}
		a := &args[i]
		data, kind := keep != nil && in.parsed.isData(i), in.setting.key(a.name)<<1
		if data {
			kind |= 1
		}
		entry, clearly, hashed := in.scan.Known(v, kind, a.name, a.value)
		if !clearly {
			key := lower(a.name)
			value, name := in.contextsOf(a, data)
			except := set.Exceptions.of(key)
			text := a.value
			if in.e.byContext {
				text = withoutTail(text)
			}
			clearly = in.prefilterOne(v, value, key, text, except)
			clearly = in.prefilterOne(v+1, name, key, a.name, except) && clearly
			if clearly && hashed && except == nil && !in.scan.Exceeded() {
				in.e.prefilter.Remember(entry)
			}
		}
		if keep != nil {
			keep[i] = !clearly
		}
	}
}

func (in *inspection) prefilterOne(v prefilter.Var, context int, key, text string, except []bool) (clearly bool) {
	in.scan.View(context)
	if except != nil {
		return in.scan.ValueExcept(v, key, text, except)
	}
	return in.scan.Value(v, key, text)
}

// contextsOf returns the contexts of an argument's value and name. data: it is from JSON.
func (in *inspection) contextsOf(a *pair, data bool) (value, name int) {
	if !in.e.byContext {
		return inFull, inFull
	}
	return in.setting.contextOf(a, data), contextOfName(a, data)
}

// contextOfText returns the context of a text in XML, by its index.
func (in *inspection) contextOfText(i int) int {
	if !in.e.byContext {
		return inFull
	}
	doc := &in.parsed.xml
	if in.setting.meaningOf(lower(doc.elements[i]), doc.texts[i]) == meansSecret {
		return inSecret
	}
	return contextOfMember("", doc.texts[i])
}

// lower is strings.ToLower without a cost for texts in lower case.
func lower(s string) string {
	for i := 0; i < len(s); i++ {
		if c := s[i]; 'A' <= c && c <= 'Z' || c >= 0x80 {
			return strings.ToLower(s)
		}
	}
	return s
}

// readBody reads a body and checks its values with the prefilter. complete is false when the engine must read the
// whole body.
func (in *inspection) readBody(r *Request, set *Settings) (x limitName, complete bool) {
	p, s := &in.parsed, in.scan
	body := text(r.Body)
	s.Value(prefilter.BodyProcessor, "", processors[p.kind])
	switch p.kind {
	case KindJSON:
		return in.readJSON(body, &set.Limits)
	case KindForm, KindText:
		p.body = body
		if p.kind == KindText && in.e.byContext && !mayBeForm(first(r.Header["Content-Type"]), body) {
			p.ownParsing = true
			return in.readText(body, MediaOf(first(r.Header["Content-Type"])), &set.Limits)
		}
		p.post = p.texts.appendQuery(p.post, body)
		s.Value(prefilter.Body, "", body)
		s.Value(prefilter.BodyLength, "", strconv.Itoa(len(body)))
	case KindXML:
		if p.xml.broken {
			return "", false
		}
		for i, text := range p.xml.texts {
			s.View(in.contextOfText(i))
			in.value(prefilter.XMLText, "", text)
		}
		s.View(inFull)
		for _, text := range p.xml.attributes {
			in.value(prefilter.XMLAttribute, "", text)
		}
	case KindMultipart:
		if p.form == formClear {
			in.prefilterParts()
			break
		}
		if !in.enter(r.Waiter) {
			return "", false // the caller sees that it was given up
		}
		return "", in.readByEngine(r)
	}
	return "", true
}

// readJSON lists the values of a document, or of a sequence of them. complete is false when the engine must read the
// whole body.
func (in *inspection) readJSON(body string, limits *Limits) (x limitName, complete bool) {
	p := &in.parsed
	switch {
	case strings.HasPrefix(body, recordSeparator):
		p.ownParsing = true
		x = in.readDocuments(strings.SplitSeq(body, recordSeparator), limits)
	case gjson.Valid(body):
		if p.post, p.numbers, x = p.texts.flattenJSON(p.post, body, limits, in.e.textsOnly); x == "arguments" {
			return "", false // the engine reports it
		}
	case in.e.profile.Web:
		return "", false
	default: // the service reports the error
		p.ownParsing = true
		p.post = appendBroken(p.post, body)
	}
	p.data = append(p.data, span{p.numAlternatives, len(p.post)})
	return x, true
}

// readDocuments lists the values of several texts of JSON.
func (in *inspection) readDocuments(documents iter.Seq[string], limits *Limits) (x limitName) {
	p := &in.parsed
	for one := range documents {
		if one = strings.TrimSpace(one); !gjson.Valid(one) {
			p.post = appendBroken(p.post, one)
			continue
		}
		if _, deep := measureJSON(bytesOf(one), limits.Depth, true); deep != nil {
			return "depth"
		}
		var n int
		p.post, n, x = p.texts.flattenJSON(p.post, one, limits, in.e.textsOnly)
		if p.numbers += n; x != "" || len(p.post)-p.numbers > limits.Arguments {
			return cmp.Or(x, "arguments")
		}
	}
	return ""
}

// readText lists the values of a body that is not a form: lines of JSON, or a text.
func (in *inspection) readText(body, media string, limits *Limits) (x limitName, complete bool) {
	p, s := &in.parsed, in.scan
	s.View(inCode)
	s.Value(prefilter.Body, "", body)
	s.View(inFull)
	s.Value(prefilter.BodyLength, "", strconv.Itoa(len(body)))
	switch {
	case !isTextType(media) && (strings.IndexByte(body, 0) >= 0 || !utf8.ValidString(body)): // not a text
		return "", true
	case isJSON(strings.TrimSpace(body)): // alternativeParsings lists it
	case strings.Contains(media, "json"):
		if x := in.readDocuments(strings.Lines(strings.ReplaceAll(body, recordSeparator, " ")), limits); x != "" {
			return x, true
		}
	case strings.HasSuffix(media, "graphql"):
		p.post = append(p.post, pair{"query", body})
	default:
		p.post = append(p.post, pair{"body", body})
	}
	if media != "text/plain" {
		p.data = append(p.data, span{p.numAlternatives, len(p.post)})
	}
	return "", true
}

// mayBeForm reports whether a service may read a body of another type as a form: it begins with a name and a value.
// A text type with a format of its own is never a form.
func mayBeForm(contentType, body string) bool {
	media := MediaOf(contentType)
	if media != "text/plain" && isTextType(media) || media != "" && !utf8.ValidString(body) {
		return false
	}
	name, _, found := strings.Cut(body, "=")
	return found && !strings.ContainsAny(name, " \r\n\t<{\x00")
}

func isTextType(media string) bool {
	major, minor, _ := strings.Cut(media, "/")
	return major == "text" || textTypes[minor]
}

// value checks what the engine reads of a body itself.
func (in *inspection) value(v prefilter.Var, key, text string) {
	in.entries[v].add(text)
	in.scan.Value(v, key, text)
}

// prefilterParts checks the parts of a form as the engine would read them. Its fields become arguments.
func (in *inspection) prefilterParts() {
	p := &in.parsed
	for i := range p.parts {
		t := &p.parts[i]
		key := lower(t.name)
		for _, line := range t.head {
			in.value(prefilter.PartHeader, key, line)
		}
		in.value(prefilter.MultipartName, key, t.name)
		if t.filename == "" {
			p.post = append(p.post, pair{t.name, t.value})
			continue
		}
		in.value(prefilter.MultipartFilename, key, t.filename)
		in.value(prefilter.File, "", t.filename)
		in.value(prefilter.FileName, "", t.name)
	}
}

// dropKnown removes candidates that are excepted, and those for which the engine found before that they do not
// match the same inputs. It reports whether any are left.
func (in *inspection) dropKnown(candidates []bool, set *Settings) (any bool) {
	for i, c := range candidates {
		if !c || in.e.remove[i] == 0 {
			continue
		}
		if set.Exceptions.rule(i) {
			candidates[i] = false
			continue
		}
		if f, ok := in.fingerprint(i); ok && in.e.prefilter.Known(f) {
			candidates[i] = false
			continue
		}
		any = true
	}
	return any
}

// fingerprint hashes all inputs of a rule. It returns false if they are unknown or not in the head.
func (in *inspection) fingerprint(rule int) (f prefilter.Fingerprint, ok bool) {
	inputs := in.e.prefilter.Inputs(rule)
	if inputs == nil {
		return f, false
	}
	p := &in.parsed
	// Begin with the rule itself. Otherwise all rules without inputs would have the same hash.
	f = in.e.prefilter.Add(f, rule, len(inputs), "", "")
	for n, input := range inputs {
		add := func(name, value string) { f = in.e.prefilter.Add(f, rule, n, name, value) }
		switch input.Name {
		case "REQUEST_HEADERS", "REQUEST_HEADERS_NAMES":
			for _, h := range p.header {
				if key := lowerName(h.name); input.Key == "" || input.Key == key {
					if input.Name == "REQUEST_HEADERS_NAMES" {
						add(key, h.name)
					} else {
						add(key, h.value)
					}
				}
			}
		case "REQUEST_LINE":
			add("", p.line)
		case "REQUEST_URI", "REQUEST_URI_RAW", "REQUEST_FILENAME", "REQUEST_BASENAME", "QUERY_STRING":
			add("", p.raw)
		case "REQUEST_METHOD", "REQUEST_PROTOCOL":
			add(p.method, p.proto)
		default:
			return f, false
		}
	}
	return f, true
}
