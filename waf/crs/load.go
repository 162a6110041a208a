package crs

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/corazawaf/coraza/v3"

	"sluice/waf/prefilter"
	"sluice/waf/seclang"
)

// loaded has the loaded files of a profile.
type loaded struct {
	files      []string // names for the engine, in order
	root       rootFS
	rules      []*seclang.Rule
	removed    map[int]bool // rules, by id, that are known and do not run
	amendments []amendment
	own        ownBudget
	warnings   []Warning
}

const setupFile, lastFile = "sluice/setup.conf", "sluice/last.conf"

// names returns the files in order: setup, the operator's rules, the rules with findings, and scoring.
func (p Profile) names(root rootFS) []string {
	pattern, own := "REQUEST-*", "second.conf"
	begin, end := "REQUEST-911", "REQUEST-949"
	if p.Responses {
		pattern, own = "RESPONSE-*", "leaks.conf"
		begin, end = "RESPONSE-950", "RESPONSE-959"
	}
	crs := coreFiles(pattern)
	at := func(prefix string) int {
		return slices.IndexFunc(crs, func(n string) bool { return path.Base(n) >= prefix })
	}
	first, scoring := at(begin), at(end)
	names := []string{setupFile, root.own("base.conf")}
	if p.Responses {
		names[1] = initializationFile
	}
	names = append(append(names, crs[:first]...), p.Rules...)
	names = append(names, crs[first:scoring]...)
	if !p.Web && !p.Responses {
		names = append(names, root.own("api.conf"))
	}
	if p.Second {
		names = append(names, root.own(own))
	}
	return append(names, crs[scoring:]...)
}

// load reads all files of the profile.
func (p Profile) load() (*loaded, error) {
	l := &loaded{root: rootFS{setupFile: p.setup()}, removed: make(map[int]bool)}
	maps.Copy(l.root, p.Files)
	if !p.Responses {
		p.adapt(l.root)
	}
	if !p.Web && !p.Responses {
		l.root.keepProjects()
		if p.Paranoia <= 2 {
			l.root.askForSQLWords()
			l.root.narrowPatterns()
		}
		if len(p.Rules) == 0 { // otherwise the list may be another
			l.root.nameRestrictedHeaders()
		}
	}
	l.files = p.names(l.root)
	var err error
	var own []seclang.Directive
	byFile := make(map[string][]seclang.Directive)
	for _, name := range l.files {
		isOwn := slices.Contains(p.Rules, name)
		if byFile[name], err = l.read(name, isOwn); err != nil {
			return nil, err
		}
		if isOwn {
			own = append(own, byFile[name]...)
		}
	}
	if err := p.unique(l.rules); err != nil {
		return nil, err
	}
	places := make(map[place]*seclang.Rule, len(l.rules))
	unsuitable := p.unsuitable(own)
	for _, r := range l.rules {
		places[place{r.File, r.Line}] = r
		// The operator's rules for requests would refuse before those for responses run.
		forRequests := p.Responses && slices.Contains(p.Rules, r.File) && prefilter.Phase(r) < 3
		l.removed[r.ID] = forRequests || prefilter.Level(r) > p.Paranoia || slices.Contains(unsuitable, r.ID)
	}
	last := []byte(amend(l.rules, l.amendments, l.removed))
	if !p.Web {
		last = append(last, extendToAttributes(l.rules)...)
	}
	for _, r := range l.rules {
		if l.removed[r.ID] {
			last = fmt.Appendf(last, "SecRuleRemoveById %d\n", r.ID)
		}
	}
	confined := p.confine(l, byFile, places)
	l.warnings = confined.warnings
	rewritten := unsharedConditions(l.rules)
	for name, ds := range byFile {
		for i, d := range ds {
			at := place{d.File, d.Line}
			ds[i].Raw = cmp.Or(rewritten[at], confined.texts[at], d.Raw)
		}
		if slices.Contains(p.Rules, name) {
			l.root[name] = textOf(ds, confined.targets)
		} else {
			l.root[name] = p.forEngine(ds, places)
		}
	}
	l.root[lastFile] = string(last)
	l.files = append(l.files, lastFile)
	return l, nil
}

// read reads the rules and the amendments of a file. It returns its directives without the amendments, which come
// after all rules.
func (l *loaded) read(name string, isOwn bool) ([]seclang.Directive, error) {
	text, err := l.root.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("read rules: %w", err)
	}
	ds, err := seclang.Split(name, string(text))
	if err == nil && isOwn {
		err = l.own.takeDirectives(name, len(ds))
	}
	if err != nil {
		return nil, err
	}
	for _, d := range ds {
		switch {
		case amends(d):
			a, err := parseAmendment(d)
			if err != nil {
				return nil, err
			}
			l.amendments = append(l.amendments, a)
		case isOwn && d.Name != "secrule" && d.Name != "secaction" && d.Name != "secmarker":
			// It would change the engine's settings, or change rules unknown to the prefilter.
			return nil, fmt.Errorf("%s:%d: %s is not allowed here: write SecRule, SecAction, SecMarker, "+
				"SecRuleRemoveById, SecRuleRemoveByTag, SecRuleRemoveByMsg or SecRuleUpdateTargetById; "+
				"limits and modes are settings of the configuration", d.File, d.Line, d.Name)
		}
	}
	rules, err := seclang.Rules(ds)
	for _, r := range rules {
		if err == nil && isOwn {
			err = l.own.takeRule(r, l.root)
		}
	}
	l.rules = append(l.rules, rules...)
	return slices.DeleteFunc(ds, amends), err
}

// nameRestrictedHeaders puts the list of rule 920450 into its first condition. That matches every name, so the first
// request with each new set of fields would need the engine.
func (f rootFS) nameRestrictedHeaders() {
	const rest = `$" \` + "\n    \"id:920450,"
	names := strings.ReplaceAll(strings.Trim(apiHeaders, "/"), "/ /", "|")
	f.replace(coreDir+"REQUEST-920-PROTOCOL-ENFORCEMENT.conf", "^.*"+rest, "^(?:"+names+")"+rest)
}

// unique checks that no other rule has the id of an operator's rule.
func (p Profile) unique(rules []*seclang.Rule) error {
	seen := make(map[int]*seclang.Rule, len(rules))
	for _, r := range rules {
		first := seen[r.ID]
		switch {
		case first == nil:
			seen[r.ID] = r
		case slices.Contains(p.Rules, first.File):
			return fmt.Errorf("%s:%d: the id %d is also that of a rule in %s:%d",
				first.File, first.Line, r.ID, r.File, r.Line)
		}
	}
	return nil
}

// findBadRule returns an error with the operator's rule that the engine refuses, because the engine does not tell
// which one it is.
func (p Profile) findBadRule(l *loaded, err error) error {
	for _, r := range l.rules {
		if !slices.Contains(p.Rules, r.File) {
			continue
		}
		root := rootFS{} // under the file's name, because lists are relative to it
		for _, link := range r.Links() {
			root[r.File] += withOwnPhrases(link.Raw) + "\n"
		}
		alone := coraza.NewWAFConfig().WithRootFS(root).WithDirectivesFromFile(r.File)
		engine, err := coraza.NewWAF(alone)
		closeEngine(engine)
		if err != nil {
			_, why, _ := strings.Cut(err.Error(), `the directive "secrule": `)
			return fmt.Errorf("%s:%d: rule %d: %s", r.File, r.Line, r.ID, cmp.Or(why, err.Error()))
		}
	}
	return fmt.Errorf("build the rules: %w", err)
}
