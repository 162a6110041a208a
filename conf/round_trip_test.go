package conf

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
)

// roundTrip checks that the printed form of a file has the same meaning, if its secrets are put back. It reports whether
// the file itself loads.
func roundTrip(t *testing.T, name string, text []byte) bool {
	t.Helper()
	d, _ := Parse("sluice.yaml", text, func(variable string) (string, bool) {
		if value, ok := goodEnv(variable); ok || strings.Contains(string(text), variable+":-") {
			return value, ok
		}
		return sampleVariable(variable), true
	})
	if d == nil {
		return false
	}
	printed := must.Get(marshal(encoder{doc: d, printed: true}.tree()))
	again, problems := Parse("sluice.yaml", printed, nil)
	if again == nil {
		t.Errorf("%s: the printed form is rejected: %v", name, problems.Err())
	} else if again.digest() != d.digest() {
		t.Errorf("%s: the printed form means something else", name)
	}
	return true
}

func sampleVariable(name string) string {
	switch {
	case name == "PWD":
		return "/srv"
	case strings.HasSuffix(name, "_IP"):
		return "10.0.0." + strconv.Itoa(int(name[2])) // GW1_IP differs from GW2_IP
	case strings.HasSuffix(name, "_PORT"):
		return strconv.Itoa(8000 + len(name))
	case strings.HasSuffix(name, "_TIMEOUT"):
		return "1s"
	case regexp.MustCompile(`SECRET|TOKEN|KEY|PASSWORD`).MatchString(name):
		return "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0MTI="
	case regexp.MustCompile(`URL|WEBHOOK|ISSUER|ORIGIN`).MatchString(name):
		return "https://a.example"
	}
	return "a.example"
}

// Without -short, it also leaves out each setting once, so that its default is printed beside the other settings.
func TestPrintedExamplesLoadAgain(t *testing.T) {
	examples := append(must.Get(filepath.Glob("../examples/*/sluice.yaml")), "../examples/production/api.yaml")
	for _, file := range append(goodFiles(t), examples...) {
		text := bytes.Replace(must.Get(os.ReadFile(file)), []byte("\ninclude: [api.yaml, api-*.yaml]"), []byte("\n"), 1)
		var tree yaml.Node
		if !roundTrip(t, file, text) || yaml.Unmarshal(text, &tree) != nil {
			t.Errorf("%s does not load", file)
		}
		if testing.Short() {
			continue
		}
		Walk(&tree, func(n *yaml.Node) {
			members := n.Content
			for i := 0; n.Kind == yaml.MappingNode && i < len(members); i += 2 {
				n.Content = slices.Concat(members[:i], members[i+2:])
				roundTrip(t, file+" without "+members[i].Value, must.Get(marshal(&tree)))
			}
			n.Content = members
		})
	}
}

func TestPrintedExamplesOfTheGuidesLoadAgain(t *testing.T) {
	blocks := regexp.MustCompile("(?s)```yaml[^\n]*\n(.*?)```")
	const services = "services: {items: {upstreams: [http://items]}, app: {upstreams: [http://app]}}\n"
	loaded := 0
	for _, page := range must.Get(filepath.Glob("../docs/*/*.md")) {
		for _, block := range blocks.FindAllStringSubmatch(string(must.Get(os.ReadFile(page))), -1) {
			if roundTrip(t, page, []byte(block[1])) || roundTrip(t, page, []byte(services+block[1])) {
				loaded++
			}
		}
	}
	if loaded < 50 {
		t.Errorf("only %d examples load", loaded)
	}
}

func TestPrintedRoutesWithoutAServiceLoadAgain(t *testing.T) {
	for _, response := range []string{"respond: {status: 404}", "redirect: /b", "maintenance: 30m"} {
		route := "routes: [{path: /a, " + response
		d := parseText(t, route+"}]")
		parseText(t, string(must.Get(Effective(d))))
		parseText(t, string(must.Get(Public(d))))
		for _, s := range widerSettings {
			for _, setting := range []string{s.value, s.optOut} {
				text := route + ", " + setting + "}]"
				roundTrip(t, text, []byte(text))
			}
		}
	}
}
