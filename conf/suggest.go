package conf

import (
	"regexp"
	"slices"
	"strings"
)

// suggest returns the candidate that word was probably meant to be, or "".
func suggest(word string, candidates []string) string {
	if len(word) > 200 {
		return "" // not a typing error, and slow to compare
	}
	// A third of the letters may be wrong. Words of one or two letters have no correction.
	best, bestDistance := "", 1+len(word)/3
	for _, c := range candidates {
		if folded(c) == folded(word) {
			return c // leastRequest, Least-Request
		}
		if d := editDistance(word, c, bestDistance); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	if best != "" {
		return best
	}
	for _, c := range candidates { // strip_prefix contains strip, and clientMaxBodySize contains max_body
		if len(c) > len(best) && strings.Contains(wordBounded(word), wordBounded(c)) {
			best = c
		}
	}
	return best
}

// wordBounded returns word in lower case, with a bar before and after each of its words.
func wordBounded(word string) string {
	word = strings.TrimPrefix(wordStart.ReplaceAllString(word, "|$1"), "|")
	return "|" + strings.ToLower(word) + "|"
}

var wordStart = regexp.MustCompile(`[-_ ]|(\p{Lu})`)

// otherNames maps the folded names of settings of other gateways to the names here, in order of preference.
var otherNames = map[string][]string{
	"backend": {"service", "upstreams"}, "backends": {"services", "upstreams"}, "destination": {"service", "upstreams"},
	"entrypoints": {"listeners"}, "listen": {"listeners", "address"}, "loadbalancer": {"upstreams"},
	"loadbalancing": {"balance"}, "location": {"path"}, "locations": {"routes"}, "port": {"address"},
	"prefix": {"path", "strip"}, "proxypass": {"service", "upstreams"}, "ratelimiting": {"limit", "limits"},
	"retries": {"retry"}, "routers": {"routes"}, "rewrite": {"strip"}, "server": {"listeners", "upstreams"},
	"servername": {"host"}, "servers": {"listeners", "upstreams"}, "affinity": {"sticky"},
	"sessionaffinity": {"sticky"}, "mirrors": {"mirror"}, "mirroring": {"mirror"}, "percent": {"sample"},
	"realipheader": {"trusted_headers"}, "setrealipfrom": {"trusted_proxies"}, "trustedips": {"trusted_proxies"},
	"rootcas": {"trusted_ca"}, "cacertificates": {"trusted_ca"},
	"targets": {"upstreams"}, "upstream": {"service"}, "uri": {"path"}, "url": {"upstreams", "path"},
}

// ourName returns the one of keys that has the same meaning as key, or else key.
func ourName(key string, keys []string) string {
	for _, ours := range otherNames[folded(key)] {
		if slices.Contains(keys, ours) {
			return ours
		}
	}
	return key
}

var separators = strings.NewReplacer("_", "", "-", "", " ", "")

func folded(word string) string { return strings.ToLower(separators.Replace(word)) }

// Distance counts the typing errors between two names, up to limit. Case, spaces, dashes and underscores do not count.
func Distance(a, b string, limit int) int {
	return min(limit, editDistance(folded(a), folded(b), limit))
}

// editDistance counts the letters to insert, delete, replace or swap with their neighbour to get from a to b
// (optimal string alignment). It gives up at limit.
func editDistance(a, b string, limit int) int {
	if len(a)-len(b) >= limit || len(b)-len(a) >= limit {
		return limit
	}
	for a != "" && b != "" && a[0] == b[0] { // the ids of tenants often differ only at their ends
		a, b = a[1:], b[1:]
	}
	var before []int
	last := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			replace := last[j-1]
			if a[i-1] != b[j-1] {
				replace++
			}
			row[j] = min(replace, last[j]+1, row[j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		if slices.Min(row) >= limit && slices.Min(last) >= limit {
			return limit
		}
		before, last = last, row
	}
	return last[len(b)]
}

// DidYouMean returns the hint for an unknown word: the most similar candidate, and up to 20 of all.
func DidYouMean(word string, noun string, candidates []string) string {
	if len(candidates) == 0 {
		return "there are no " + noun
	}
	all := strings.Join(candidates, ", ")
	if len(candidates) > 20 {
		all = strings.Join(candidates[:20], ", ") + ", …"
	}
	if s := suggest(word, candidates); s != "" {
		return "did you mean \"" + s + "\"? (" + all + ")"
	}
	return "the " + noun + " are " + all
}
