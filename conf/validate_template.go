package conf

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sluice/internal/placeholder"
)

// template checks a text with placeholders for a route, and returns its parts, or nil if it is wrong. groups is the
// regular expression that {match.…} refers to, if there is one.
func (v *validator) template(path, text string, rt *Route, groups *regexp.Regexp) []placeholder.Part {
	if v.broken(path) {
		return nil
	}
	parts, wrong := placeholder.Parse(text)
	for i := 0; i < len(parts) && wrong == nil; i++ {
		wrong = v.placeholder(&parts[i], rt, groups)
	}
	if wrong != nil && wrong.Unknown != "" {
		wrong.Hint = "write {path." + wrong.Unknown + "}"
		if !slices.Contains(parameters(rt.Path), wrong.Unknown) {
			wrong.Hint = DidYouMean(wrong.Unknown, "placeholders", sources())
		}
	}
	if wrong == nil {
		return parts
	}
	if v.expanded(path) {
		v.errorf(path, "correct the variable, or write {{ for a plain brace", "the text has a wrong placeholder")
		return nil
	}
	v.dec.at(v.dec.sources.offsetPos(v.doc.Pos(path), text, wrong.Offset), path, wrong.Message, wrong.Hint)
	return nil
}

// placeholder checks whether a placeholder can have a value on a route.
func (v *validator) placeholder(p *placeholder.Part, rt *Route, groups *regexp.Regexp) *placeholder.Error {
	wrong := func(hint, format string, args ...any) *placeholder.Error {
		return &placeholder.Error{Message: fmt.Sprintf(format, args...), Hint: hint, Offset: p.Offset}
	}
	switch p.Source {
	case "tenant", "tier", "subject", "claim":
		if rt.Auth == "none" {
			return wrong("write auth: required or auth: optional",
				"with auth: none the caller is not known, so %s has no value", p)
		}
	case "header", "cookie":
		if !token(p.Name) {
			return wrong("write its name, such as {"+p.Source+".X-Region}", "%s does not name a %s", p, p.Source)
		}
		if known := v.knownAs(p.Name); p.Source == "header" && known != "" {
			return wrong(known, "%s would be what the client claims", p)
		}
	case "path":
		names := parameters(rt.Path)
		if p.Name != "" && !slices.Contains(names, p.Name) {
			return wrong(DidYouMean(p.Name, "segments", names), "the route's path has no {%s}", p.Name)
		}
	case "match":
		if groups == nil {
			return wrong("add match, or write {path.NAME}", "%s is a group of match, which is not here", p)
		}
		if hasGroup(groups, p.Name) {
			return nil
		}
		return wrong(fmt.Sprintf("it has %s; write (…) or (?<name>…)", counted(groups.NumSubexp(), "group")),
			"match has no group %s", p.Name)
	}
	return nil
}

// hasGroup reports whether re has a group with this number or name.
func hasGroup(re *regexp.Regexp, name string) bool {
	if n, err := strconv.Atoi(name); err == nil {
		return n >= 0 && n <= re.NumSubexp()
	}
	return re.SubexpIndex(name) > 0
}

// knownAs returns what to write in place of a header that sluice does not take from clients, "" for any other.
func (v *validator) knownAs(name string) string {
	switch folded(name) {
	case folded(v.doc.Auth.TenantHeader.Name):
		return "write {tenant}"
	case "xtenanttier":
		return "write {tier}"
	case "xauthsubject":
		return "write {subject}"
	case "xrequestid":
		return "write {request_id}"
	}
	if slices.ContainsFunc(GatewayFields, func(own string) bool { return folded(own) == folded(name) }) {
		return "write {client_ip}, {host} or {scheme}"
	}
	return ""
}

// parameters returns the names of the {segments} of a path, and * if it ends with that.
func parameters(path string) (names []string) {
	for segment := range strings.SplitSeq(path, "/") {
		if segment == "*" || strings.HasPrefix(segment, "{") {
			names = append(names, strings.Trim(segment, "{}"))
		}
	}
	return names
}

func sources() (words []string) {
	for _, s := range placeholder.Sources {
		word := s.Word
		if s.Named == placeholder.Always {
			word += ".NAME"
		}
		words = append(words, word)
	}
	return words
}

// sample checks a text with placeholders, and returns it with a plain word in place of each.
func (v *validator) sample(path, text string, rt *Route, groups *regexp.Regexp) (string, bool) {
	parts := v.template(path, text, rt, groups)
	var b strings.Builder
	for _, p := range parts {
		switch {
		case p.Source == "path" && p.Name == "":
			b.WriteString("/x")
		case p.Source == "uri":
			b.WriteString("/x?x")
		case p.Source != "":
			b.WriteString("x")
		}
		b.WriteString(p.Text)
	}
	return b.String(), parts != nil
}

// firstOf returns the first placeholder with this trust, or nil.
func firstOf(parts []placeholder.Part, trust placeholder.Trust) *placeholder.Part {
	for i, p := range parts {
		if p.Source != "" && p.Trust == trust {
			return &parts[i]
		}
	}
	return nil
}
