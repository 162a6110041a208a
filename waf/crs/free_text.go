package crs

import (
	"net/http"
	"slices"
	"strings"

	"github.com/corazawaf/coraza/v3/types"
	"github.com/corazawaf/coraza/v3/types/variables"

	"sluice/waf/seclang"
)

// MayNameFiles reports whether a body with this header may be a form with files. Of any other body, nothing is
// inspected with [Settings.FreeText].
func MayNameFiles(h http.Header) bool {
	return slices.ContainsFunc(h["Content-Type"], func(t string) bool { return KindOf(t) == KindMultipart })
}

// withoutText returns a request whose body has only the heads of its files, so that no rule and no part of the engine
// can see more. A form whose files cannot be told stays whole, and is refused for that.
func withoutText(r *Request, limits *Limits) *Request {
	reduced := *r
	reduced.Body, reduced.Packed = nil, 0
	if !MayNameFiles(r.Header) {
		return &reduced
	}
	contentTypes := r.Header["Content-Type"]
	parts, state := readForm(nil, text(withBundleAsForm(r, limits).Body), contentTypes[0], limits.Parts)
	if len(contentTypes) > 1 || state == formBroken || len(parts) > limits.Parts {
		return r
	}
	border, _ := boundary(contentTypes[0])
	for i := range parts {
		p := &parts[i]
		mayBeFile := state == formAmbiguous && slices.ContainsFunc(p.head, mentionsFileName)
		if p.filename != "" || mayBeFile {
			reduced.Body = append(reduced.Body, border+"\r\n"+strings.Join(p.head, "\r\n")+"\r\n\r\n\r\n"...)
		}
	}
	if reduced.Body != nil {
		reduced.Body = append(reduced.Body, border+"--\r\n"...)
	}
	return &reduced
}

func mentionsFileName(line string) bool { return strings.Contains(strings.ToLower(line), "filename") }

// longTextBytes is the size from which a value counts for [Verdict.LongText], or a body that has the value in a list.
// One false positive in a name or an id is no reason to stop inspecting the bodies of a route.
const longTextBytes = 1 << 10

// isMostlyBody reports whether the body of a request is larger than its head.
func isMostlyBody(r *Request) bool {
	head := len(r.Target)
	for name, values := range r.Header {
		for _, v := range values {
			head += len(name) + len(v)
		}
	}
	return len(r.Body) > head
}

// matchesLongText reports whether a rule has matched a long value of the body, or a string in a list of a long body.
func (in *inspection) matchesLongText(tx state, what found, r *Request) bool {
	if len(r.Body) < longTextBytes {
		return false
	}
	long := in.parsed.longArguments(r)
	isLongText := func(d types.MatchData) bool {
		switch d.Variable() {
		case variables.Args, variables.ArgsPost:
			return long[strings.ToLower(d.Key())]
		case variables.XML, variables.RequestXML:
			return len(d.Value()) >= longTextBytes
		}
		return d.Variable() == variables.RequestBody && in.parsed.kind == KindText
	}
	return slices.ContainsFunc(tx.MatchedRules(), func(m types.MatchedRule) bool {
		return in.e.rules[m.Rule().ID()].finds && slices.ContainsFunc(what(m), isLongText)
	})
}

// longArguments returns the names, in lower case, of the arguments that have only long values of the body. A match
// tells its argument's name, but has the value only after the rule's transformations. A string in a list counts at any
// length, because notebooks and vector stores send a text as a list of its lines or chunks.
func (p *parsed) longArguments(r *Request) map[string]bool {
	long := make(map[string]bool)
	for i, a := range p.post {
		name := strings.ToLower(a.name)
		// The alternative parsings of the head and the names of files are in p.post, too.
		fromElsewhere := len(a.value) <= len(r.Target) || strings.HasPrefix(name, "cookie.") ||
			strings.HasPrefix(name, "file.")
		isLong := len(a.value) >= longTextBytes && !fromElsewhere
		inList := i >= p.numAlternatives && strings.HasSuffix(withWildcards(name), ".*")
		soFar, seen := long[name]
		long[name] = (isLong || inList) && (soFar || !seen)
	}
	for _, a := range p.get {
		delete(long, strings.ToLower(a.name))
	}
	return long
}

// RulesOnText returns the ids of the operator's rules that read what [Settings.FreeText] hides from them, unless they
// are excepted everywhere.
func (s *RuleSet) RulesOnText(x *Exceptions) (ids []int) {
	for _, id := range s.ownRulesOnText {
		if i, known := s.prefilter.Index(id); known && !x.rule(i) {
			ids = append(ids, id)
		}
	}
	return ids
}

// readsText reports whether a condition reads more of a body than the names of its files.
func readsText(link *seclang.Rule) bool {
	return slices.ContainsFunc(link.Targets, func(t seclang.Target) bool { return textVariables.has(t.Name) })
}

var textVariables = set("ARGS ARGS_NAMES ARGS_POST ARGS_POST_NAMES ARGS_COMBINED_SIZE REQUEST_BODY " +
	"REQUEST_BODY_LENGTH JSON XML REQUEST_XML FILES_SIZES FILES_COMBINED_SIZE FILES_TMP_CONTENT MULTIPART_NAME")
