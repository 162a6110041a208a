package conf

import (
	"strings"

	"sluice/internal/placeholder"
)

// redirectTarget checks the target of a redirect. Its host is written, or comes from what sluice knows about the
// caller: otherwise anybody could make links to the gateway that lead elsewhere.
func (v *validator) redirectTarget(at, to string, rt *Route) {
	parts := v.template(at, to, rt, nil)
	if parts == nil || v.broken(at) {
		return
	}
	const hint = "write /path, or https://host/path"
	begin := "" // up to the path
	for i := range parts {
		p := &parts[i]
		scheme, host, absolute := strings.Cut(begin, "://")
		hostEnded := absolute && strings.ContainsAny(host, "/?#")
		if strings.HasPrefix(begin, "/") || hostEnded {
			break
		}
		switch {
		case p.Source == "":
			begin += p.Text
		case p.Source == "uri", p.Source == "path" && p.Name == "":
			begin += "/"
		case absolute && scheme != "" && (p.Source == "host" || p.Trust == placeholder.Caller):
			begin += "x"
		case absolute:
			v.errorf(at, "write the host yourself, and a slash before the placeholder",
				"with %s clients could choose the host to which others are sent", p)
			return
		default:
			v.invalid(at, to, "does not begin with a path or a host", hint)
			return
		}
	}
	switch {
	case strings.HasPrefix(begin, "//"), strings.HasPrefix(begin, `/\`):
		v.invalid(at, to, "begins with two slashes, which is a host", "write https:// before it, or one slash")
	case strings.HasPrefix(begin, "/"):
	default:
		_, err := webURL(begin, "https", "http")
		v.syntax(at, to, err)
	}
}
