package draft

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"sluice/internal/regex"
)

// maxAlternatives limits the number of patterns that one expression can become.
const maxAlternatives = 256

// Fit says how patterns differ from the prefix or the expression that they are made from.
type Fit struct {
	Wider    bool // they match more: {name} matches every segment
	Narrower bool // they miss paths with a longer last segment, as /apis for /api, or in another case
	Anywhere bool // they miss paths that have them in the middle
}

// And returns the differences of both.
func (f Fit) And(other Fit) Fit {
	return Fit{
		Wider:    f.Wider || other.Wider,
		Narrower: f.Narrower || other.Narrower,
		Anywhere: f.Anywhere || other.Anywhere,
	}
}

// Difference says in what patterns differ from their expression, or returns "".
func (f Fit) Difference(patterns []string) string {
	var parts []string
	if f.Wider {
		parts = append(parts, "whatever a segment consists of")
	}
	if f.Narrower {
		parts = append(parts, "as whole segments and in this case only")
	}
	if f.Anywhere {
		parts = append(parts, "and not within other paths")
	}
	if len(parts) == 0 {
		return ""
	}
	list := strings.Join(patterns[:min(len(patterns), 3)], " and ")
	if len(patterns) > 3 {
		list += " and others"
	}
	return "in place of the expression, the route matches " + list + ", " + strings.Join(parts, ", ")
}

// Paths returns the path patterns for a regular expression. ok is false when there are none, because the expression
// looks into segments or at the end of the path. Then the patterns are bounds: they have its paths among others.
func Paths(expression string) (patterns []string, fit Fit, ok bool) {
	expression, fit.Narrower = strings.CutPrefix(expression, "(?i)") // people write the case that they use
	e, texts := expand(expression)
	if texts == nil {
		return []string{beginning(expression)}, Fit{}, false
	}
	ok = !e.lost
	var bounds []string
	for _, text := range texts {
		if !canBePath(text) {
			continue
		}
		pattern, bound, own := pathPattern(text)
		ok = ok && pattern != ""
		fit = fit.And(own)
		patterns = append(patterns, pattern)
		bounds = append(bounds, bound)
	}
	if !ok {
		return distinct(bounds), Fit{}, false
	}
	return distinct(patterns), fit.And(e.Fit), true
}

// canBePath reports whether a text with stand-ins is neither empty nor goes on after its end.
func canBePath(text string) bool {
	_, after, _ := strings.Cut(text, end)
	return !strings.HasPrefix(text, begin+end) && strings.Trim(after, end+rest) == ""
}

// plainBeginning matches the whole segments with which an expression begins.
var plainBeginning = regexp.MustCompile(`^\^((?:/[\w-]+)*)/[^?*{]`)

// beginning returns a bound for an expression that Go cannot read, such as one that looks ahead.
func beginning(expression string) string {
	if found := plainBeginning.FindStringSubmatch(expression); found != nil && !strings.Contains(expression, "|^") {
		return Below(found[1])
	}
	return "/*"
}

// distinct returns each pattern once, and without /a and /a/ where /a/* is there.
func distinct(patterns []string) (all []string) {
	for _, p := range patterns {
		if !slices.Contains(all, p) && !slices.Contains(patterns, Below(p)) {
			all = append(all, p)
		}
	}
	return all
}

// Hosts is [Paths] for names of hosts: api.example.com, *.example.com, or "" for all. exact is false when they are
// not quite those of the expression.
func Hosts(expression string) (patterns []string, exact, ok bool) {
	e, texts := expand(strings.TrimPrefix(expression, "(?i)"))
	exact = !e.Wider
	for _, text := range texts {
		host, ok := hostPattern(strings.Trim(text, begin+end))
		if !ok || e.lost {
			return nil, false, false
		}
		if host == "*" {
			return []string{""}, true, true
		}
		exact = exact && whole(text)
		patterns = append(patterns, strings.ToLower(host))
	}
	return patterns, exact, texts != nil
}

// Words returns the texts that the regular expression matches when these are few, such as v1 and v2.
func Words(expression string) (words []string, ok bool) {
	e, texts := expand(expression)
	for _, text := range texts {
		if !whole(text) || strings.ContainsAny(text, segment+rest) {
			return nil, false
		}
		words = append(words, strings.Trim(text, begin+end))
	}
	return words, texts != nil && e.Fit == Fit{}
}

// Origins returns the origins of pages that the regular expression matches, such as https://*.example.com.
func Origins(expression string) (origins []string, ok bool) {
	e, texts := expand(expression)
	for _, text := range texts {
		scheme, name, found := strings.Cut(strings.Trim(text, begin+end), "://")
		host, ok := hostPattern(name)
		if !found || !ok || host == "*" || e.lost || strings.ContainsAny(scheme, segment+rest) {
			return nil, false
		}
		origins = append(origins, scheme+"://"+host)
	}
	return origins, texts != nil
}

// hostPattern returns the pattern for a text with stand-ins.
func hostPattern(text string) (pattern string, ok bool) {
	host := standIns.ReplaceAllString(text, "*")
	if host == "*" {
		return host, true
	}
	domain := strings.TrimPrefix(host, "*.")
	return host, domain != "" && !strings.ContainsAny(domain, "*"+begin+end)
}

// Stand-ins for parts of an expression that are no plain text.
const (
	segment = "\x00" // some characters, without a slash
	rest    = "\x01" // any characters
	named   = "\x02" // before and after the name of a group, which may follow segment
	begin   = "\x03"
	end     = "\x04"
)

// standIns matches the stand-ins for characters that follow each other.
var standIns = regexp.MustCompile("(?:[\x00\x01](?:\x02\\w+\x02)?)+")

// whole reports whether a text has both ends of what it matches.
func whole(text string) bool { return strings.HasPrefix(text, begin) && strings.HasSuffix(text, end) }

// expansion says how the texts of an expression differ from it.
type expansion struct {
	Fit
	lost bool // rest stands for a part that is something else
}

// expand returns the texts that a regular expression matches, or nil when it is none.
func expand(expression string) (*expansion, []string) {
	e := new(expansion)
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return e, nil
	}
	return e, e.texts(tree)
}

func (e *expansion) texts(tree *syntax.Regexp) (texts []string) {
	switch tree.Op {
	case syntax.OpEmptyMatch:
		return []string{""}
	case syntax.OpBeginText, syntax.OpBeginLine:
		return []string{begin}
	case syntax.OpEndText, syntax.OpEndLine:
		return []string{end}
	case syntax.OpLiteral:
		if tree.Flags&syntax.FoldCase != 0 {
			e.Narrower = true
			return []string{strings.ToLower(string(tree.Rune))}
		}
		return []string{string(tree.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		e.Narrower = true
		return []string{"."} // people forget to escape it, as in openapi.json
	case syntax.OpCapture:
		texts = e.texts(tree.Sub[0])
		if tree.Name != "" && slices.Equal(texts, []string{segment}) {
			texts[0] += named + tree.Name + named
		}
		return texts
	case syntax.OpConcat:
		return e.sequence(tree.Sub)
	case syntax.OpAlternate:
		for _, part := range tree.Sub {
			texts = append(texts, e.texts(part)...)
		}
		return texts
	case syntax.OpQuest:
		return append([]string{""}, e.texts(tree.Sub[0])...)
	case syntax.OpCharClass:
		if few := letters(tree); few != nil {
			return few
		}
		if excludesSlash(tree) {
			e.Wider = true
			return []string{segment}
		}
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		if repeated := e.repeated(tree); repeated != nil {
			return repeated
		}
	}
	e.lost = true
	return []string{rest}
}

// sequence returns the texts of parts that follow each other.
func (e *expansion) sequence(parts []*syntax.Regexp) []string {
	texts := []string{""}
	for _, part := range parts {
		ends := e.texts(part)
		if len(texts)*len(ends) > maxAlternatives {
			e.lost = true
			ends = []string{rest}
		}
		texts = Pairs(texts, ends, func(text, next string) string { return text + next })
	}
	return texts
}

// repeated returns the texts of a repetition, or nil.
func (e *expansion) repeated(tree *syntax.Regexp) []string {
	part := tree.Sub[0]
	counted := tree.Op == syntax.OpRepeat // as in .{3}
	switch {
	case part.Op == syntax.OpAnyChar || part.Op == syntax.OpAnyCharNotNL:
		e.Wider = e.Wider || counted
		return []string{rest}
	case part.Op == syntax.OpCharClass && excludesSlash(part):
		allButSlash := len(part.Rune) == 4 && part.Rune[0] == 0 // [^/]
		e.Wider = e.Wider || counted || !allButSlash
		return []string{segment}
	case part.Op == syntax.OpCharClass:
		e.Wider = true
		return []string{rest}
	case part.Op == syntax.OpLiteral && string(part.Rune) == "/" && tree.Op == syntax.OpStar:
		return []string{"", "/"}
	case part.Op == syntax.OpLiteral && string(part.Rune) == "/" && tree.Op == syntax.OpPlus:
		return []string{"/"}
	}
	return nil
}

// letters returns the characters of a class that has few, or nil.
func letters(class *syntax.Regexp) (all []string) {
	const few = 8
	for i := 0; i+1 < len(class.Rune); i += 2 {
		for c := class.Rune[i]; c <= class.Rune[i+1]; c++ {
			all = append(all, string(c))
			if len(all) > few {
				return nil
			}
		}
	}
	return all
}

func excludesSlash(class *syntax.Regexp) bool {
	for i := 0; i+1 < len(class.Rune); i += 2 {
		if class.Rune[i] <= '/' && '/' <= class.Rune[i+1] {
			return false
		}
	}
	return true
}

// pathPattern returns the pattern for a text with stand-ins, or "", and one that has all its paths among others.
func pathPattern(text string) (pattern, bound string, fit Fit) {
	text, anchored := strings.CutPrefix(text, begin)
	text, _, ended := strings.Cut(text, end)
	if strings.HasSuffix(text, rest) {
		text = strings.TrimRight(text, rest)
		ended = false
	}
	if text == "" || (text == "/" && !ended) {
		return "/*", "/*", fit
	}
	if !strings.HasPrefix(text, "/") {
		return "", "/*", fit
	}
	fit = Fit{Anywhere: !anchored}
	parts := strings.Split(text, "/")
	for i := 1; i < len(parts); i++ {
		part := parts[i]
		if !fitsPattern(part, parts[i+1:]) {
			if !anchored {
				return "", "/*", fit
			}
			return "", Below(strings.Join(parts[:i], "/")), fit
		}
		found := standIns.FindString(part)
		if found == "" {
			last := i == len(parts)-1
			fit.Narrower = last && !ended && part != "" // /api matches /apis, too
			continue
		}
		parts[i] = fmt.Sprintf("{part%d}", i)
		switch {
		case found != part:
			fit.Wider = true
		case strings.Count(part, segment) == 1 && part != segment: // a named group
			parts[i] = "{" + strings.Trim(part, segment+named) + "}"
		}
	}
	pattern = strings.Join(parts, "/")
	if !ended {
		pattern = Below(pattern)
	}
	switch {
	case !anchored:
		return pattern, "/*", fit
	case fit.Narrower:
		return pattern, Below(strings.Join(parts[:len(parts)-1], "/")), fit
	}
	return pattern, pattern, fit
}

// fitsPattern reports whether a segment with stand-ins, followed by later ones, can be a segment of a pattern.
func fitsPattern(part string, later []string) bool {
	if part == "" {
		return len(later) == 0
	}
	if part == "." || part == ".." || strings.ContainsAny(part, rest+begin+"{}*?#\\") {
		return false
	}
	if found := standIns.FindString(part); found != "" && found != part {
		// Something like v\d+ needs a later segment that tells its paths from others.
		return slices.ContainsFunc(later, isLiteral)
	}
	return true
}

func isLiteral(part string) bool { return part != "" && !standIns.MatchString(part) }

// Below returns the pattern for a path and everything below it.
func Below(prefix string) string { return strings.TrimRight(prefix, "/") + "/*" }

// Prefix returns the pattern for the paths that begin with a text.
func Prefix(text string) (pattern string, fit Fit) {
	return Below(text), Fit{Narrower: !strings.HasSuffix(text, "/") && !strings.HasSuffix(text, "}")}
}

// Loosened returns an expression that takes any characters where the given one takes some kinds. It matches the paths
// of the patterns that [Paths] returns, and finds the same groups in them.
func Loosened(expression *regexp.Regexp) *regexp.Regexp {
	tree, _ := syntax.Parse(expression.String(), syntax.Perl) // it has been compiled
	loosen(tree)
	loose, err := regex.Compile(tree.String())
	if err != nil {
		return expression
	}
	return loose
}

// loosen replaces the large character classes in a tree, each with its repetition, by [^/]* or .*.
func loosen(tree *syntax.Regexp) {
	class := tree
	if len(tree.Sub) == 1 && tree.Op != syntax.OpCapture {
		class = tree.Sub[0]
	}
	if class.Op != syntax.OpCharClass {
		for _, part := range tree.Sub {
			loosen(part)
		}
		return
	}
	if letters(class) != nil {
		return
	}
	text := ".*"
	if excludesSlash(class) {
		text = "[^/]*"
	}
	loose, _ := syntax.Parse(text, syntax.Perl) // both are valid
	*tree = *loose
}
