package crs

import (
	"flag"
	"strings"
	"testing"

	"sluice/internal/testkit/benign"
	"sluice/internal/testkit/long"
)

var installed = flag.String("installed", "/usr/share/doc", "folders of installed packages, separated by commas")

// Texts of another origin than Go modules pass. They differ from machine to machine, so this is a measurement and no
// part of the usual tests.
func TestInstalledTextsPass(t *testing.T) {
	long.Only(t, "waf")
	ours := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	p := &positions[2]
	for root := range strings.SplitSeq(*installed, ",") {
		all, err := benign.InstalledTexts(root)
		if err != nil {
			t.Fatal(err)
		}
		halves := map[bool][]string{}
		for _, text := range all {
			halves[text.Unseen] = append(halves[text.Unseen], text.Text)
		}
		tuning, of := refusedAt(ours, p, halves[false], 1, func(text string, v *Verdict) {
			for _, f := range v.Findings {
				t.Logf("%d matches %q in %.400q", f.Rule, f.Text, text)
			}
		})
		t.Logf("%s: tuning half: %d of %d refused (%.2f %%)", root, tuning, of, 100*float64(tuning)/float64(of))
		if *showAt != "" {
			continue // whoever tunes must not see the other half
		}
		refused, tried := refusedAt(ours, p, halves[true], 1, nil)
		share := 100 * float64(refused) / float64(tried)
		t.Logf("%s: judging half: %d of %d refused (%.2f %%)", root, refused, tried, share)
		if share > p.texts {
			t.Errorf("%s: want %.1f %% at most", root, p.texts)
		}
	}
}
