package crs

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/corazawaf/libinjection-go"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
)

// The words for hostile inputs are read from the libraries' sources, so that an upgrade brings its new ones along.
const (
	injectionModule = "github.com/corazawaf/libinjection-go"
	engineModule    = "github.com/corazawaf/coraza/v3"
)

// sqlEnd makes a value look enough like SQL to be checked.
const sqlEnd = "=;"

// findInSource returns the first group of each match of a pattern in some files of a module, sorted.
func findInSource(t *testing.T, module, files, pattern string) (found []string) {
	t.Helper()
	long.Needs(t, "go")
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		t.Fatalf("find %s: %v", module, err)
	}
	re := regexp.MustCompile(pattern)
	for _, name := range must.Get(filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), files))) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, match := range re.FindAllSubmatch(must.Get(os.ReadFile(name)), -1) {
			found = append(found, string(match[1]))
		}
	}
	if len(found) == 0 {
		t.Fatalf("%s/%s no longer has %s", module, files, pattern)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// sqlKeywords returns libinjection's keywords and operators, without its fingerprints (F) and plain words (n).
func sqlKeywords(t *testing.T) []string {
	return findInSource(t, injectionModule, "sqli_data.go", `\t"(.+)": +'[^Fn]',`)
}

// htmlWords returns libinjection's tags, and its attributes without those for events.
func htmlWords(t *testing.T) (words []string) {
	for _, tag := range findInSource(t, injectionModule, "xss_decls.go", `\t"(\w+)",`) {
		words = append(words, "<"+tag)
	}
	for _, attribute := range findInSource(t, injectionModule, "xss_decls.go", `\{"(.+)", attributeType[^B]`) {
		words = append(words, " "+attribute+"=")
	}
	return words
}

// separators returns the texts that begin or end a token, a comment or an escape sequence.
func separators() []string {
	single := strings.Split("!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~ \n\x00\x01\xa0", "")
	sql := strings.Fields("`a` .1 .1e .0x 1.e $$ $a$ $. q'( x'a u&' \\' \\N /* */ /**/ --")
	html := strings.Fields("<a </ <!-- <![CDATA[ <% ]] a= &# &#x0 &amp &Tab;")
	escapes := strings.Fields(`%u %41 \u{ \0 ../ a/ é`)
	return slices.Concat(single, sql, html, escapes)
}

// keywordPairs returns each keyword of SQL with each separator.
func keywordPairs(t *testing.T) (pairs []string) {
	for _, keyword := range sqlKeywords(t) {
		for _, separator := range separators() {
			pairs = append(pairs, keyword+separator)
		}
	}
	return pairs
}

// slowestForLibinjection returns the hundred units whose repetition takes the plain library longest, the slowest first.
// It stops after five tokens of most others, so a random choice would rarely find these.
func slowestForLibinjection(t *testing.T, units []string) []string {
	took := make(map[string]time.Duration)
	for _, round := range []struct{ bytes, kept int }{{256, 2000}, {4 << 10, 200}, {16 << 10, 100}} {
		for _, unit := range units {
			value := repeatTo(unit, round.bytes)
			begin := processorTime(t)
			libinjection.IsSQLi(value)
			took[unit] = processorTime(t) - begin
		}
		slices.SortFunc(units, func(a, b string) int { return cmp.Compare(took[b], took[a]) })
		units = units[:round.kept]
	}
	return units
}

// repeatTo repeats a unit as often as it fits into a size, and at least once.
func repeatTo(unit string, size int) string { return strings.Repeat(unit, max(1, size/len(unit))) }
