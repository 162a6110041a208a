package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	lts "github.com/corazawaf/coraza-coreruleset/lts/v4"

	"sluice/internal/must"
	"sluice/waf/seclang"
)

// coreRules has the files of the Core Rule Set that sluice embeds.
var coreRules = must.Get(fs.Sub(lts.FS, "@owasp_crs_lts"))

// writeRules creates dir with ModSecurity's all.conf, and the lists that its rules read.
func writeRules(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for _, name := range must.Get(fs.Glob(coreRules, "*.data")) {
		if err := os.WriteFile(filepath.Join(dir, name), must.Get(fs.ReadFile(coreRules, name)), 0o600); err != nil {
			return err
		}
	}
	rules, err := tunedRules()
	if err != nil {
		return err
	}
	settings := must.Get(fs.ReadFile(configs, "configs/whole-modsecurity.conf"))
	return os.WriteFile(filepath.Join(dir, "all.conf"), append(settings, rules...), 0o600)
}

// tunedRules returns the rules for requests at paranoia level 1. ModSecurity pays in each request for rules that it
// skips and for tags, so these are cut out. So are the exceptions for cookies and for Apache's own requests.
func tunedRules() (string, error) {
	var text strings.Builder
	for _, name := range must.Get(fs.Glob(coreRules, "REQUEST-*.conf")) {
		if strings.Contains(name, "COMMON-EXCEPTIONS") {
			continue
		}
		directives, err := seclang.Split(name, string(must.Get(fs.ReadFile(coreRules, name))))
		if err != nil {
			return "", err
		}
		directives = firstLevel(directives)
		rules, err := seclang.Rules(directives)
		if err != nil {
			return "", err
		}
		withoutActions := linesWithoutActions(rules)
		for _, d := range directives {
			line := ruleTag.ReplaceAllStringFunc(d.Raw, keepUsedTag)
			if slices.Contains(withoutActions, d.Line) {
				line += ` "t:none"` // ModSecurity 3.0.9 takes the next line for the actions
			}
			fmt.Fprintln(&text, line)
		}
	}
	return text.String(), nil
}

var (
	// higherLevels matches the rule that skips the rest of a file at level 1.
	higherLevels = regexp.MustCompile(`^TX:DETECTION_PARANOIA_LEVEL "@lt 2"`)

	// idleRule matches the rules that do nothing at level 1: the skips for level 0, the sums of higher levels' scores,
	// and rule 901181, which exempts attributes of XML by tags, and which ModSecurity 3.0.9 cannot parse.
	idleRule = regexp.MustCompile(`^TX:\w+_PARANOIA_LEVEL "@(lt 1|ge [234])"|"id:901181,`)

	ruleTag = regexp.MustCompile(`\btag:'[^']*',`)
)

// firstLevel returns the directives of a file that have an effect at paranoia level 1.
func firstLevel(directives []seclang.Directive) []seclang.Directive {
	var kept []seclang.Directive
	for _, d := range directives {
		if higherLevels.MatchString(d.Args) {
			break
		}
		if !idleRule.MatchString(d.Args) {
			kept = append(kept, d)
		}
	}
	return kept
}

func linesWithoutActions(rules []*seclang.Rule) []int {
	var lines []int
	for _, rule := range rules {
		for _, link := range rule.Chain {
			if len(link.Actions) == 0 {
				lines = append(lines, link.Line)
			}
		}
	}
	return lines
}

// keepUsedTag keeps the tag by which the rule set spares harmless paths its rules against XSS.
func keepUsedTag(tag string) string {
	if tag == "tag:'xss-perf-disable'," {
		return tag
	}
	return ""
}
