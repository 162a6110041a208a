package main

import (
	"io/fs"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
)

// The rule set tags each rule that detects something with its level. The tuning does not read these tags.
func TestTunedRulesAreAllOfTheFirstLevelAndNoneOfAHigher(t *testing.T) {
	tuned, err := tunedRules()
	if err != nil {
		t.Fatal(err)
	}
	id := regexp.MustCompile(`"id:\d+,`)
	level := regexp.MustCompile(`tag:'paranoia-level/(\d)'`)
	kept := id.FindAllString(tuned, -1)
	seen := map[bool]int{}
	for _, name := range must.Get(fs.Glob(coreRules, "REQUEST-*.conf")) {
		for rule := range strings.SplitSeq(string(must.Get(fs.ReadFile(coreRules, name))), "\nSecRule ") {
			rule, _, _ = strings.Cut(rule, "\n#")
			tag := level.FindStringSubmatch(rule)
			if tag == nil {
				continue
			}
			want := tag[1] == "1"
			seen[want]++
			if got := slices.Contains(kept, id.FindString(rule)); got != want {
				t.Errorf("%s: %s of level %s: kept is %v, want %v", name, id.FindString(rule), tag[1], got, want)
			}
		}
	}
	if seen[true] < 100 || seen[false] < 100 {
		t.Errorf("found %d rules of the first level and %d others, want at least 100 of each", seen[true], seen[false])
	}
}

func TestEachRateLimitHeaderIsProved(t *testing.T) {
	now := time.Unix(1_795_430_340, 0)
	right := http.Header{}
	right.Set("X-RateLimit-Limit", "1000")
	right.Set("X-RateLimit-Remaining", "417")
	right.Set("X-RateLimit-Reset", "1795431600")
	right.Set("RateLimit-Policy", `"tenant";q=1000;w=3600`)
	right.Set("RateLimit", `"tenant";r=417;t=1260`)
	if err := checkLimitHeaders(right, 1000, 417, now); err != nil {
		t.Error(err)
	}
	for name := range right {
		for _, wrong := range []string{"", "7", `"tenant";r=417;t=-1`} {
			header := right.Clone()
			header.Set(name, wrong)
			if checkLimitHeaders(header, 1000, 417, now) == nil {
				t.Errorf("%s: %q was accepted", name, wrong)
			}
		}
	}
}
