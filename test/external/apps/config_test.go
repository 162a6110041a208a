package apps

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

type mapping = map[string]any

// file is one of the two configurations that users begin with.
type file int

const (
	initFile file = iota
	productionFile
)

// edit is a change that an application needs. The manual lists each.
type edit struct {
	file    file
	setting string // a path for [set]; "routes" and "waf.exclude" get a further item
	value   string // YAML
	reason  string
}

func (a *application) editsOf(f file) []edit {
	return slices.DeleteFunc(slices.Clone(a.edits), func(e edit) bool { return e.file != f })
}

func (e edit) apply(t *testing.T, config mapping) {
	value := parse[any](t, e.value)
	switch e.setting {
	case "routes": // adds a route, which otherwise is like the first
		routes := config["routes"].([]any)
		route := maps.Clone(routes[0].(mapping))
		maps.Copy(route, value.(mapping))
		value = append(routes, route)
	case "waf.exclude": // adds an exclusion
		value.(mapping)["reason"] = e.reason
		earlier, _ := config["waf"].(mapping)["exclude"].([]any)
		value = append(earlier, value)
	}
	set(config, e.setting, value)
}

// set changes the setting at a path with dots. Of a list on that path, it takes the first item. nil deletes.
func set(config mapping, path string, value any) {
	name, rest, nested := strings.Cut(path, ".")
	switch {
	case nested:
		if config[name] == nil {
			config[name] = mapping{}
		}
		section := config[name]
		if list, ok := section.([]any); ok {
			section = list[0]
		}
		set(section.(mapping), rest, value)
	case value == nil:
		delete(config, name)
	default:
		config[name] = value
	}
}

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return value
}

// fromInit returns the file that sluice init writes for the running application.
func fromInit(t *testing.T, a *application) mapping {
	args := []string{"init", "--config", "-"}
	if a.document != "" {
		args = append(args, serviceURL+a.document)
	}
	stdout, stderr, code := cli.Run(t, args...)
	if code != 0 {
		t.Fatalf("sluice init exits with %d: %s", code, stderr)
	}
	return parse[mapping](t, stdout)
}

// infrastructure lists the settings of the production example that need its other machines or its certificates. All
// others stay, so a protection that the example gains applies here, too.
var infrastructure = []string{
	"node", "admin", "cluster", "store", "redis", "limits.key", "auth.issuers",
	"listeners.tls", "listeners.trusted_proxies", "listeners.proxy_protocol", "routes.service_for",
}

// fromProduction returns the production example for one node. The example's first route, with its service, leads to the
// whole application.
func fromProduction(t *testing.T, a *application) mapping {
	config := testkit.ProductionSettings(t)
	maps.DeleteFunc(config, func(name string, _ any) bool { return name == "tests" || strings.HasPrefix(name, "x-") })
	for _, path := range infrastructure {
		set(config, path, nil)
	}
	route := config["routes"].([]any)[0].(mapping)
	service := config["services"].(mapping)[route["service"].(string)].(mapping)
	config["routes"] = []any{route}
	config["services"] = mapping{"app": service}
	route["path"] = "/*"
	route["service"] = "app"
	service["upstreams"] = []string{serviceURL}
	set(config, "listeners.address", strings.TrimPrefix(gatewayURL, "http://"))
	set(config, "cors.origins", []string{gatewayURL})
	set(service, "health.path", a.health)
	if a.document == "" {
		delete(service, "openapi")
	}
	return config
}
