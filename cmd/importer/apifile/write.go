package apifile

import (
	"bytes"
	_ "embed" // api.yaml.tmpl
	"errors"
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

// Variables are those that replace a default of the file.
var Variables = []string{"SERVICE_URL", "ISSUER", "AUDIENCE"}

// Options say where the files go.
type Options struct {
	Path    string                             // of api.yaml
	OwnLogs bool                               // the caller adds the section logs to the main file
	Compile func(*conf.Document) conf.Problems // finds what is wrong with a valid document, and runs its tests
}

// Files are the texts to write, and what to tell the user about them.
type Files struct {
	API   []byte
	Main  []byte // the configuration for this machine, which includes the other
	Notes []string
}

// Write returns the files for a service whose callers have tokens of an issuer.
func Write(issuer *Issuer, s *Service, o Options) (*Files, error) {
	root, err := s.root()
	if err != nil {
		return nil, err
	}
	if !isPlainText(s.upstream()) {
		return nil, errors.New("the URL of the service has braces or invisible characters; name the running service")
	}
	operations := s.operations()
	inServers := strings.TrimPrefix(root, s.Strip)
	repeated := false
	if path := beginsWith(inServers, operations); path != "" {
		repeated, err = s.repeatsPrefix(inServers, path)
		if err != nil {
			return nil, err
		}
	}
	switch {
	case repeated:
		root = s.Strip
	case s.lacksPrefix(inServers, operations):
		stripped := *s
		stripped.Strip = root
		s = &stripped
	}
	if prefixOf(root) != "" {
		return nil, fmt.Errorf("the service has the root path %q, and paths with the segment admin are closed to "+
			"customers; give it another root path, or run init without SERVICE and add routes for your staff", root)
	}
	prefix := strings.TrimPrefix(root, s.Strip) // of the paths that the service gets
	health := s.healthChecks(prefix, operations)
	r := newRoutes(root, operations, health)
	c := newContent(issuer, s, r)
	c.ActiveCheck, c.failedChecks = s.activeCheck(prefix, health)
	var api bytes.Buffer
	if err := parseTemplate().Execute(&api, c); err != nil {
		return nil, err
	}
	local := localSettings(s, o.OwnLogs)
	warnings, err := check(slices.Concat(api.Bytes(), []byte(local)), o)
	if err != nil {
		return nil, err
	}
	main := "# The gateway on this machine. Production has its own sluice.yaml, which includes the same " +
		Name + ".\ninclude: " + Name + "\n" + local
	return &Files{API: api.Bytes(), Main: []byte(main), Notes: append(notes(c, s, r), warnings...)}, nil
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

// check loads a configuration with the defaults of its variables, as sluice check would, and returns its warnings.
func check(text []byte, o Options) (warnings []string, _ error) {
	doc, problems := conf.LoadText(o.Path, text, func(string) (string, bool) { return "", false })
	if doc != nil {
		doc.WAF.Mode = "off" // the file has no rules of its own, and the others take long to compile
		problems = append(problems, o.Compile(doc)...)
	}
	if err := problems.Err(); err != nil {
		return nil, fmt.Errorf("nothing was written, because the configuration would have an error: %w", err)
	}
	for _, p := range problems {
		warnings = append(warnings, "Warning: "+p.Error())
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
	Issuer   *Issuer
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

	Request       string
	AdminRequests []string
}

func newContent(issuer *Issuer, s *Service, r *routes) *content {
	c := &content{Issuer: issuer, Upstream: s.upstream()}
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
			all = append(all, routeText(rt, r.root, s.Strip, rules(rt)))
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
		path := parameterName.ReplaceAllString(prefix.path, "1")
		c.AdminRequests = append(c.AdminRequests, request(strings.TrimSuffix(path, "*")+"any"))
	}
	c.AdminRequests = append(c.AdminRequests, request(r.unknownPath("admin")))
	return c
}

func closedRules(rt route) []string {
	size := "max_body: 1MiB"
	if rt.upload {
		size = "max_body: 100MiB"
	}
	if rt.admin {
		return []string{size, conf.StaffAllow, conf.StaffRequire}
	}
	return []string{size, "allow: *customers"}
}

func openRules(route) []string { return []string{"max_body: 1MiB", "auth: none"} }

func healthRules(route) []string { return []string{"max_body: 1B", "auth: none", "cost: 0"} }

// routeText returns a route as an item of routes. An admin's route is too long for one line.
func routeText(rt route, root, strip string, rules []string) string {
	settings := routeSettings(rt, root, strip, rules)
	if rt.admin {
		return "- " + strings.Join(settings, "\n    ")
	}
	return "- {" + strings.Join(settings, ", ") + "}"
}

func routeSettings(rt route, root, strip string, rules []string) []string {
	settings := []string{"path: " + yamlText(root+rt.path)}
	if rt.method != "" {
		settings = append(settings, "methods: ["+rt.method+"]")
	}
	if rt.upload {
		settings = append(settings, "service: unqueued")
	} else {
		settings = append(settings, "service: api")
	}
	if strip != "" {
		settings = append(settings, "strip: "+yamlText(strip))
	}
	return append(settings, rules...)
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
