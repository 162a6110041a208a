package prefilter

import (
	"slices"
	"strings"

	"sluice/waf/seclang"
)

// Var is a part of a request or response whose values are checked.
type Var uint8

// The parts of a request, followed by those of a response. The names of entries are parts of their own.
const (
	ArgGet Var = iota
	ArgGetName
	ArgPost
	ArgPostName
	Cookie
	CookieName
	Header
	HeaderName
	URI
	URIRaw
	Filename
	Basename
	Line
	Method
	Protocol
	Query
	Body
	BodyLength
	BodyProcessor
	BodyError
	File
	FileName
	PartHeader
	XMLText
	XMLAttribute
	StrictError
	MultipartFilename
	MultipartName
	ResponseStatus
	ResponseProtocol
	ResponseHeader
	ResponseHeaderName
	ResponseType
	ResponseLength
	ResponseBody
	NumVars
)

// initial has the values of single variables before the engine reads a body. Rules of the first phases see them,
// and all rules do if there is no body.
var initial = map[Var]string{
	Body: "", BodyLength: "0", BodyProcessor: "", BodyError: "0", StrictError: "", ResponseBody: "", ResponseLength: "",
}

// Vars is a set of parts.
type Vars uint64

// Has reports whether v is in the set.
func (s Vars) Has(v Var) bool { return s>>v&1 != 0 }

// inViews are the parts for which views select rules.
const inViews Vars = 1<<ArgGet | 1<<ArgGetName | 1<<ArgPost | 1<<ArgPostName | 1<<Cookie | 1<<Body | 1<<XMLText |
	1<<XMLAttribute

// inBody reports whether v has entries from a request's body.
func (v Var) inBody() bool {
	return slices.Contains([]Var{
		ArgPost, ArgPostName, File, FileName, PartHeader, XMLText, XMLAttribute, MultipartFilename, MultipartName,
	}, v)
}

// variables has the parts for each variable of the rule language.
var variables = map[string][]Var{
	"ARGS": {ArgGet, ArgPost}, "ARGS_GET": {ArgGet}, "ARGS_POST": {ArgPost},
	"ARGS_NAMES": {ArgGetName, ArgPostName}, "ARGS_GET_NAMES": {ArgGetName}, "ARGS_POST_NAMES": {ArgPostName},
	"REQUEST_COOKIES": {Cookie}, "REQUEST_COOKIES_NAMES": {CookieName},
	"REQUEST_HEADERS": {Header}, "REQUEST_HEADERS_NAMES": {HeaderName},
	"REQUEST_URI": {URI}, "REQUEST_URI_RAW": {URIRaw}, "REQUEST_FILENAME": {Filename}, "REQUEST_BASENAME": {Basename},
	"REQUEST_LINE": {Line}, "REQUEST_METHOD": {Method}, "REQUEST_PROTOCOL": {Protocol}, "QUERY_STRING": {Query},
	"REQUEST_BODY": {Body}, "REQUEST_BODY_LENGTH": {BodyLength},
	"REQBODY_PROCESSOR": {BodyProcessor}, "REQBODY_ERROR": {BodyError},
	"FILES": {File}, "FILES_NAMES": {FileName}, "MULTIPART_PART_HEADERS": {PartHeader},
	"XML": {XMLText, XMLAttribute}, "MULTIPART_STRICT_ERROR": {StrictError},
	"MULTIPART_FILENAME": {MultipartFilename}, "MULTIPART_NAME": {MultipartName},
	"RESPONSE_STATUS": {ResponseStatus}, "RESPONSE_PROTOCOL": {ResponseProtocol}, "RESPONSE_BODY": {ResponseBody},
	"RESPONSE_HEADERS": {ResponseHeader}, "RESPONSE_HEADERS_NAMES": {ResponseHeaderName},
	"RESPONSE_CONTENT_TYPE": {ResponseType}, "RESPONSE_CONTENT_LENGTH": {ResponseLength},
}

// VarsOf returns the parts of a request for a variable of the rule language.
func VarsOf(name string) []Var { return varsOf(name, false) }

// varsOf returns the parts of a request, or of a response, for a variable; nil if it is unknown there.
func varsOf(name string, responses bool) []Var {
	if strings.HasPrefix(name, "RESPONSE_") != responses {
		return nil
	}
	return variables[name]
}

func (c *compiler) varsOf(name string) []Var { return varsOf(name, c.src.Responses) }

// variable has the rules that check one part of a request.
type variable struct {
	any   *class            // for keys that no rule names
	byKey map[string]*class // for keys that some rule names, in lower case
	regex []keyed           // for keys that match, in addition
	count []uint16          // counts of all entries
	keys  map[string][]uint16

	all     *class // the links for any key
	counted bool   // some entries are counted
}

type keyed struct {
	key   test
	class *class // nil: the entries are counted
	count uint16
}

// countTarget is a number of entries that rules check.
type countTarget struct {
	class *class
	small [4][]uint16 // links that match the counts 0 to 3
}

// assignLinks adds every link to the parts that its targets name, in each view.
func (c *compiler) assignLinks() {
	p := c.p
	p.vars = make([][NumVars]variable, 1+len(c.src.Views))
	var targets []*linkTarget
	for v := range NumVars {
		for view := range p.vars {
			if view > 0 && !inViews.Has(v) {
				p.vars[view][v] = p.vars[0][v]
				p.vars[view][v].regex = slices.Clip(p.vars[0][v].regex) // counts are appended
				continue
			}
			targets = targets[:0]
			for i := range c.targets {
				t := &c.targets[i]
				r := &p.rules[p.links[t.link].rule]
				if t.vars.Has(v) && !t.target.Count && !r.removed && (view == 0 || !c.src.Views[view-1](r.id)) {
					targets = append(targets, t)
				}
			}
			p.vars[view][v] = c.variableOf(targets)
		}
	}
	for _, t := range c.targets {
		if t.target.Count {
			c.assignCount(t)
		}
	}
}

// variableOf returns the part of a request that these targets name.
func (c *compiler) variableOf(targets []*linkTarget) variable {
	x := variable{any: c.classFor(targets, ""), byKey: make(map[string]*class)}
	byPattern := make(map[string][]uint16)
	named := func(t seclang.Target) {
		if _, has := x.byKey[strings.ToLower(t.Key)]; !has && t.Key != "" && !t.Regex {
			x.byKey[strings.ToLower(t.Key)] = c.classFor(targets, strings.ToLower(t.Key))
		}
	}
	var all []uint16
	for _, t := range targets {
		all = append(all, t.link)
		named(t.target)
		for _, e := range t.except {
			named(e)
		}
		if t.target.Regex {
			byPattern[t.target.Key] = append(byPattern[t.target.Key], t.link)
		}
	}
	x.all = c.class(slices.Compact(all))
	for text, links := range byPattern {
		x.regex = append(x.regex, keyed{key: c.keyTest(text), class: c.class(slices.Compact(links))})
	}
	return x
}

// keyTest returns the test for an expression of keys, or one for all keys if it is not understood.
func (c *compiler) keyTest(text string) test {
	if c.keyTests[text] == nil {
		c.keyTests[text] = plain(func(string) bool { return true })
		if o, ok := c.src.Patterns.operator("(?i-sm)" + text); ok {
			c.keyTests[text] = o.test
		}
	}
	return c.keyTests[text]
}

// classFor returns the links that check the entries under a key in lower case; "" is a key that no rule names.
func (c *compiler) classFor(targets []*linkTarget, key string) *class {
	isKey := func(t seclang.Target) bool {
		return key != "" && !t.Regex && strings.ToLower(t.Key) == key
	}
	links := make([]uint16, 0, len(targets))
	for _, t := range targets {
		if (t.target.Key == "" || isKey(t.target)) && !slices.ContainsFunc(t.except, isKey) {
			links = append(links, t.link)
		}
	}
	return c.class(slices.Compact(links))
}

// assignCount adds a count that a link checks.
func (c *compiler) assignCount(t linkTarget) {
	n := uint16(len(c.p.counts))
	target := countTarget{class: c.class([]uint16{t.link})}
	s := c.p.NewScan()
	for i := range target.small {
		s.Reset()
		s.matchLinks(target.class, string(rune('0'+i)), hasDigit)
		if s.hit.has(t.link) {
			target.small[i] = []uint16{t.link}
		}
	}
	c.p.counts = append(c.p.counts, target)
	for view := range c.p.vars {
		for v := range NumVars {
			x := &c.p.vars[view][v]
			x.counted = x.counted || t.vars.Has(v)
			switch key := strings.ToLower(t.target.Key); {
			case !t.vars.Has(v):
			case t.target.Regex:
				x.regex = append(x.regex, keyed{key: c.keyTest(t.target.Key), count: n})
			case key == "":
				x.count = append(x.count, n)
			case x.keys == nil:
				x.keys = map[string][]uint16{key: {n}}
			default:
				x.keys[key] = append(x.keys[key], n)
			}
		}
	}
}
