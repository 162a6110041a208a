package firewallapi

import (
	"slices"
	"strings"
)

// The rule that rejects requests for files such as /.env, and its tag.
const restrictedFilesRule, restrictedFilesTag = 930130, "attack-lfi"

// pathParts are the arguments of exclusions that stand for the path.
var pathParts = []string{"REQUEST_FILENAME", "REQUEST_BASENAME", "REQUEST_URI", "REQUEST_URI_RAW", "REQUEST_LINE"}

// PathWarning returns what an operator must know about exclusions that stop rules from reading paths, and "" for others.
// The tag stands in place of their rules, unless it is empty.
func PathWarning(tag string, exclusions ...Exclusion) string {
	const scope = "An exclusion applies to every path of its route"
	const advice = " To exempt one path, give it a route of its own, and exclude the rule only there."
	warning := ""
	for _, e := range exclusions {
		inPath := slices.Contains(pathParts, e.Argument) || strings.HasPrefix(e.Argument, "path.")
		guardsFiles := e.Rule == restrictedFilesRule || tag == restrictedFilesTag
		if guardsFiles && (e.Argument == "REQUEST_FILENAME" || e.Argument == "") {
			return scope + ", so requests for files such as /.env and /.git/config can pass there, too." + advice
		}
		if inPath {
			warning = scope + ", so attacks in other paths can pass there, too." + advice
		}
	}
	return warning
}
