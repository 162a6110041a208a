package upgrade

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/opencontainers/image-spec/specs-go/v1"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/container"
)

const containerConfig = `
node: {data_dir: /data, drain_delay: 1s, drain_timeout: 3s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, auth: none}]
`

// instruction returns the list of an instruction of the Dockerfile, such as CMD.
func instruction(t *testing.T, name string) (words []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), "deploy/container/Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`(?m)^` + name + ` (\[.*\])$`).FindSubmatch(text)
	if m == nil || json.Unmarshal(m[1], &words) != nil {
		t.Fatalf("the Dockerfile has no %s", name)
	}
	return words
}

// TestContainer runs the command of the image as process 1 and as the image's user, with only the files of the image,
// which are read-only. An upgrade is refused with advice. After SIGTERM, /readyz reports that the gateway stops before
// it refuses connections.
func TestContainer(t *testing.T) {
	t.Parallel()
	arrived, release := make(chan struct{}), make(chan struct{})
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(arrived)
			<-release
		}
		io.WriteString(w, "whole")
	}))
	defer up.Close()
	root, listen, admin := t.TempDir(), testkit.FreeAddr(t), testkit.FreeAddr(t)
	image := unpackImage(t, container.Pack(t, map[string]string{"sluice.oci.tar": "v1.5.0"})+"/sluice.oci.tar", root)
	program, arguments := image.Entrypoint, image.Cmd
	if diff := cmp.Diff([][]string{instruction(t, "ENTRYPOINT"), instruction(t, "CMD")}, [][]string{program, arguments}); diff != "" {
		t.Errorf("the Dockerfile makes another image (-Dockerfile +image):\n%s", diff)
	}
	config := arguments[len(arguments)-1]
	if err := os.MkdirAll(filepath.Join(root, filepath.Dir(config)), 0o755); err != nil {
		t.Fatal(err)
	}
	testkit.WriteTemplate(t, filepath.Join(root, config), containerConfig, map[string]any{"Listen": listen, "Admin": admin, "Upstream": up.URL})
	if err := os.Chmod(filepath.Join(root, config), 0o644); err != nil { // another user reads it
		t.Fatal(err)
	}
	g := testkit.Start(t, testkit.Command{Path: "unshare", Args: slices.Concat(
		container.Namespaces("--fork", "--pid", "--mount", "--kill-child", "sh", "-ec", container.ReadOnlyRoot, root, container.AsUser(image.User)), program, arguments)})
	g.WaitReady("http://" + admin + "/readyz")
	outside := container.Child(t, g.PID())
	if strings.Contains(g.Output(), "keys of issuers") {
		t.Errorf("the log speaks of issuers that are not configured:\n%s", g.Output())
	}

	dockerfile, err := os.ReadFile(filepath.Join(testkit.Root(t), "deploy/container/Dockerfile"))
	if err != nil || len(image.Env) != 1 || !strings.Contains(string(dockerfile), "\nENV "+image.Env[0]+"\n") {
		t.Fatalf("the Dockerfile has another environment than %q (%v)", image.Env, err)
	}
	if !slices.Contains(filepath.SplitList(strings.TrimPrefix(image.Env[0], "PATH=")), filepath.Dir(program[0])) {
		t.Errorf("docker exec does not find %s with %s", program[0], image.Env[0])
	}
	if out, code := container.Inside(t, outside, "--root", "--pid", program[0], "status", "--ready"); code != 0 {
		t.Errorf("the health check exits with %d: %s", code, out)
	}
	out, code := container.Inside(t, outside, "--root", "--pid", program[0], "reload", "--upgrade", "-c", config) // docker exec
	if code != 1 || !strings.Contains(out, "rolling restart") {
		t.Errorf("exit %d: %s", code, out)
	}
	g.WaitOutput("upgrade failed; this process goes on.*rolling restart", bound.Wait(5*time.Second))

	answer := make(chan string, 1)
	go func() {
		r, err := testkit.NewClient(t, "http://"+listen).Try("GET", "/slow")
		if err != nil {
			answer <- err.Error()
			return
		}
		answer <- string(r.Body)
	}()
	<-arrived
	began := time.Now()                                            // before the signal, with which the drain delay begins
	if err := syscall.Kill(outside, syscall.SIGTERM); err != nil { // docker stop
		t.Fatal(err)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		r, err := testkit.NewClient(t, "http://"+admin).Try("GET", "/readyz")
		if err == nil && r.Status != 503 {
			err = fmt.Errorf("still ready: %+v", r)
		}
		return err
	})
	taken := 0
	for { // a new connection each time, until one is refused
		if _, err := testkit.NewClient(t, "http://"+listen).Try("GET", "/x"); err != nil {
			break
		}
		taken++
	}
	if d := time.Since(began); d < time.Second {
		t.Errorf("connections were refused after %v, before the end of the drain delay", d)
	}
	if taken == 0 {
		bound.TooSlow(t, "no connection was accepted after /readyz reported the stop")
	}
	close(release)
	if got := <-answer; got != "whole" {
		t.Errorf("the active request got %q", got)
	}
	if code := g.Wait(bound.Wait(10 * time.Second)); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// TestUpgradeBelowAnInit is like docker run --init: the container ends with the process that its init has started, so
// an upgrade must be refused.
func TestUpgradeBelowAnInit(t *testing.T) {
	t.Parallel()
	g := testkit.StartGatewayWith(t, testkit.Command{Path: "unshare", Args: slices.Concat(
		container.Namespaces("--fork", "--pid", "--mount-proc", "--kill-child", "tini", "--", testkit.Sluice(t)))},
		strings.Replace(containerConfig, "/data", "data", 1), map[string]any{"Upstream": "http://127.0.0.1:1"})
	init := container.Child(t, g.PID())
	if err := syscall.Kill(init, syscall.SIGHUP); err != nil { // docker kill --signal HUP
		t.Fatal(err)
	}
	g.WaitOutput("upgrade failed; this process goes on.*rolling restart", testkit.Timeout)
	testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(200)
	if err := syscall.Kill(init, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := g.Wait(testkit.Timeout); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// unpackImage unpacks the only layer of an image into a folder, as a container's root. It returns the image's
// settings.
func unpackImage(t *testing.T, image, root string) v1.ImageConfig {
	t.Helper()
	f, err := os.Open(image)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	files := make(map[string][]byte)
	for archive := tar.NewReader(f); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			files[h.Name], err = io.ReadAll(archive)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	read := func(name string, v any) {
		t.Helper()
		if err := json.Unmarshal(files[name], v); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	blob := func(d v1.Descriptor) string { return "blobs/sha256/" + d.Digest.Encoded() }
	var index v1.Index
	var manifest v1.Manifest
	var config v1.Image
	read("index.json", &index)
	read(blob(index.Manifests[0]), &manifest)
	read(blob(manifest.Config), &config)
	unpack := exec.Command("tar", "-xz", "-C", root)
	unpack.Stdin = strings.NewReader(string(files[blob(manifest.Layers[0])]))
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return config.Config
}
