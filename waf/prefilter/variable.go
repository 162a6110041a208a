package prefilter

import (
	"regexp"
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
const inViews Vars = 1<<ArgGet | 1<<ArgGetName | 1<<ArgPost | 1<<ArgPostName | 1<<Cookie | 1<<Body | 1<<XMLText

// inBody reports whether v has entries from a request's body.
func (v Var) inBody() bool {
	switch v {
	case ArgPost, ArgPostName, File, FileName, PartHeader, XMLText, XMLAttribute, MultipartFilename, MultipartName:
		return true
	}
	return false
}

// variables has the parts for each variable of the rule language.
var variables = map[string][]Var{
	"ARGS": {ArgGet, ArgPost}, "ARGS_GET": {ArgGet}, "ARGS_POST": {ArgPost},
	"ARGS_NAMES": {ArgGetName, ArgPostName}, "ARGS_GET_NAMES": {ArgGetName}, "ARGS_POST_NAMES": {ArgPostName},
	"REQUEST_COOKIES": {Cookie}, "REQUEST_COOKIES_NAMES": {CookieName},
	"REQUEST_HEADERS": {Header}, "REQUEST_HEADERS_NAMES": {HeaderName},
	"REQUEST_URI": {URI}, "REQUEST_URI_RAW": {URIRaw}, "REQUEST_FILENAME": {Filename}, "REQUEST_BASENAME": {Basename},
	"REQUEST_LINE": {Line}, "REQUEST_METHOD": {Method}, "REQUEST_PROTOCOL": {Protocol}, "QUERY_STRING": {Query},
	"REQUEST_BODY": {Body}, "REQUEST_BODY_LENGTH": {BodyLength}, "REQBODY_PROCESSOR": {BodyProcessor}, "REQBODY_ERROR": {BodyError},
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
}

type keyed struct {
	re      *regexp.Regexp
	class   *class
	count   uint16
	isCount bool
}

// countTarget is a number of entries that rules check.
type countTarget struct {
	class *class
	small [4][]uint16 // links that match the counts 0 to 3
}

// class is a set of links that check the same values.
type class struct {
	id      uint64
	nodes   []node
	byBytes []alternative // of these links
}

// node is one step in the tree of transformations that the links of a class use.
type node struct {
	parent int
	apply  *transformation // nil: the value itself
	links  []uint64        // links that check this text
	after  []uint16        // links that check this text and the results of further steps
}

// assignLinks adds every link to the parts that its targets name, in each view.
func (c *compiler) assignLinks() error {
	p := c.p
	p.vars = make([][NumVars]variable, 1+len(c.src.Views))
	all := c.targets
	for v := range NumVars {
		of := slices.DeleteFunc(slices.Clone(all), func(t linkTarget) bool { return !t.vars.Has(v) })
		for view := range p.vars {
			if view > 0 && !inViews.Has(v) {
				p.vars[view][v] = p.vars[0][v]
				p.vars[view][v].regex = slices.Clip(p.vars[0][v].regex) // counts are appended
				continue
			}
			c.targets = slices.DeleteFunc(slices.Clone(of), func(t linkTarget) bool {
				return view > 0 && !t.target.Count && c.src.Views[view-1](p.rules[p.links[t.link].rule].id)
			})
			c.assignTo(&p.vars[view][v], v)
		}
	}
	c.targets = all
	for _, t := range c.targets {
		if t.target.Count {
			c.assignCount(t)
		}
	}
	return nil
}

// assignTo adds the links of c.targets to one part of a request, which they all name.
func (c *compiler) assignTo(x *variable, v Var) {
	keys := make(map[string]bool)
	for _, t := range c.targets {
		if t.target.Key != "" && !t.target.Regex && !t.target.Count {
			keys[strings.ToLower(t.target.Key)] = true
		}
		for _, e := range t.except {
			if e.Name == t.target.Name && !e.Regex {
				keys[strings.ToLower(e.Key)] = true
			}
		}
	}
	x.any = c.classFor(v, "")
	x.byKey = make(map[string]*class, len(keys))
	for k := range keys {
		if k != "" {
			x.byKey[k] = c.classFor(v, k)
		}
	}
	for _, t := range c.targets {
		if !t.target.Regex || t.target.Count {
			continue
		}
		re, err := regexp.Compile("(?i)" + t.target.Key)
		if err != nil {
			re = everyKey
		}
		x.regex = append(x.regex, keyed{re: re, class: c.class([]uint16{t.link})})
	}
}

var everyKey = regexp.MustCompile("")

// classFor returns the links that check the entries of v under key; "" is a key that no rule names.
func (c *compiler) classFor(v Var, key string) *class {
	var links []uint16
	for _, t := range c.targets {
		if t.target.Count || t.target.Regex || len(links) > 0 && links[len(links)-1] == t.link {
			continue
		}
		if t.target.Name == "XML" { // the key selects the part
			if (t.target.Key == "/*") == (v == XMLText) {
				links = append(links, t.link)
			}
			continue
		}
		switch k := strings.ToLower(t.target.Key); {
		case k != "" && k != key:
			continue
		case key != "" && slices.ContainsFunc(t.except, func(e seclang.Target) bool {
			return e.Name == t.target.Name && !e.Regex && strings.EqualFold(e.Key, key)
		}):
			continue
		}
		links = append(links, t.link)
	}
	return c.class(links)
}

// class returns the class of these links, nil for none.
func (c *compiler) class(links []uint16) *class {
	if len(links) == 0 {
		return nil
	}
	p := c.p
	set := make([]uint64, p.words)
	key := make([]byte, 0, 2*len(links))
	slices.Sort(links)
	for _, l := range links {
		set[l>>6] |= 1 << (l & 63)
		key = append(key, byte(l), byte(l>>8))
	}
	if k := p.classes[string(key)]; k != nil {
		return k
	}
	k := &class{id: uint64(len(p.classes)), nodes: []node{{parent: -1}}}
	for _, l := range links {
		at := 0
		look := func(at int) {
			if k.nodes[at].links == nil {
				k.nodes[at].links = make([]uint64, p.words)
			}
			k.nodes[at].links[l>>6] |= 1 << (l & 63)
		}
		for i, t := range p.links[l].chain {
			if p.links[l].each {
				look(at)
			}
			next := slices.IndexFunc(k.nodes, func(n node) bool { return n.parent == at && n.apply == t })
			if next < 0 {
				next = len(k.nodes)
				k.nodes = append(k.nodes, node{parent: at, apply: t})
			}
			at = next
			if p.links[l].each && i+1 < len(p.links[l].chain) {
				k.nodes[at].after = append(k.nodes[at].after, l)
			}
		}
		look(at)
	}
	for _, a := range p.byBytes {
		if set[a.link>>6]&(1<<(a.link&63)) != 0 {
			k.byBytes = append(k.byBytes, a)
		}
	}
	p.classes[string(key)] = k
	return k
}

// assignCount adds a count that a link checks.
func (c *compiler) assignCount(t linkTarget) {
	n := uint16(len(c.p.counts))
	target := countTarget{class: c.class([]uint16{t.link})}
	s := c.p.NewScan()
	for i := range target.small {
		s.reset()
		s.matchLinks(target.class, string(rune('0'+i)))
		if s.hit[t.link>>6]&(1<<(t.link&63)) != 0 {
			target.small[i] = []uint16{t.link}
		}
	}
	c.p.counts = append(c.p.counts, target)
	for view := range c.p.vars {
		for _, v := range variables[t.target.Name] {
			c.p.vars[view][v].assignCount(t, v, n)
		}
	}
}

// assignCount records that the nth count includes these entries.
func (x *variable) assignCount(t linkTarget, v Var, n uint16) {
	switch key := strings.ToLower(t.target.Key); {
	case t.target.Name == "XML": // the key selects the part
		if (key == "/*") == (v == XMLText) {
			x.count = append(x.count, n)
		}
	case t.target.Regex:
		re, err := regexp.Compile("(?i)" + t.target.Key)
		if err != nil {
			re = everyKey
		}
		x.regex = append(x.regex, keyed{re: re, count: n, isCount: true})
	case key != "":
		if x.keys == nil {
			x.keys = make(map[string][]uint16)
		}
		x.keys[key] = append(x.keys[key], n)
	default:
		x.count = append(x.count, n)
	}
}
