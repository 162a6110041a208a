package apifile

import (
	"bytes"
	_ "embed" // api.yaml.tmpl
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// Name is the name of the file.
const Name = "api.yaml"

// Options say where the files go.
type Options struct {
	Path    string                             // of the file with the service
	Include string                             // the value of include in the main file
	OwnLogs bool                               // the caller adds the section logs to the main file
	Compile func(*conf.Document) conf.Problems // finds what is wrong with a valid document, and runs its tests
}

// Files are the texts to write, and what to tell the user about them.
type Files struct {
	API   []byte
	Main  []byte // the configuration for this machine, which includes the other
	Notes []string

	Variables []string // those that replace a default of API
}

// Write returns the files for a service whose callers have tokens of an issuer.
func Write(issuer *Issuer, s *Service, o Options) (*Files, error) {
	at, err := s.locate()
	if err != nil {
		return nil, err
	}
	c := &content{Issuer: issuer, Service: "api", Variable: "SERVICE_URL"}
	files, err := c.render(s, at)
	if err != nil {
		return nil, err
	}
	local := localSettings(s, o.OwnLogs)
	warnings, err := check(slices.Concat(files.API, []byte(local)), func(string) (string, bool) { return "", false }, o)
	if err != nil {
		return nil, err
	}
	files.Main = []byte("# The gateway on this machine. Production has its own sluice.yaml, which includes the same " +
		"files.\ninclude: " + o.Include + "\n" + local)
	files.Notes = slices.Concat(issuer.summary(), files.Notes, warnings)
	files.Variables = append(files.Variables, "ISSUER", "AUDIENCE")
	return files, nil
}

// render chooses the routes of a service, and returns its file.
func (c *content) render(s *Service, at location) (*Files, error) {
	if prefixOf(at.root) != "" {
		return nil, fmt.Errorf("the service has the root path %q, and paths with the segment admin are closed to "+
			"customers; give it another root path", at.root)
	}
	r := newRoutes(at.root, at.operations, at.health)
	c.fill(s, r, at.strip)
	c.ActiveCheck, c.failedChecks = s.activeCheck(at.checks)
	var api bytes.Buffer
	if err := parseTemplate().Execute(&api, c); err != nil {
		return nil, err
	}
	return &Files{API: api.Bytes(), Notes: notes(c, s, r), Variables: []string{c.Variable}}, nil
}

// localSettings returns the settings of the main file beside its include.
func localSettings(s *Service, ownLogs bool) string {
	var d draft.Draft
	d.Service("api", conf.Service{Upstreams: []conf.Upstream{{URL: s.upstream()}}})
	text := `listeners: [{address: "127.0.0.1:` + d.FreePort(8080) + `"}]` + "\nheaders: {preset: api}\n"
	if port := d.FreePort(9090); port != "9090" { // the admin listener's default
		text += `admin: {address: "127.0.0.1:` + port + `"}` + "\n"
	}
	if !ownLogs {
		text += "logs: {access: {file: data/access.log}}\n"
	}
	return text
}

// check loads a configuration as sluice check would, and returns the warnings about its text.
func check(text []byte, env func(string) (string, bool), o Options) (warnings []string, _ error) {
	doc, problems := conf.LoadText(o.Path, text, env)
	if doc != nil {
		doc.WAF.Mode = "off" // the file has no rules of its own, and the others take long to compile
		problems = append(problems, o.Compile(doc)...)
	}
	if err := problems.Err(); err != nil {
		return nil, fmt.Errorf("nothing was written, because the configuration would have an error: %w", err)
	}
	for _, p := range problems {
		if p.Position.File == o.Path {
			warnings = append(warnings, "Warning: "+p.Error())
		}
	}
	return warnings, nil
}

//go:embed api.yaml.tmpl
var templateText string

func parseTemplate() *template.Template {
	functions := template.FuncMap{"text": yamlText, "variable": variable}
	return template.Must(template.New(Name).Funcs(functions).Parse(templateText))
}

// content fills the template. Its routes and requests are YAML already.
type content struct {
	Issuer   *Issuer // nil in the file of a further service
	Service  string
	Variable string // it replaces Upstream
	Upstream string
	Document string // the value of openapi.url
	FastAPI  bool

	ActiveCheck  string
	failedChecks []string

	Rule []string // its lines
	rule *customerRule

	Rest, Example                           string
	Admin, Uploads, Health, Offered, Guards []string

	OffersParameters bool
	Withheld         string // an operation for which no route is offered

	Request    string
	AdminTests []adminTest
}

// adminTest is a request that a customer must not get through.
type adminTest struct{ Request, Expect string }

func (c *content) fill(s *Service, r *routes, strip string) {
	c.Upstream = s.upstream()
	target := []string{"service: " + c.Service}
	if strip != "" {
		target = append(target, "strip: "+yamlText(strip))
	}
	if conf.IsDocumentPath(s.DocumentPath) {
		c.Document = s.DocumentPath
		c.FastAPI = s.Document.FastAPI
	}
	if c.Document == "/openapi.json" {
		c.Document = "auto"
	}
	c.rule = newCustomerRule(r.root, r.exceptions())
	c.Rule = c.rule.lines
	lines := func(routes []route, rules func(route) []string) (all []string) {
		for _, rt := range routes {
			all = append(all, routeText(rt, r.root, slices.Concat(target, rules(rt))))
		}
		return all
	}
	c.Rest = lines([]route{{path: "/*"}}, closedRules)[0]
	c.Example = lines([]route{{path: "/your/webhook", method: http.MethodPost}}, openRules)[0]
	c.Admin = lines(r.admin, closedRules)
	c.Uploads = lines(r.uploads, closedRules)
	c.Guards = lines(r.guards, closedRules)
	c.Health = lines(r.health, healthRules)
	c.Offered = lines(r.offered, openRules)
	c.OffersParameters = slices.ContainsFunc(r.offered, func(rt route) bool { return strings.Contains(rt.path, "{") })
	if len(r.withheld) > 0 {
		c.Withheld = r.withheld[0].method + " " + r.root + r.withheld[0].path
	}

	request := func(path string) string { return yamlText("GET " + r.root + path) }
	c.Request = request(r.unknownPath("path"))
	for _, prefix := range r.admin {
		path := strings.TrimSuffix(parameterName.ReplaceAllString(prefix.path, "1"), "*") + "any"
		expect := "403"
		if r.matching(path) == 1 {
			// The rule for customers rejects the request, too, so only the name shows a misspelt route.
			expect = "{status: 403, route: " + yamlText(r.root+prefix.path) + "}"
		}
		c.AdminTests = append(c.AdminTests, adminTest{request(path), expect})
	}
	c.AdminTests = append(c.AdminTests, adminTest{request(r.unknownPath("admin")), "403"})
}

func closedRules(rt route) []string {
	rules := []string{"max_body: 1MiB"}
	if rt.upload {
		rules = []string{"max_body: 100MiB", "queue: false"}
	}
	if rt.admin {
		return append(rules, conf.StaffAllow, conf.StaffRequire)
	}
	return append(rules, "allow: *customers")
}

func openRules(route) []string { return []string{"max_body: 1MiB", "auth: none"} }

func healthRules(route) []string { return []string{"max_body: 1B", "auth: none", "cost: 0"} }

// routeText returns a route as an item of routes. An admin's route is too long for one line.
func routeText(rt route, root string, rest []string) string {
	settings := []string{"path: " + yamlText(root+rt.path)}
	if rt.method != "" {
		settings = append(settings, "methods: ["+rt.method+"]")
	}
	settings = append(settings, rest...)
	if rt.admin {
		return "- " + strings.Join(settings, "\n    ")
	}
	return "- {" + strings.Join(settings, ", ") + "}"
}

// plainScalar matches the names, URLs, paths and requests that YAML reads as text without quotes, even within braces.
// No name of a claim that is used here is one of YAML's words, such as null.
var plainScalar = regexp.MustCompile(`^(GET )?[A-Za-z/][\w./*:-]*[\w/*]$`)

// yamlText returns a value that the gateway reads as exactly this text.
func yamlText(text string) string {
	if plainScalar.MatchString(text) {
		return text
	}
	return strconv.Quote(strings.ReplaceAll(text, "${", "$${")) // YAML has all of Go's escapes
}

// variable returns a value for a variable with a default, which must pass [isPlainText].
func variable(name, byDefault string) string {
	return strconv.Quote("${" + name + ":-" + byDefault + "}")
}
