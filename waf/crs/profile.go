package crs

import (
	"cmp"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	coreruleset "github.com/corazawaf/coraza-coreruleset/v4"
	"github.com/corazawaf/coraza/v3"

	"sluice/internal/must"
	"sluice/internal/textfile"
	"sluice/waf/prefilter"
	"sluice/waf/seclang"
)

//go:embed rules/*.conf
var ownRules embed.FS

// Profile selects the rules of an engine. Routes with equal profiles share one.
type Profile struct {
	Paranoia  int      // 1 to 4
	Web       bool     // the rule set's own defaults, made for web sites; otherwise those of contexts.go
	Second    bool     // adds our own rules: rules/second.conf and rules/leaks.conf
	Rules     []string // files with the operator's rules, in order
	Files     Files    // the content of Rules and of their lists; nil: it is read from disk
	Responses bool     // the rules for responses, not for requests
}

// Key identifies a profile, apart from the content of its files.
func (p Profile) Key() string {
	return fmt.Sprintf("%d %t %t %t %s", p.Paranoia, p.Web, p.Second, p.Responses, strings.Join(p.Rules, "\x00"))
}

// Additions for APIs to the Core Rule Set's defaults, which were made for web sites: methods, content types, and
// Expect, which curl sends with larger bodies.
const (
	methods    = "GET HEAD POST OPTIONS PUT PATCH DELETE"
	mediaTypes = "|application/x-www-form-urlencoded| |multipart/form-data| |text/xml| |application/xml| |application/soap+xml| " +
		"|application/json| |application/problem+json| |application/merge-patch+json| |application/json-patch+json| |application/vnd.api+json| " +
		"|application/ld+json| |application/graphql| |application/graphql-response+json| |application/cloudevents+json| |application/x-ndjson| " +
		"|application/problem+xml| |application/octet-stream| |application/protobuf| |application/x-protobuf| |application/grpc| |application/grpc+proto| " +
		"|application/grpc-web| |application/grpc-web+proto| |application/grpc-web-text| |application/grpc+json| |application/grpc-web+json| " +
		"|application/connect+proto| |application/connect+json| |application/proto| |application/msgpack| |application/cbor| |application/pdf| " +
		"|application/gzip| |application/zip| |text/plain| |text/csv| |image/png| |image/jpeg| |image/webp| |image/gif|"
	webHeaders = "/content-encoding/ /proxy/ /lock-token/ /content-range/ /if/ /x-http-method-override/ /x-http-method/ /x-method-override/ /x-middleware-subrequest/"
	apiHeaders = "/content-encoding/ /proxy/ /x-middleware-subrequest/"
	// charsets are those that contain ASCII unchanged, under the names that clients use.
	charsets = "|utf-8| |utf8| |us-ascii| |ascii| |iso-8859-1| |iso8859-1| |latin1| |iso-8859-2| |iso-8859-5| |iso-8859-7| |iso-8859-9| |iso-8859-15| " +
		"|windows-1250| |windows-1251| |windows-1252| |windows-1253| |windows-1254| |windows-1256| |koi8-r| |euc-jp| |euc-kr| |gb2312|"
)

// extensions returns the file extensions that the Core Rule Set refuses in a path, without .com: paths of APIs may
// end in domains and email addresses.
func extensions() string {
	text, err := fs.ReadFile(coreruleset.FS, "@owasp_crs/REQUEST-901-INITIALIZATION.conf")
	_, list, found := strings.Cut(string(text), "tx.restricted_extensions=")
	list, _, closed := strings.Cut(list, "'")
	if err != nil || !found || !closed {
		panic("BUG: the rule set has no list of restricted extensions")
	}
	return strings.Replace(list, " .com/", "", 1)
}

// Thresholds are set for each request and response, because they differ between routes.
const thresholdVariable, responseThreshold = "inbound_anomaly_score_threshold", "outbound_anomaly_score_threshold"

// requestSettings are the engine's. Its limits cut off, so they are far above ours, which refuse.
const requestSettings = `SecRuleEngine On
SecRequestBodyAccess On
SecRequestBodyLimit 1073741824
SecRequestBodyInMemoryLimit 1073741824
SecRequestBodyLimitAction Reject
SecRequestBodyJsonDepthLimit 1024
SecArgumentsLimit 1000000
SecAuditEngine Off
`

// setup returns the directives that come before all rules.
func (p Profile) setup() string {
	level := `SecAction "id:900990,phase:1,pass,t:none,nolog,setvar:tx.crs_setup_version=4250,` +
		"setvar:tx.blocking_paranoia_level=" + strconv.Itoa(p.Paranoia)
	if p.Responses {
		// The engine gets the body as a variable, so that it does not copy it.
		return "SecRuleEngine On\nSecResponseBodyAccess Off\nSecAuditEngine Off\n" +
			"SecDefaultAction \"phase:3,log,auditlog,pass\"\nSecDefaultAction \"phase:4,log,auditlog,pass\"\n" +
			level + "\"\n"
	}
	headers := apiHeaders
	more := ",setvar:'tx.allowed_request_content_type_charset=" + charsets + "'"
	if p.Web {
		headers, more = webHeaders, ""
	}
	return requestSettings + level + fmt.Sprintf(`,setvar:'tx.allowed_methods=%s',`+
		`setvar:'tx.allowed_request_content_type=%s',setvar:'tx.restricted_headers_basic=%s',`+
		`setvar:'tx.restricted_extensions=%s'%s"`+"\n", methods, mediaTypes, headers, extensions(), more)
}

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
	crs := must.Get(fs.Glob(coreruleset.FS, "@owasp_crs/"+pattern+".conf"))
	slices.Sort(crs)
	at := func(prefix string) int {
		return slices.IndexFunc(crs, func(n string) bool { return path.Base(n) >= prefix })
	}
	first, scoring := at(begin), at(end)
	names := []string{setupFile, root.own("base.conf")}
	if p.Responses {
		names[1] = "@owasp_crs/REQUEST-901-INITIALIZATION.conf"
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
	f.replace("@owasp_crs/REQUEST-920-PROTOCOL-ENFORCEMENT.conf", "^.*"+rest, "^(?:"+names+")"+rest)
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

// isSetupOrScoring reports whether a rule only initialises variables or adds up the scores of others.
func isSetupOrScoring(r *seclang.Rule) bool {
	isOf := func(prefix string) bool { return strings.HasPrefix(r.File, "@owasp_crs/"+prefix) }
	return r.File == setupFile || slices.ContainsFunc([]string{
		"REQUEST-901-", "REQUEST-905-", "REQUEST-949-", "REQUEST-999-",
		"RESPONSE-959-", "RESPONSE-980-", "RESPONSE-999-",
	}, isOf)
}

// influences reports whether a rule keeps others from matching in some requests, on conditions that the others do
// not have. Rules of the operator may do so, and those of the Core Rule Set that disable all rules for the server's
// own requests.
func (p Profile) influences(r *seclang.Rule) bool {
	may := slices.Contains(p.Rules, r.File) || strings.HasPrefix(r.File, "@owasp_crs/REQUEST-905-")
	return may && prefilter.Influences(r)
}

// rootFS has the rule set, our own rules, and the operator's files by their paths.
type rootFS map[string]string

func (f rootFS) own(name string) string {
	f["sluice/"+name] = string(must.Get(ownRules.ReadFile("rules/" + name)))
	return "sluice/" + name
}

// Open implements fs.FS, but also accepts absolute paths, which operators use.
func (f rootFS) Open(name string) (fs.File, error) {
	if i := strings.Index(name, "@owasp_crs/"); i >= 0 {
		return coreruleset.FS.Open(name[i:])
	}
	return os.Open(name)
}

// ReadFile implements fs.ReadFileFS.
func (f rootFS) ReadFile(name string) ([]byte, error) {
	i := strings.Index(name, "@owasp_crs/")
	if text, ok := f[name[max(i, 0):]]; ok {
		return []byte(text), nil
	}
	if i >= 0 {
		return fs.ReadFile(coreruleset.FS, name[i:])
	}
	return textfile.ReadUpTo(name, maxOwnFile)
}
