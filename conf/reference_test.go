package conf

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
)

// checkGenerated compares the part of a file behind mark with want. With -update it writes the file.
func checkGenerated(t *testing.T, file, mark, want string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	byHand, _, ok := strings.Cut(string(text), mark)
	if !ok {
		t.Fatalf("%s has lost the line %q", file, mark)
	}
	checkFile(t, file, string(text), byHand+mark+want)
}

// checkFile compares the text of a file with want. With -update it writes the file.
func checkFile(t *testing.T, file, text, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(want, text); diff != "" {
		t.Errorf("%s is out of date; run go generate ./conf (-want +got):\n%s", file, diff)
	}
}

// Examples of the manual are parts of a file. Each must load, once it has the services and the route that it names, an
// issuer, and values for its variables. None may teach a route that loses a protection.
func TestManualExamplesLoad(t *testing.T) {
	pages, _ := filepath.Glob("../docs/*/*.md") // the pattern is valid
	pages = append(pages, "../README.md")
	for _, pattern := range []string{"../docs/*.md", "../examples/*/README.md"} {
		pages = append(pages, must.Get(filepath.Glob(pattern))...)
	}
	loaded := 0
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range regexp.MustCompile("(?sm)^```yaml\n(.*?)^```").FindAllSubmatch(text, -1) {
			example := completeExample(string(e[1]))
			if example == "" {
				continue
			}
			if strings.HasSuffix(page, "guides/kubernetes.md") { // the chart adds this section
				example += `cluster: {secret: "${SLUICE_GOSSIP_KEY}"}` + "\n"
			}
			d, ps := Parse("example.yaml", []byte(example), exampleEnv)
			if d == nil {
				t.Errorf("%s: %v", page, ps.Err())
			}
			for _, p := range ps {
				inExample := p.Line <= strings.Count(string(e[1]), "\n")
				if isLoss(p) && inExample {
					t.Errorf("%s: %v\n%s", page, p, e[1])
				}
			}
			loaded++
		}
	}
	if loaded < 50 {
		t.Errorf("only %d examples were found", loaded)
	}
}

func TestExampleFilesLoseNoProtection(t *testing.T) {
	files := must.Get(filepath.Glob("../examples/*/sluice.yaml"))
	if len(files) < 8 {
		t.Errorf("only %d examples were found", len(files))
	}
	for _, file := range files {
		d, _, problems, _ := LoadWithoutSecrets(file)
		if d == nil {
			t.Fatalf("%s: %v", file, problems.Err())
		}
		for _, p := range problems {
			hidesRoutes := p.Absent && strings.HasPrefix(p.Path, "routes")
			if isLoss(p) || hidesRoutes {
				t.Error(p)
			}
		}
	}
}

// exampleEnv has a fitting value for every variable of the manual that has no default.
func exampleEnv(name string) (string, bool) {
	switch {
	case name == "ORIGINS" || name == "PROXIES" || name == "SERVICE_URL":
		return "", false
	case strings.HasSuffix(name, "_IP"):
		return "10.0.0.7", true
	case name == "DATABASE_URL":
		return "postgres://sluice@db/sluice", true
	case strings.HasSuffix(name, "_WEBHOOK"):
		return goodEnv("ALERT_WEBHOOK")
	}
	if value, ok := goodEnv(name); ok {
		return value, true
	}
	return goodEnv("SLUICE_GOSSIP_KEY")
}

// completeExample adds the sections that an example takes for granted. It returns "" for other YAML than a configuration.
func completeExample(text string) string {
	text = strings.Replace(text, "include: api.yaml\n", "\n", 1) // that file is an example of its own
	has := func(key string) bool { return strings.Contains("\n"+text, "\n"+key+":") }
	if has("apiVersion") || strings.HasPrefix(text, "# policies.yaml") ||
		!slices.ContainsFunc(fieldsOf(reflect.TypeFor[Document]()), func(f field) bool { return has(f.key) }) {
		return ""
	}
	if m := regexp.MustCompile(`route: (/[^,}]*)`).FindStringSubmatch(text); m != nil && !has("routes") {
		text += "routes: [{path: " + m[1] + ", service: items}]\n"
	}
	if !has("services") {
		names := map[string]bool{}
		for _, m := range regexp.MustCompile(`service: +([\w-]+)`).FindAllStringSubmatch(text, -1) {
			names[m[1]] = true
		}
		text += "services:\n  other: {upstreams: [\"http://127.0.0.1:1\"]}\n"
		for name := range names {
			text += "  " + name + ": {upstreams: [\"http://127.0.0.1:1\"]}\n"
		}
	}
	if !has("auth") {
		text += "auth: {issuers: [{issuer: \"https://issuer.example/\", audience: api}]}\n"
	}
	return text
}

// presetOf returns the default of f as a file would have it.
func presetOf(f field) string { return strings.Trim(string(must.Get(yaml.Marshal(f.preset))), "\"\n") }

// derived are the defaults that are not constants: deriveDefaults or the component that uses the setting fills
// them in.
var derived = map[string]bool{
	"Node.name": true, "Listener.trusted_proxies": true, "Burst.size": true, "Service.host": true,
	"ServiceTimeouts.header": true, "UpstreamTLS.ca": true, "UpstreamTLS.server_name": true, "RedisTLS.ca": true, "RedisTLS.server_name": true, "Route.name": true, "Route.timeout": true,
	"Route.token_from": true,
	"CORS.headers":     true, "Limits.anonymous": true,
}

// The description of a setting and its default must agree.
func TestSentencesAgreeWithDefaults(t *testing.T) {
	seen := map[string]bool{}
	var walk func(typ reflect.Type)
	walk = func(typ reflect.Type) {
		for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice || typ.Kind() == reflect.Map {
			typ = typ.Elem()
		}
		if !isSection(typ) {
			return
		}
		for _, f := range fieldsOf(typ) {
			name := f.owner + "." + f.key
			if seen[name] {
				continue
			}
			seen[name] = true
			description, _ := f.comment()
			tagged := f.preset != nil
			_, said, inDoc := strings.Cut(description, "Default: ")
			if !strings.HasSuffix(description, ".") && !strings.HasSuffix(description, "…") && !inDoc {
				t.Errorf("%s has no sentence in a comment of the files document*.go: %q", name, description)
			}
			switch {
			case tagged && composite(f.typ):
				// These are described in words; TestEmptyDocumentIsUsable checks them.
			case tagged && !inDoc:
				t.Errorf("%s: the sentence does not name the default %s", name, presetOf(f))
			case tagged:
				value := presetOf(f)
				if rest, ok := strings.CutPrefix(said, value); !ok || rest != "" && rest != "." && !strings.HasPrefix(rest, "; ") {
					t.Errorf("%s: the sentence says %q, the tag %q", name, said, value)
				}
			case inDoc && !derived[name]:
				t.Errorf("%s: the sentence names the default %q, which no code sets", name, said)
			}
			if f.need && tagged {
				t.Errorf("%s is required and has a default", name)
			}
			walk(f.typ)
		}
	}
	walk(reflect.TypeFor[Document]())
	for name := range derived {
		if !seen[name] {
			t.Errorf("there is no setting %s", name)
		}
	}
}
