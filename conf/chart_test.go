package conf

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// chartSchema is the schema of the Helm chart's values. Behind chartMark is the schema of its value config, so that Helm
// refuses a wrong configuration before a pod does.
const (
	chartSchema = "../deploy/helm/sluice/values.schema.json"
	chartMark   = `    "Generated": {"$comment": "From here on generated from conf/document.go: go generate ./conf"}`
)

func TestGeneratedChartSchema(t *testing.T) {
	checkGenerated(t, chartSchema, chartMark, chartDefinitions(t))
}

// chartDefinitions returns the definitions for the value config, one a line, and the end of the file.
func chartDefinitions(t *testing.T) string {
	t.Helper()
	// Old versions of Helm know only draft 7, which calls $defs definitions.
	text := strings.ReplaceAll(string(Schema()), "#/$defs/", "#/definitions/")
	var root map[string]any
	if err := json.Unmarshal([]byte(text), &root); err != nil {
		t.Fatal(err)
	}
	splitEnums(root)
	definitions := root["$defs"].(map[string]any)
	delete(definitions["Cluster"].(map[string]any), "required") // the chart adds the secret
	maps.DeleteFunc(root, func(key string, _ any) bool { return strings.HasPrefix(key, "$") })
	definitions["Configuration"] = root
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(definitions)) {
		line, err := json.Marshal(definitions[name])
		if err != nil {
			t.Fatal(err)
		}
		out.WriteString(",\n    \"" + name + "\": " + string(line))
	}
	return out.String() + "\n  }\n}\n"
}

// splitEnums gives the numbers of an enum one of their own. Helm 4.2 takes "503" and 503 for the same item, and then
// refuses the whole schema.
func splitEnums(schema any) {
	switch s := schema.(type) {
	case []any:
		for _, inner := range s {
			splitEnums(inner)
		}
	case object:
		splitEnums(slices.Collect(maps.Values(s)))
		values, _ := s["enum"].([]any)
		isNumber := func(v any) bool { _, is := v.(float64); return is }
		if first := slices.IndexFunc(values, isNumber); first > 0 { // the words come first
			delete(s, "enum")
			s["anyOf"] = []any{object{"enum": values[:first]}, object{"enum": values[first:]}}
		}
	}
}

// TestChartValues checks the files of values in this repository with the schema, as Helm does.
func TestChartValues(t *testing.T) {
	schema, err := jsonschema.NewCompiler().Compile(chartSchema)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"../deploy/helm/sluice/values.yaml", "../deploy/kubernetes/values.yaml", "../deploy/helm/check/everything.yaml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := validateYAML(t, schema, text); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
	for _, wrong := range []string{`replica: 3`, `config: {route: []}`, `service: {type: Loadbalancer}`, `ports: {admin: {port: 80, containerPort: 8080}}`} {
		if err := validateYAML(t, schema, []byte(wrong)); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}

// The Prometheus Operator gives each target the label service, and Prometheus would rename ours to exported_service.
func TestTheServiceMonitorKeepsTheGatewaysLabels(t *testing.T) {
	text, err := os.ReadFile("../deploy/helm/sluice/templates/monitoring.yaml")
	if err != nil {
		t.Fatal(err)
	}
	endpoints := strings.Count(string(text), "\n    - port: ")
	honoring := strings.Count(string(text), "\n      honorLabels: true")
	if endpoints == 0 || honoring != endpoints {
		t.Errorf("%d of %d endpoints have honorLabels", honoring, endpoints)
	}
}
