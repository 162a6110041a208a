package draft

import (
	"slices"
	"strings"

	"sluice/conf"
)

// CORS returns CORS settings that sluice accepts, or nil. e gets remarks about what is different.
func CORS(e *Route, from Source, c conf.CORS) *conf.CORS {
	var origins []string
	for _, origin := range c.Origins {
		origin = strings.TrimSuffix(strings.TrimSpace(origin), "/")
		switch {
		case origin == "null" || origin == "":
		case strings.ContainsAny(origin, `^$()\[|+?`):
			found, ok := Origins(origin)
			if !ok {
				e.Note(from, "write the origins of "+origin+" one by one, or as https://*.example.com")
			}
			origins = append(origins, found...)
		case origin != "*" && !strings.Contains(origin, "://"):
			origins = append(origins, "https://"+origin)
		default:
			origins = append(origins, origin)
		}
	}
	if slices.Contains(origins, "*") {
		origins = []string{"*"}
		if c.Credentials {
			c.Credentials = false
			e.Note(from, "with every origin and credentials, any page could act for its visitor; name "+
				"your origins to allow credentials")
		}
	}
	slices.Sort(origins)
	c.Origins = slices.Compact(origins)
	c.Methods = names(c.Methods, strings.ToUpper)
	c.Headers = names(c.Headers, strings.TrimSpace)
	c.Expose = names(c.Expose, strings.TrimSpace)
	if len(c.Origins) == 0 {
		return nil
	}
	return &c
}

// names returns each name once. None stands for all.
func names(list []string, convert func(string) string) (out []string) {
	seen := map[string]bool{}
	for _, text := range list {
		for part := range strings.SplitSeq(text, ",") {
			part = convert(strings.TrimSpace(part))
			if part == "*" {
				return nil
			}
			if key := strings.ToLower(part); part != "" && !seen[key] {
				seen[key] = true
				out = append(out, part)
			}
		}
	}
	return out
}
