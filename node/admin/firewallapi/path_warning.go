package firewallapi

import (
	"slices"
	"strings"
)

// restrictedFilesRule rejects requests for files such as /.env.
const restrictedFilesRule = 930130

// restrictedFilesTags are the tags of that rule.
var restrictedFilesTags = []string{
	"attack-lfi", "OWASP_CRS", "OWASP_CRS/ATTACK-LFI", "paranoia-level/1", "capec/1000/255/153/126",
	"application-multi", "language-multi", "platform-multi",
}

// pathParts are the arguments of exclusions that stand for the path.
var pathParts = []string{"REQUEST_FILENAME", "REQUEST_BASENAME", "REQUEST_URI", "REQUEST_URI_RAW", "REQUEST_LINE"}

// PathWarning returns what an operator must know about exclusions that stop rules from reading paths, and "" for others.
// The tag stands in place of their rules, unless it is empty. An empty route stands for all.
func PathWarning(route, tag string, exclusions ...Exclusion) string {
	scope := "An exclusion applies to every path of its route"
	if route == "" {
		scope = "An exclusion without a route applies to every path of all routes"
	}
	const advice = " To exempt one path, give it a route of its own, and exclude the rule only there."
	warning := ""
	for _, e := range exclusions {
		inPath := slices.Contains(pathParts, e.Argument) || strings.HasPrefix(e.Argument, "path.")
		guardsFiles := e.Rule == restrictedFilesRule || slices.Contains(restrictedFilesTags, tag)
		if guardsFiles && (e.Argument == "REQUEST_FILENAME" || e.Argument == "") {
			return scope + ", so requests for files such as /.env and /.git/config can pass there, too." + advice
		}
		if inPath {
			warning = scope + ", so attacks in other paths can pass there, too." + advice
		}
	}
	return warning
}
