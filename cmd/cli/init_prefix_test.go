package cli

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/must"
)

// billingDocument returns an OpenAPI document with a root path, and with GET and an upload for each of the paths.
func billingDocument(root, paths string) string {
	text := "openapi: 3.1.0\nservers: [{url: 'http://127.0.0.1:8001" + root + "'}]\npaths:\n"
	for path := range strings.FieldsSeq(paths) {
		text += fmt.Sprintf("  %q: {get: {}, put: {requestBody: {content: {image/png: {}}}}}\n", path)
	}
	return text
}

// withFirstService makes a folder with init's files, and a document in billing.yml.
func withFirstService(t *testing.T, document string) {
	inFolderWith(t, map[string]string{"billing.yml": document})
	if _, _, err := initializeWithToken(t, "--token", "-"); err != nil {
		t.Fatal(err)
	}
}

func replaceIn(t *testing.T, file, old, replacement string) {
	t.Helper()
	text := string(must.Get(os.ReadFile(file)))
	if !strings.Contains(text, old) {
		t.Fatalf("%s lacks %q", file, old)
	}
	must.Do(os.WriteFile(file, []byte(strings.Replace(text, old, replacement, 1)), 0o600))
}

func TestAPrefixIsStrippedUnlessTheServiceHasIt(t *testing.T) {
	for _, c := range []struct{ prefix, root, paths, service, admin, strip, check string }{
		{"/billing", "", "/invoices /admin/refund /health", "billing", "/billing", "/billing", "/health"},
		{"/billing/", "", "/ /billing /billing/{id} /billing/admin/refund /health", "billing", "/billing", "", "/health"},
		{"/billing", "", "/billing/a /billing/health", "billing", "/billing", "", "/billing/health"},
		{"/billing", "", "/billing/a /billings", "billing", "/billing", "/billing", ""},
		{"/billing", "/billing/v1", "/a /health", "billing", "/billing/v1", "", "/billing/v1/health"},
		{"/billing", "/v1", "/a /health", "billing", "/billing/v1", "/billing", "/v1/health"},
		{"/v1.2/Billing", "/v1.2", "/Billing/a", "v1-2-billing", "/v1.2/Billing", "", ""},
		{"/service", "", "/a", "service-service", "/service", "/service", ""},
	} {
		withFirstService(t, billingDocument(c.root, c.paths))
		before := filesOfFolder()
		_, said, err := initializeWithToken(t, "billing.yml", "--prefix", c.prefix)
		if err != nil || strings.Contains(said, "INCLUDE") {
			t.Fatalf("%+v: %v %s", c, err, said)
		}
		file := "api-" + c.service + ".yaml"
		after := filesOfFolder()
		text := after[file]
		delete(after, file)
		variable := "${" + strings.ToUpper(strings.ReplaceAll(c.service, "-", "_")) + "_URL:-http://127.0.0.1:8001}"
		if !maps.Equal(before, after) || !strings.Contains(text, variable) {
			t.Errorf("%+v: another file has changed, or %s lacks %s:\n%s", c, file, variable, text)
		}
		hasCheck := strings.Contains(text, "health: {path: "+c.check+"}")
		if hasCheck != (c.check != "") || !strings.Contains(text, "- path: "+c.admin+"/admin/*") {
			t.Errorf("%+v: the wrong health check or admin route:\n%s", c, text)
		}
		doc, problems := conf.Load("sluice.yaml")
		if doc == nil {
			t.Fatalf("%+v: %v", c, problems)
		}
		for _, rt := range doc.Routes {
			if rt.Service == c.service && (rt.Strip != c.strip || !strings.HasPrefix(rt.Path, c.admin)) {
				t.Errorf("%+v: the route %s strips %q", c, rt.Path, rt.Strip)
			}
		}
	}
}

func TestAFailedInitWithAPrefixChangesNoFile(t *testing.T) {
	const call, routes = "billing.yml --prefix /billing", "routes:\n"
	for _, c := range []struct{ call, old, replacement, want string }{
		{call: "--prefix /billing", want: "needs a SERVICE"},
		{call: call + " --token -", want: "leave out --token"},
		{call: call + " --config other/sluice.yaml", want: "there is no other/api.yaml"},
		{call: "billing.yml --prefix=", want: "takes a path"},
		{call: "billing.yml --prefix /", want: "takes a path"},
		{call: "billing.yml --prefix billing", want: "takes a path"},
		{call: "billing.yml --prefix /a/../b", want: "takes a path"},
		{call: "billing.yml --prefix /${A}", want: "takes a path"},
		{call: "billing.yml --prefix /a/*", want: "takes a path"},
		{call: "billing.yml --prefix /a/Admin", want: "closed to customers"},
		{call, routes, routes + "  - {path: /billing/a, service: api, allow: *customers}\n", "the route /billing/a"},
		{call, "services:\n", "services:\n  billing: {upstreams: ['http://a']}\n", "a service billing already"},
		{call, "SERVICE_URL", "BILLING_URL", "uses the variable BILLING_URL"},
		{call, ":8000", ":8001", "is the service api already"},
		{call, routes, "routes: [\n", "correct the existing files"},
		{call, "auth:\n", "x-auth:\n", "issuer"},
	} {
		withFirstService(t, billingDocument("", "/a"))
		replaceIn(t, "api.yaml", c.old, c.replacement)
		before := filesOfFolder()
		_, _, err := initializeWithToken(t, strings.Fields(c.call)...)
		if err == nil || !strings.Contains(err.Error(), c.want) || !maps.Equal(before, filesOfFolder()) {
			t.Errorf("%+v: got %v, or a file has changed", c, err)
		}
	}
}

func TestASecondInitWithAPrefixNeedsForce(t *testing.T) {
	withFirstService(t, billingDocument("", "/a"))
	for _, c := range []struct {
		flags string
		fails bool
	}{{"--prefix /billing", false}, {"--prefix /billing", true}, {"--prefix /billing --force", false}} {
		_, _, err := initializeWithToken(t, strings.Fields("billing.yml "+c.flags)...)
		if (err != nil) != c.fails {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestTheIncludeThatInitNamesLoadsTheFurtherService(t *testing.T) {
	for _, document := range []string{"billing.yml", "api-docs.yaml"} {
		withFirstService(t, billingDocument("", "/a"))
		must.Do(os.Rename("billing.yml", document))
		replaceIn(t, "sluice.yaml", "[api.yaml, api-*.yaml]", "api.yaml")
		_, said, err := initializeWithToken(t, document, "--prefix", "/billing")
		_, line, _ := strings.Cut(said, "\n  ")
		line, _, _ = strings.Cut(line, "\n")
		replaceIn(t, "sluice.yaml", "include: api.yaml", line)
		if doc, problems := conf.Load("sluice.yaml"); doc == nil || len(doc.Services) != 2 {
			t.Errorf("%s: %v, %v after: %s", document, err, problems, said)
		}
	}
}

func TestInitPrintsAFileThatLacksARuleOfTheFirst(t *testing.T) {
	withFirstService(t, billingDocument("", "/a"))
	const rule = "require: [read], "
	replaceIn(t, "api.yaml", "{path: /*, ", "{path: /*, "+rule)
	replaceIn(t, "api.yaml", "require: [platform:admin]", "require: [read, platform:admin]")
	_, _, err := initializeWithToken(t, "billing.yml", "--prefix", "/billing")
	if err == nil || !strings.Contains(err.Error(), "--config -") || exists("api-billing.yaml") {
		t.Fatalf("got %v", err)
	}
	text, _, err := initializeWithToken(t, "billing.yml", "--prefix", "/billing", "--config", "-")
	text = strings.ReplaceAll(text, "allow: *customers}", rule+"allow: *customers}")
	must.Do(os.WriteFile("api-billing.yaml", []byte(text), 0o600))
	if doc, problems := conf.Load("sluice.yaml"); doc == nil || len(doc.Services) != 2 {
		t.Errorf("%v, %v", err, problems)
	}
}
