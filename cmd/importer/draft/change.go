package draft

import (
	"path"
	"regexp"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/internal/regex"
)

// Change says how the path of a request becomes that of the request to the service: Strip is removed from its
// beginning, and Base is put there. If that is not enough, Path has the new path.
type Change struct {
	Strip, Base string
	Path        *conf.Rewrite
}

// To sets the change of a route. The base belongs to the upstreams of its service.
func (c Change) To(r *conf.Route) {
	r.Strip = c.Strip
	if c.Path == nil {
		return
	}
	request := *Ensure(&r.Request) // other routes may share it
	request.Path = c.Path
	r.Request = &request
}

// ChangeOf returns the change that does the same as convert for all paths of a pattern. convert reports whether it
// has a rule for the path. ok is false when there is no such change.
func ChangeOf(pattern string, convert func(path string) (string, bool)) (c Change, ok bool) {
	to, ok := Template(PathTemplate(pattern), convert)
	if !ok || strings.ContainsAny(to, "?#") {
		return Change{}, false
	}
	return ChangeTo(pattern, to), true
}

// ChangeTo returns the change that makes a text with placeholders of the paths of a pattern.
func ChangeTo(pattern, to string) Change {
	if !strings.HasPrefix(to, "/") {
		to = "/" + to
	}
	if strip, base, ok := move(pattern, to); ok {
		return Change{Strip: strip, Base: base}
	}
	if !strings.Contains(strings.TrimSuffix(to, "/{path.*}"), "{path.*}") {
		return Change{Path: &conf.Rewrite{To: to}}
	}
	// The rest of the path may stand at the end only; a group may stand anywhere.
	parts := strings.Split(strings.TrimSuffix(pattern, "/*"), "/")
	for i, part := range parts {
		if strings.HasPrefix(part, "{") {
			parts[i] = "[^/]+"
		} else {
			parts[i] = regexp.QuoteMeta(part)
		}
	}
	match := strings.Join(parts, "/") + "/?(.*)"
	return Change{Path: &conf.Rewrite{Match: match, To: strings.ReplaceAll(to, "{path.*}", "{match.1}")}}
}

// PathTemplate returns the paths of a pattern as a text with placeholders: /a/{path.id}/{path.*} for /a/{id}/*.
func PathTemplate(pattern string) string {
	text := strings.ReplaceAll(pattern, "/{", "/{path.")
	if above, ok := strings.CutSuffix(text, "/*"); ok {
		return above + "/{path.*}"
	}
	return text
}

// PathPart matches the placeholder for a part of a path.
var PathPart = regexp.MustCompile(`\{path\.(?:\w+|\*)\}`)

// samples are texts for the parts of a path. A conversion that treats them alike treats all alike.
var samples = []string{"Sample-1_a.b~", "another/One-2_c", "3/of/them/"}

// Template returns what convert makes of the texts that from stands for, with the same placeholders.
func Template(from string, convert func(path string) (string, bool)) (template string, ok bool) {
	for round, text := range samples {
		var back []string
		sample := PathPart.ReplaceAllStringFunc(from, func(part string) string {
			value := "zq" + strconv.Itoa(len(back)) + text
			if part != "{path.*}" {
				value = strings.ReplaceAll(value, "/", "-")
			}
			back = append(back, value, part)
			return value
		})
		result, matched := convert(sample)
		if !matched || strings.ContainsAny(result, "{}$") {
			return "", false
		}
		result = strings.NewReplacer(back...).Replace(result)
		if round > 0 && result != template {
			return "", false
		}
		template = result
	}
	return template, true
}

// move returns how a template differs from its pattern in the beginning.
func move(pattern, to string) (strip, base string, ok bool) {
	from := PathTemplate(pattern)
	if from == to {
		return "", "", true
	}
	strip, base = from, to
	for hasSegment(strip) && hasSegment(base) && path.Base(strip) == path.Base(base) {
		strip, base = parent(strip), parent(base)
	}
	if strings.ContainsAny(strip+base, "{}") || strings.HasSuffix(strip, "/") {
		return "", "", false
	}
	if strip == from && strip != "" && to != "/" {
		return "", "", false // a move always keeps what follows strip, which would be a trailing slash
	}
	if base != "" {
		base = strings.TrimRight(path.Clean("/"+base), "/")
	}
	return strip, base, true
}

func hasSegment(path string) bool { return path != "" && path != "/" }

// parent returns path without its last segment.
func parent(path string) string { return path[:max(strings.LastIndexByte(path, '/'), 0)] }

// StripExpression removes what a regular expression matches at the beginning of a path, and leaves other paths as they
// are. ok is false when sluice has no such expression.
func StripExpression(expression string) (c Change, ok bool) {
	match := "(?:" + strings.TrimPrefix(expression, "^") + ")/*(?P<rest>.*)"
	if _, err := regex.Compile(match); err != nil {
		return Change{}, false
	}
	return Change{Path: &conf.Rewrite{Match: match, To: "/{match.rest}"}}, true
}

// group matches a reference to a group in a replacement: $1, ${1} or $name.
var group = regexp.MustCompile(`\$\{?(\w+)\}?`)

// Rewrite returns the change of whole texts that match an expression. ok is false when sluice has no such expression,
// or no such replacement.
func Rewrite(expression, replacement string) (r *conf.Rewrite, ok bool) {
	compiled, err := regex.Compile(expression)
	if err != nil || strings.ContainsAny(replacement, "?#") {
		return nil, false
	}
	for _, found := range group.FindAllStringSubmatch(replacement, -1) {
		if !hasGroup(compiled, found[1]) {
			return nil, false
		}
	}
	match, begins := strings.CutPrefix(expression, "^")
	match, ends := strings.CutSuffix(match, "$")
	if !begins {
		match = ".*" + match
	}
	if !ends {
		match += ".*"
	}
	to := group.ReplaceAllString(replacement, "{match.$1}")
	return &conf.Rewrite{Match: match, To: to}, true
}

// hasGroup reports whether an expression has a group with this number or name.
func hasGroup(expression *regexp.Regexp, name string) bool {
	if n, err := strconv.Atoi(name); err == nil {
		return n <= expression.NumSubexp()
	}
	return expression.SubexpIndex(name) >= 0
}
