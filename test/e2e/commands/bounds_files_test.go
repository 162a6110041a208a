package commands

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// TestSmallFilesThatWouldTakeMuchMemoryAreRefused gives files within the limits of bytes to the commands that read them.
// Most of them would take more than the chart's 512 MiB if they were built before they are counted.
func TestSmallFilesThatWouldTakeMuchMemoryAreRefused(t *testing.T) {
	t.Parallel()
	const service = "services: {s: {upstreams: [\"http://127.0.0.1:1\"]}}\n"
	route := func(settings string) string {
		return service + "routes: [{path: /*, service: s, auth: none, " + settings + "}]\n"
	}
	const described = "services: {s: {upstreams: [\"http://127.0.0.1:1\"], openapi: {file: input}}}\n"
	ownRules := route("cost: 0") + "waf: {mode: block, rules: [input]}\n"
	many, hugePattern := strings.Repeat, strings.Repeat("a{1000}", 3000)
	merges := "a: &a {" + numberedLines("k%d: 1, ", 2000) + "}\nb:\n" + many("- <<: *a\n", 20_000)
	check, nginx := []string{"check", "sluice.yaml"}, []string{"config", "import", "nginx", "input", "--force"}
	for _, c := range []struct {
		want, config, input string
		args                []string
	}{
		{"too many values", "include: input", "x-a: [" + many("a,", 4_000_000) + "]", check},
		{"more than 2097152 lines", "include: input", many("\n", 3<<20), check},
		{"too large through its aliases", "x-a: &a " + many("a", 1<<20) + "\nx-b: [" + many("*a,", 100) + "]", "", check},
		{"more than 64 MiB with its variables", route(`set_headers: {X-A: "` + many("${file:input}", 999) + `"}`),
			many("a", 4<<20), check},
		{"values with this list", route(`tenants: "${file:input}"`), many("a,", 3<<20), check},
		{"longer than 1000000 networks", `waf: {ip: {deny: "${file:input}"}}`,
			many("2001:db8::1-2001:db8:ffff:ffff:ffff:ffff:ffff:fffe\n", 100_000), check},
		{"too large", route(`request: {path: {match: "` + hugePattern + `", to: /}}`), "", check},
		{"too large", `logs: {redact: {patterns: {a: "` + hugePattern + `"}}}`, "", check},
		{"too large", route(`allow: "request.path.matches('` + hugePattern + `')"`), "", check},
		{"256 placeholders", route(`request: {headers: {set: {X-A: "` + many("{uri}", 300) + `"}}}`), "", check},
		{"objects and lists", described, `{"a":[` + many(many(`{"":`, 150)+"1"+many("}", 150)+",", 20_000) + "1]}", check},
		{"values for YAML", described, "a:\n" + many(many("- ", 150)+"a\n", 50_000), check},
		{"with its merges", described, merges, check},
		{"too large", ownRules, `SecRule ARGS "@rx ` + hugePattern + `" "id:1,phase:2,deny"`, check},
		{"20000 directives", ownRules, numberedLines("SecMarker m%d\n", 20_001), check},
		{"directives", "", many("a;", 4<<20), nginx},
		{"more than 1000000 values", "", "services: [" + many("a,", 4<<20) + "]",
			[]string{"config", "import", "kong", "input", "--force"}},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"sluice.yaml": c.config, "input": c.input} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.CommandContext(t.Context(), testkit.Sluice(t), c.args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("%.60s: %v, %.400s; want %q", c.config, err, out, c.want)
		}
	}
}

func numberedLines(format string, count int) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}
