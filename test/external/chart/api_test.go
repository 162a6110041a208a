package chart

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// folder is a reader's folder after the Auth0 guide, with the values.yaml of the Kubernetes guide.
type folder struct {
	t       *testing.T
	dir     string
	install string // the guide's command
}

func newFolder(t *testing.T) *folder {
	blocks := gateways.GuideBlocks(t, "kubernetes.md", "Use the api.yaml of sluice init")
	f := &folder{t: t, dir: t.TempDir(), install: strings.TrimSpace(blocks[1])}
	must.Do(os.Symlink(filepath.Join(testkit.Root(t), "deploy"), filepath.Join(f.dir, "deploy")))
	f.mustRun("sluice init " + testkit.StartFastAPI(t).URL + " --audience dev --issuer " + issuers.Start(t).URL())
	f.add("sluice.yaml", gateways.GuideBlocks(t, "fastapi-auth0.md", "6. Turn on the firewall")[0])
	f.add("values.yaml", strings.Replace(blocks[0], "YOUR-DOMAIN", "live", 1))
	return f
}

func (f *folder) read(name string) string {
	return string(must.Get(os.ReadFile(filepath.Join(f.dir, name))))
}

func (f *folder) add(name, text string) {
	file := must.Get(os.OpenFile(filepath.Join(f.dir, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600))
	must.Get(file.WriteString(text))
	must.Do(file.Close())
}

// run runs commands of the shell. Their Helm knows no cluster, and prints what it would install.
func (f *folder) run(script string) (string, error) {
	const functions = `sluice() { "$SLUICE" "$@"; }; helm() { "$HELM" "$@" --dry-run=client; }; `
	cmd := exec.CommandContext(f.t.Context(), "sh", "-ec", functions+script)
	cmd.Dir = f.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + f.dir, "SLUICE=" + testkit.Sluice(f.t),
		"HELM=" + filepath.Join(testkit.Environment(f.t, "kubernetes"), "bin/helm"),
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (f *folder) mustRun(script string) string {
	f.t.Helper()
	out, err := f.run(script)
	if err != nil {
		f.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// configMaps returns the files of each ConfigMap in Helm's output.
func configMaps(out string) map[string]map[string]string {
	_, objects, _ := strings.Cut(out, "\nHOOKS:\n")
	objects, _, _ = strings.Cut(strings.Replace(objects, "MANIFEST:\n", "", 1), "\nNOTES:\n")
	found := map[string]map[string]string{}
	decoder := yaml.NewDecoder(strings.NewReader(objects))
	for {
		var object struct {
			Kind     string
			Metadata struct{ Name string }
			Data     map[string]string
		}
		err := decoder.Decode(&object)
		if err == io.EOF {
			return found
		}
		must.Do(err)
		if object.Kind == "ConfigMap" {
			found[object.Metadata.Name] = object.Data
		}
	}
}

func sections(text string) (all map[string]any) {
	must.Do(yaml.Unmarshal([]byte(text), &all))
	return all
}

func TestThePodsGetEverySettingOfTheGuides(t *testing.T) {
	t.Parallel()
	f := newFolder(t)
	f.add("sluice.yaml", "cors: {origins: [https://app.acme.example]}\n")
	for _, block := range gateways.GuideBlocks(t, "kubernetes.md", "Redis and PostgreSQL")[1:3] {
		name, _, _ := strings.Cut(strings.TrimPrefix(block, "# "), "\n")
		f.add(name, block)
	}
	rendered := configMaps(f.mustRun(f.install + " --set check.enabled=true"))
	files := rendered["sluice"]
	if !reflect.DeepEqual(rendered["sluice-check"], files) {
		t.Errorf("the check gets other files than the pods: %v", rendered)
	}
	if files["api.yaml"] != f.read("api.yaml") {
		t.Errorf("the pods get this api.yaml:\n%s", files["api.yaml"])
	}
	got, given := sections(files["sluice.yaml"]), sections(f.read("sluice.yaml"))
	for _, name := range []string{"waf", "cors", "headers", "redis", "store"} {
		if got[name] == nil || !reflect.DeepEqual(got[name], given[name]) {
			t.Errorf("the pods get %s: %v, want %v", name, got[name], given[name])
		}
	}
	expect.Parts(t, files["sluice.yaml"], "access:\n    file: /data/access.log\n    max_size: 256MiB\n")

	must.Do(os.Mkdir(filepath.Join(f.dir, "pod"), 0o700))
	for name, text := range files {
		f.add("pod/"+name, text)
	}
	out := f.mustRun("POD_IP=127.0.0.1 sluice check --without-secrets pod/sluice.yaml")
	expect.Parts(t, out, " tests in 2 files")
}

func TestThePodsGetTheFilesOfFurtherServices(t *testing.T) {
	t.Parallel()
	f := newFolder(t)
	install := f.install
	for _, name := range []string{"billing", "old-orders"} {
		f.mustRun("sluice init " + testkit.StartFastAPI(t).URL + " --prefix /" + name)
		install += " --set-file apis." + name + "=api-" + name + ".yaml"
	}
	for _, variable := range []string{"BILLING_URL", "OLD_ORDERS_URL"} {
		if out, err := f.run(install); err == nil || !strings.Contains(out, "Set "+variable+" in extraEnv") {
			t.Errorf("without %s, Helm ends with %v, and prints\n%s", variable, err, out)
		}
		f.add("values.yaml", "  - {name: "+variable+", value: \"http://other:8000\"}\n")
	}
	must.Do(os.Mkdir(filepath.Join(f.dir, "pod"), 0o700))
	for name, text := range configMaps(f.mustRun(install))["sluice"] {
		f.add("pod/"+name, text)
	}
	out := f.mustRun("POD_IP=127.0.0.1 sluice check --without-secrets pod/sluice.yaml")
	expect.Parts(t, out, "3 services", " tests in 4 files")
}

func TestASettingInAPIThatNeedsARestartReplacesThePods(t *testing.T) {
	t.Parallel()
	f := newFolder(t)
	hash := func() string { return regexp.MustCompile(`sluice/at-start: \S+`).FindString(f.mustRun(f.install)) }
	first := hash()
	f.add("api.yaml", "cors: {origins: [https://app.acme.example]}\n")
	reloaded := hash()
	f.add("api.yaml", "redis: {addresses: [redis:6379]}\n")
	if restarted := hash(); reloaded != first || restarted == first {
		t.Errorf("the pods have %q, with cors %q, and with redis %q; only the last should differ", first, reloaded, restarted)
	}
}

func TestTheChartRejectsTheValuesOfDevelopment(t *testing.T) {
	t.Parallel()
	f := newFolder(t)
	const both = "--set-file config=sluice.yaml,api=api.yaml "
	for _, c := range []struct{ edit, flags, want string }{
		{"", both + "--set existingConfigMap=own", "api has no effect"},
		{"d", both, "Set ISSUER, AUDIENCE, SERVICE_URL in extraEnv"},
		{"/ISSUER/d", both + "--set 'envFrom[0].secretRef.name=other'", "Set ISSUER in extraEnv"},
		{"s/live/YOUR-DOMAIN/", both, "Set ISSUER in extraEnv"},
		{"s|https://api.acme.example||", both, "Set AUDIENCE in extraEnv"},
		{"/SERVICE_URL/d", both, "Set SERVICE_URL in extraEnv"},
	} {
		out, err := f.run("sed '" + c.edit + "' values.yaml >edited.yaml; " +
			"helm install sluice deploy/helm/sluice --values edited.yaml " + c.flags)
		if err == nil || !strings.Contains(out, c.want) {
			t.Errorf("%+v: Helm ends with %v, and prints\n%s", c, err, out)
		}
	}
	f.mustRun(`sed -i '/ISSUER/s/value: "[^"]*"/valueFrom: {secretKeyRef: {name: own, key: url}}/' values.yaml`)
	f.mustRun(f.install)
}

// It is only a warning, because the chart of 0.10.0 took these values, and a post-renderer can add the file.
func TestTheChartWarnsOfAMissingAPIFile(t *testing.T) {
	t.Parallel()
	f := newFolder(t)
	const warning = "the pods cannot start without that file"
	expect.Parts(t, f.mustRun("helm install sluice deploy/helm/sluice --set-file config=sluice.yaml"),
		warning, "--set-file api=api.yaml", "ISSUER, AUDIENCE and SERVICE_URL in extraEnv")
	if out := f.mustRun(f.install); strings.Contains(out, warning) {
		t.Errorf("with both files, Helm prints\n%s", out)
	}
}

// The chart of 0.10.0 took all of these values, so it may at most warn of them.
func TestTheValuesOfAnEarlierReleaseKeepWorking(t *testing.T) {
	t.Parallel()
	f := newFolder(t)
	f.add("mounted.yaml", `
extraVolumes: [{name: api, configMap: {name: api}}]
extraVolumeMounts: [{name: api, mountPath: /etc/sluice/api.yaml, subPath: api.yaml}]`)
	for flags, warns := range map[string]bool{
		"--set config.include=api.yaml --values mounted.yaml":               false,
		"--set config.include=api.yaml,existingConfigMap=own":               false,
		"--set config.include=/data/api.yaml":                               false,
		"--set-file config=api.yaml":                                        true,
		"--set-file config=api.yaml --values values.yaml":                   false,
		"--set-file config=api.yaml --set 'envFrom[0].secretRef.name=vars'": false,
	} {
		out := f.mustRun("helm install sluice deploy/helm/sluice " + flags)
		if got := strings.Contains(out, "accept the tokens of development"); got != warns {
			t.Errorf("with %s, the notes warn of development's tokens: %t, want %t", flags, got, warns)
		}
	}
}
