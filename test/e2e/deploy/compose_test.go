package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/compose-spec/compose-go/v2/schema"
	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/testkit"
)

// hostPort finds host:port at the end of a text in quotes.
var hostPort = regexp.MustCompile(`([a-z][a-z0-9-]*):\d+"`)

// TestComposeFile checks the file with the schema of its specification, the gateways' configuration with the variables
// that they get, and that each host in a configuration is a service.
func TestComposeFile(t *testing.T) {
	dir := filepath.Join(testkit.Root(t), "deploy/compose")
	text, err := os.ReadFile(filepath.Join(dir, "compose.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var file map[string]any
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	if err := schema.Validate(file); err != nil {
		t.Error(err)
	}
	var services struct {
		Services map[string]struct {
			Environment    map[string]string
			Image, Restart string
			Build          any
		}
	}
	if err := yaml.Unmarshal(text, &services); err != nil {
		t.Fatal(err)
	}
	built := map[string]bool{}
	for name, s := range services.Services {
		if s.Build != nil && built[s.Image] {
			t.Errorf("%s builds the image %s once more", name, s.Image)
		}
		built[s.Image] = built[s.Image] || s.Build != nil
		if s.Restart == "" {
			t.Errorf("%s does not return after a reboot", name)
		}
	}
	t.Setenv("HOSTNAME", "gw-1")
	for name := range services.Services["gw-1"].Environment {
		t.Setenv(name, "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=")
	}
	if _, problems := conf.Load(filepath.Join(dir, "config/sluice.yaml")); !onlyLacksAdminTLS(problems) {
		t.Error(problems)
	}
	for _, name := range []string{"compose.yaml", "config/sluice.yaml", "../prometheus/prometheus.yaml"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		hosts := hostPort.FindAllSubmatch(text, -1)
		if len(hosts) == 0 {
			t.Errorf("%s names no host", name)
		}
		for _, host := range hosts {
			if _, ok := services.Services[string(host[1])]; !ok {
				t.Errorf("%s names %s, which is no service", name, host[1])
			}
		}
	}
}
