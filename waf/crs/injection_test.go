package crs

import (
	"encoding/base64"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/corazawaf/libinjection-go"

	"sluice/internal/testkit/long"
	"sluice/waf/prefilter"
)

func TestPaddingHidesNoSQLInjection(t *testing.T) {
	words := slices.Concat(sqlKeywords(t), separators())
	folded := sqlUnits()
	g := rand.New(rand.NewPCG(long.Seed(t, 1), 0))
	pick := func(list ...string) string { return list[g.IntN(len(list))] }
	injections, givenUp := 0, 0
	for range long.Size(5000, 200_000) {
		unit := pick(pick(folded...), pick(words...)+pick(".", "`", pick(words...)))
		repeats := 1 << g.IntN(10)
		attack := pick("1 UNION SELECT a FROM b", "a' OR '1'='1", `a" OR sleep(5)#`, "1;DROP TABLE a", "1/**/OR`a`=1--")
		at := g.IntN(len(attack) + 1)
		value := attack[:at] + strings.Repeat(unit, repeats) + attack[at:]
		want, wantFingerprint := libinjection.IsSQLi(value)
		got, fingerprint := prefilter.IsSQLi(value)
		if want {
			injections++
		}
		if got == want && fingerprint == wantFingerprint {
			continue
		}
		givenUp++
		if !got || repeats <= 16 {
			t.Fatalf("%d times %q at byte %d of %q: got %v %q, want %v %q",
				repeats, unit, at, attack, got, fingerprint, want, wantFingerprint)
		}
	}
	if injections == 0 || givenUp == 0 {
		t.Errorf("%d values were injections and %d too expensive, want some of both", injections, givenUp)
	}
}

// A keyword can follow any of these tokens within one word. If it went uncounted, its chain would take quadratic time.
func TestEachChainOfKeywordsIsAnInjection(t *testing.T) {
	links := []string{".", "`a`", ".1", ".1e", ".1e1.e", "``0xF", "``0b", "``1f", ".$", ".$a$$a$", ".\x01", ".\x7f",
		"." + strings.Repeat("1", 40)}
	for _, keyword := range append(sqlKeywords(t), "dıv") {
		if strings.ContainsAny(keyword, " .!<>=&|:~") || len(keyword) > 30 {
			continue
		}
		for _, link := range links {
			if _, fingerprint := prefilter.IsSQLi(strings.Repeat(keyword+link, 200)); fingerprint != "X" {
				t.Fatalf("repeated %q has the fingerprint %q, want X", keyword+link, fingerprint)
			}
		}
	}
}

// A keyword may begin at each letter of such a part, and looking all of them up would cost more than the check.
func TestALongWordOfDottedNumbersIsAnInjection(t *testing.T) {
	if _, fingerprint := prefilter.IsSQLi(repeatTo("1aaaaaaaaaaaaaaa.", 2<<10)); fingerprint != "X" {
		t.Errorf("got the fingerprint %q, want X", fingerprint)
	}
}

func TestLongWordsAreNoSQLInjection(t *testing.T) {
	noise := make([]byte, 96<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	encoded := base64.RawURLEncoding.EncodeToString(noise)
	for name, value := range map[string]string{
		"JWT":              "eyJhbGciOiJSUzI1NiJ9." + encoded + "." + encoded[:342],
		"Base64":           base64.StdEncoding.EncodeToString(noise),
		"Base64 with dots": strings.ReplaceAll(encoded, "-", "."),
		"dotted name":      repeatTo("com.example.billing.v2.", 64<<10),
		"host of keywords": repeatTo("as.in.is.", 253),
		"object id":        repeatTo("1.3.6.1.4.1.", 64<<10),
		"test progress":    repeatTo("......F..s...", 64<<10),
		"CSS selectors":    repeatTo("div.table.left.text,", 64<<10),
		"minified code":    repeatTo("e.select.values.length&&t.default.key.set(`div`);", 64<<10),
	} {
		if found, fingerprint := prefilter.IsSQLi(value); found {
			t.Errorf("%s is an injection with the fingerprint %q", name, fingerprint)
		}
	}
}

func TestEachSQLRuleFindsAChainOfKeywords(t *testing.T) {
	long.Test(t)
	file := filepath.Join(t.TempDir(), "custom.conf")
	const rule = `SecRule ARGS "@detectSQLi" "id:10001,phase:1,deny,log,msg:'SQL',capture,chain"
SecRule TX:0 "@streq X" "t:none"`
	if err := os.WriteFile(file, []byte(rule), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		profile Profile
		rule    int
	}{
		"api":    {Profile{Paranoia: 1, Second: true}, 942100},
		"web":    {Profile{Paranoia: 1, Web: true}, 942100},
		"custom": {Profile{Paranoia: 1, Rules: []string{file}}, 10001},
	} {
		r := get("/?a=" + url.QueryEscape(strings.Repeat("DIV.", 500)+sqlEnd))
		v := ruleSetOf(t, c.profile).Inspect(r, &Settings{Threshold: 5, Limits: DefaultLimits})
		if !slices.Contains(ids(v), c.rule) {
			t.Errorf("%s: got the rules %v, want %d", name, ids(v), c.rule)
		}
	}
}
