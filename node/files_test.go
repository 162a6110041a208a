package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/node/kube/apiserver"
)

// fileEdit replaces old files of a node with new ones: see [writeGeneration].
type fileEdit struct {
	covers                string // the settings, by their types in the schema
	listenerTLS, settings string
	files                 string

	probe   func(*editedNode) (observe func() string)
	want    string // is observed after the reload, and not before the edit
	upgrade string // the reload says that this section needs one
}

func fetches(path string) func(*editedNode) func() string {
	return func(n *editedNode) func() string { return func() string { return n.get(path) } }
}

func callsAsRedisClient(n *editedNode) func() string {
	client := clientWith(must.Get(n.app.certs.Redis(*n.app.startConfig.Redis.TLS, "localhost")))
	return func() string { return describeResponse(client, n.neighbour.URL) }
}

// Package receivers checks each kind of receiver.
func callsAsWebhook(n *editedNode) func() string {
	client := callout.NewClient(callout.Options{TLS: callout.TLS(*n.app.startConfig.Alerts.Webhooks[0].TLS)})
	return func() string { return describeResponse(client, n.neighbour.URL) }
}

func callsAsKubernetesClient(n *editedNode) func() string {
	client := must.Get(apiserver.New(n.app.startConfig.Kubernetes))
	return func() (credential string) {
		err := client.Do(context.Background(), apiserver.Request{Method: http.MethodGet, Path: "/"}, &credential)
		return fmt.Sprint(credential, err)
	}
}

func fileEdits() []fileEdit {
	const (
		pair       = "cert.pem key.pem"
		kubernetes = "kubernetes: {pods: {a: b}, namespace: a, url: 'https://NEIGHBOUR', token_file: word.svg, "
		service    = "routes: [{path: /*, service: s, auth: none}]\nservices: {s: {upstreams: ['https://NEIGHBOUR'], "
	)
	get := fetches("/new")
	edits := []fileEdit{
		{covers: "Document.include", settings: "include: part.yaml", files: "part.yaml", probe: fetches("/part"), want: "200 new"},
		{covers: "Document.include", settings: "include: 'p*.yaml'", files: "part.yaml", probe: fetches("/part"), want: "200 new"},
		{covers: "Document.trusted_ca", settings: "trusted_ca: ca.pem", files: "ca.pem", upgrade: "trusted_ca"},
		{covers: "Kubernetes.ca", settings: kubernetes + "ca: ca.pem}", files: "ca.pem", upgrade: "kubernetes"},
		{covers: "Kubernetes.token_file", settings: kubernetes + "ca: NEW/ca.pem}",
			files: "word.svg", probe: callsAsKubernetesClient, want: "Bearer new"},
		{covers: "Certificate.cert Certificate.key", files: pair, probe: get, want: "new-leaf:"},
		{covers: "ClientTLS.ca", listenerTLS: "client: {ca: ca.pem}", files: "ca.pem", probe: get, want: "status 200"},
		{covers: "ClientTLS.crl", listenerTLS: "client: {ca: NEW/ca.pem, crl: crl.pem}",
			files: "crl.pem", probe: get, want: "status 200"},
		// Package acme observes its client, in TestAnEditOfTheCAFileApplies.
		{covers: "ACME.ca", files: "ca.pem",
			listenerTLS: "acme: {email: a@gateway.test, domains: [gateway.test], url: 'https://NEIGHBOUR', ca: ca.pem}"},
		{covers: "Document.error_pages", settings: "routes: []\nerror_pages: {404: word.svg}",
			files: "word.svg", probe: get, want: "404 new"},
		{covers: "Respond.file", settings: "routes: [{path: /*, auth: none, respond: {file: word.svg}}]",
			files: "word.svg", probe: get, want: "200 new"},
		{covers: "Maintenance.page",
			settings: "routes: [{path: /*, auth: none, maintenance: {retry_after: 1s, page: word.svg}}]",
			files:    "word.svg", probe: get, want: "503 new"},
		{covers: "SelfServicePage.logo", listenerTLS: "client: {ca: NEW/ca.pem, tenant: common_name}",
			settings: "self_service: {require: [], page: {name: a, logo: word.svg}}\n" +
				"auth: {logins: {a: {issuer: 'https://NEIGHBOUR', client_id: a, routes: [self-service]}}}",
			files: "word.svg", probe: fetches("/self-service/logo"), want: "200 new"},
		{covers: "OpenAPI.file", settings: service + "tls: {ca: NEW/ca.pem}, openapi: {file: api.json, validate: enforce}}}",
			files: "api.json", probe: get, want: "status 200"},
		{covers: "Geo.database", settings: "waf: {mode: off, geo: {database: geo.mmdb, deny: [DE]}}",
			files: "geo.mmdb", probe: get, want: "status 403"},
		{covers: "Geo.asn", settings: "waf: {mode: off, geo: {database: NEW/geo.mmdb, asn: geo.mmdb, deny_asn: [64496]}}",
			files: "geo.mmdb", probe: get, want: "status 403"},
	}
	for _, c := range [][2]string{{"own.conf", "own.conf"}, {"phrases.conf", "word.svg"}, {"clients.conf", "networks"}} {
		edits = append(edits, fileEdit{covers: "WAF.rules", settings: "waf: {mode: block, rules: [" + c[0] + "]}",
			files: c[1], probe: get, want: "status 403"})
	}
	for _, c := range []fileEdit{
		{covers: "UpstreamTLS", settings: service + "tls: {%s}}}", probe: get},
		{covers: "RedisTLS", probe: callsAsRedisClient,
			settings: "redis: {addresses: ['NEIGHBOUR'], tls: {%s}}\nlimits: {key: Zk3vQ9xT1mLw8RbN5cYh2JdU7sPa4GeV}"},
		{covers: "ReceiverTLS", settings: "alerts: {webhooks: [{url: 'https://NEIGHBOUR', tls: {%s}}]}", probe: callsAsWebhook},
	} {
		edits = append(edits, fileEdit{
			covers: c.covers + ".ca", settings: fmt.Sprintf(c.settings, "ca: ca.pem"),
			files: "ca.pem", probe: c.probe, want: "status 200",
		}, fileEdit{
			covers:   c.covers + ".cert " + c.covers + ".key",
			settings: fmt.Sprintf(c.settings, "ca: NEW/ca.pem, cert: cert.pem, key: key.pem"),
			files:    pair, probe: c.probe, want: `"new-leaf"`,
		})
	}
	return edits
}

// addTaggedAsFile adds the settings below a type that have the tag of files.
func addTaggedAsFile(t reflect.Type, settings map[string]bool, seen map[reflect.Type]bool) {
	if seen[t] {
		return
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		addTaggedAsFile(t.Elem(), settings, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Tag.Get("file") != "" {
				settings[t.Name()+"."+f.Tag.Get("yaml")] = true
			}
			addTaggedAsFile(f.Type, settings, seen)
		}
	}
}

type schemaSection struct {
	Properties map[string]struct{ Description string }
	AnyOf      []schemaSection
	Defs       map[string]schemaSection `json:"$defs"`
}

var describesAFile = regexp.MustCompile(`^(\w+ ){0,2}[Ff]iles?( with| for| that|:)`)

// addDescribedAsFile finds a setting even if its author has forgotten the tag.
func (s schemaSection) addDescribedAsFile(name string, settings map[string]bool) {
	for key, p := range s.Properties {
		if describesAFile.MatchString(p.Description) {
			settings[name+"."+key] = true
		}
	}
	for _, form := range s.AnyOf {
		form.addDescribedAsFile(name, settings)
	}
	for name, section := range s.Defs {
		section.addDescribedAsFile(name, settings)
	}
}

func TestEverySettingThatNamesAFileHasAnEdit(t *testing.T) {
	settings, covered := map[string]bool{}, map[string]bool{}
	addTaggedAsFile(reflect.TypeFor[conf.Document](), settings, map[reflect.Type]bool{})
	var schema schemaSection
	must.Do(json.Unmarshal(conf.Schema(), &schema))
	schema.addDescribedAsFile("Document", settings)
	for _, e := range fileEdits() {
		for setting := range strings.FieldsSeq(e.covers) {
			covered[setting] = true
			if !settings[setting] {
				t.Errorf("%s is not found as a setting that names a file", setting)
			}
		}
	}
	for setting := range settings {
		if !covered[setting] {
			t.Errorf("%s names a file: add an edit of it to fileEdits", setting)
		}
	}
}

func TestAReloadAppliesTheEditOfEachFile(t *testing.T) {
	long.Test(t)
	for _, e := range fileEdits() {
		t.Run(e.covers, func(t *testing.T) {
			n := startEditedNode(t, e.listenerTLS, e.settings)
			observe := func() string { return "" }
			if e.probe != nil {
				observe = e.probe(n)
				if got := observe(); strings.Contains(got, e.want) {
					t.Fatalf("before the edit: %s", got)
				}
			}
			n.hasNothingToDo(t)
			for name := range strings.FieldsSeq(e.files) {
				n.write(name, string(must.Get(os.ReadFile(filepath.Join(n.newDir, name)))))
			}
			result, ok := n.app.reloader.Reload(t.Context())
			if !ok || !result.Changed || len(result.Applied.Changes) == 0 || strings.Join(result.NeedsUpgrade, " ") != e.upgrade {
				t.Fatalf("the reload says %+v; want a change, and an upgrade for %q", result, e.upgrade)
			}
			if got := observe(); !strings.Contains(got, e.want) {
				t.Errorf("after the reload: %.200s; want %s", got, e.want)
			}
			n.hasNothingToDo(t)
		})
	}
}

func (n *editedNode) hasNothingToDo(t *testing.T) {
	t.Helper()
	if result, ok := n.app.reloader.Reload(t.Context()); !ok || result.Changed || result.Applied != nil {
		t.Errorf("a reload without an edit says %+v", result)
	}
}

func TestBrokenRulesFailTheReloadAndTheOldOnesStay(t *testing.T) {
	long.Test(t)
	n := startEditedNode(t, "", "waf: {mode: block, rules: [own.conf]}")
	valid := must.Get(os.ReadFile(filepath.Join(n.dir, "own.conf")))
	for _, broken := range []string{`SecRule ARGS "@rx a`, `SecRule ARGS "@pmf missing" "id:1,deny"`} {
		n.write("own.conf", broken)
		for range 2 {
			if result, ok := n.app.reloader.Reload(t.Context()); ok || !strings.Contains(result.Problems.Err().Error(), "own.conf:1") {
				t.Errorf("with %s, the reload says %+v", broken, result)
			}
		}
		if _, problems := n.app.gateway.Compile(n.app.reloader.InForce()); problems.Err() != nil {
			t.Errorf("the configuration in force does not compile again: %v", problems)
		}
		if got := n.get("/old"); !strings.Contains(got, "status 403") {
			t.Errorf("the old rule does not apply: %s", got)
		}
	}
	n.write("own.conf", string(valid))
	n.hasNothingToDo(t)
}

func TestAReloadWarnsOfAFileThatIsNotInUse(t *testing.T) {
	long.Test(t)
	n := startEditedNode(t, "", `waf: {mode: off, geo: {database: geo.mmdb, deny: [DE]}}
routes: [{path: /*, service: s, auth: none}]
services: {s: {upstreams: ['https://NEIGHBOUR'], openapi: {file: api.json}}}
alerts: {webhooks: [{url: 'https://NEIGHBOUR', tls: {ca: ca.pem}}]}`)
	for name, setting := range map[string]string{
		"cert.pem": "listeners[0].tls.certificates[0].cert", "geo.mmdb": "waf.geo.database",
		"api.json": "services.s.openapi.file", "ca.pem": "alerts.webhooks[0].tls.ca",
	} {
		n.write(name, "broken")
		isIt := func(p conf.Problem) bool { return p.Path == setting && strings.Contains(p.Message, name) }
		for range 2 {
			result, ok := n.app.reloader.Reload(t.Context())
			if !ok || !slices.ContainsFunc(result.Problems, isIt) {
				t.Errorf("with a broken %s, the reload says %+v", name, result)
			}
		}
	}
}

func TestAReloadWarnsOfLinesThatAreNoAddress(t *testing.T) {
	long.Test(t)
	n := startEditedNode(t, "", "waf: {mode: block, rules: [clients.conf]}")
	n.write("networks", "# bots\n::1, 10.1.0.0/16,\r\n10.0.0.2 # bot\n")
	result, ok := n.app.reloader.Reload(t.Context())
	isIt := func(p conf.Problem) bool { return p.Advisory && strings.Contains(p.Message, "networks:3:") }
	if !ok || !slices.ContainsFunc(result.Problems, isIt) {
		t.Errorf("the reload says %+v", result)
	}
}
