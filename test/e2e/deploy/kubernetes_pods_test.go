package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/container"
	"sluice/test/internal/expect"
)

// podNetwork is a network namespace for pods, with nginx as their ingress and as the service items.
type podNetwork struct {
	t     *testing.T
	nginx *testkit.Process
	dir   string
	env   []string // of all pods
}

// startPodNetwork starts nginx with a configuration, in a namespace that has the addresses.
func startPodNetwork(t *testing.T, config string, addresses ...string) *podNetwork {
	t.Helper()
	n := &podNetwork{t: t, dir: t.TempDir(), env: podVariables("")}
	n.configure(config)
	up := "ip link set lo up\n"
	for _, a := range addresses {
		up += "ip address add " + a + "/128 dev lo nodad\n"
	}
	n.nginx = testkit.Start(t, testkit.Command{Path: "unshare", Dir: n.dir, Args: container.Namespaces("--net", "sh", "-ec", up+"exec nginx -p . -c nginx.conf")})
	n.nginx.Eventually(testkit.Timeout, func() error { return expect.Contains(n.get("127.0.0.1", "http://127.0.0.1:8000"), "200 OK") })
	return n
}

func (n *podNetwork) configure(config string) {
	n.t.Helper()
	if err := os.WriteFile(n.dir+"/nginx.conf", []byte(config), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// get requests a URL from an address in the network. It returns header and body.
func (n *podNetwork) get(from, url string) string {
	n.t.Helper()
	out, _ := container.Inside(n.t, n.nginx.PID(), "--net", "curl", "-sgi", "--interface", from, url)
	return out
}

// pod is what Kubernetes keeps of a pod when it replaces its process: the name, the volume and the ConfigMap.
type pod struct {
	*testkit.Process
	network *podNetwork
	name    string
	address string
	root    string
}

// newPod prepares the files of a pod: those of the image, the ConfigMap, and a volume. Names in the cluster are in hosts.
func (n *podNetwork) newPod(name, config, hosts string) *pod {
	n.t.Helper()
	p := &pod{network: n, name: name, root: n.t.TempDir()}
	err := errors.Join(os.MkdirAll(p.root+"/etc/sluice", 0o755), os.MkdirAll(p.root+"/data/lost+found", 0o755))
	if err != nil {
		n.t.Fatal(err)
	}
	p.configure(config)
	p.resolve(hosts)
	testkit.CopyProgram(n.t, testkit.Sluice(n.t), p.root+"/sluice")
	return p
}

func (p *pod) resolve(hosts string) {
	p.network.t.Helper()
	if err := os.WriteFile(p.root+"/etc/hosts", []byte(hosts), 0o644); err != nil { // as kubelet does
		p.network.t.Fatal(err)
	}
}

// configure changes the ConfigMap as kubelet does: the files are in a new folder, to which the link ..data leads then.
func (p *pod) configure(config string) {
	t, folder := p.network.t, p.root+"/etc/sluice/"
	t.Helper()
	old, _ := filepath.EvalSymlinks(folder + "..data") // missing at first
	version, err := os.MkdirTemp(folder, "..2026_")
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(
		os.Chmod(version, 0o755), // as kubelet does
		os.WriteFile(filepath.Join(version, "sluice.yaml"), []byte(config), 0o644), // as kubelet does
		os.Symlink(filepath.Base(version), folder+"..data_tmp"),
		os.Rename(folder+"..data_tmp", folder+"..data"),
	)
	if old == "" {
		err = errors.Join(err, os.Symlink("..data/sluice.yaml", folder+"sluice.yaml"))
	} else {
		err = errors.Join(err, os.RemoveAll(old))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// start runs the pod's container at an address: with a user without a name and a home, on a read-only root, and with a
// volume that has fsGroup.
func (p *pod) start(address string) {
	t := p.network.t
	t.Helper()
	script := `hostname "$HOSTNAME"; `
	if os.Geteuid() == 0 {
		script += `(cd "$0"; chown -R :65532 data; chmod -R g+rwX data; chmod g+s data)`
	}
	p.address = address
	p.Process = testkit.Start(t, testkit.Command{
		Path: "nsenter", Env: append(p.network.env[:len(p.network.env):len(p.network.env)], "HOSTNAME="+p.name, "POD_IP="+address),
		Args: container.Into(p.network.nginx.PID(), "--net", "unshare", "--mount", "--pid", "--uts", "--fork", "--kill-child", "sh", "-ec", script+container.ReadOnlyRoot,
			p.root, container.AsUser("65532:65532"), "/sluice", "serve", "--config", "/etc/sluice/sluice.yaml"),
	})
}

// awaitReady waits for the readiness probe.
func (p *pod) awaitReady() {
	p.network.t.Helper()
	p.Eventually(testkit.Timeout, func() error {
		return expect.Contains(p.network.get(p.address, "http://["+p.address+"]:9090/readyz"), `"ready":true`)
	})
}

// signal sends a signal to the container's first process.
func (p *pod) signal(s syscall.Signal) {
	p.network.t.Helper()
	if err := syscall.Kill(container.Child(p.network.t, p.PID()), s); err != nil {
		p.network.t.Fatal(err)
	}
}

// metric returns the line of a metric.
func (p *pod) metric(name string) string {
	p.network.t.Helper()
	text := p.network.get(p.address, "http://["+p.address+"]:9090/metrics")
	_, after, _ := strings.Cut(text, "\n"+name)
	value, _, _ := strings.Cut(after, "\n")
	return strings.TrimSpace(value)
}

// podClients send requests to the service, each on a new connection and as another client.
type podClients struct {
	network *podNetwork
	client  *http.Client
	cancel  context.CancelFunc
	ended   sync.WaitGroup
	answers atomic.Int64 // with status 200

	mu       sync.Mutex
	failures []string // guarded by mu
}

func startPodClients(n *podNetwork) *podClients {
	ctx, cancel := context.WithCancel(n.t.Context())
	c := &podClients{network: n, cancel: cancel, client: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", n.dir+"/service.sock")
		},
	}}}
	for i := range 3 {
		c.ended.Go(func() {
			for k := 0; ctx.Err() == nil; k++ {
				if _, err := c.send(ctx, fmt.Sprintf("198.18.%d.%d", i, k%250)); err != nil && ctx.Err() == nil {
					c.mu.Lock()
					c.failures = append(c.failures, err.Error())
					c.mu.Unlock()
				}
				time.Sleep(5 * time.Millisecond) // leave the processors to others
			}
		})
	}
	n.t.Cleanup(func() { c.stop() })
	return c
}

// send sends a request and returns the header of the answer, which must have the status 200.
func (c *podClients) send(ctx context.Context, from string) (http.Header, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://service/", nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("X-Forwarded-For", from)
	answer, err := c.client.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if body, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s %w", answer.Status, body, err)
	}
	c.answers.Add(1)
	return answer.Header, nil
}

// use makes these pods the endpoints of the service.
func (c *podClients) use(pods ...*pod) {
	t := c.network.t
	t.Helper()
	c.network.configure(service(pods...))
	c.network.nginx.Signal(syscall.SIGHUP)
	c.network.nginx.Eventually(testkit.Timeout, func() error {
		h, err := c.send(t.Context(), "198.18.9.9")
		if n := h.Get("X-Endpoints"); err == nil && n != fmt.Sprint(len(pods)) {
			err = fmt.Errorf("the service has %s endpoints", n)
		}
		return err
	})
}

// await waits for further answers.
func (c *podClients) await(further int64) {
	c.network.t.Helper()
	until := c.answers.Load() + further
	testkit.Await(c.network.t, "further answers", func() bool { return c.answers.Load() >= until })
}

// stop ends the clients. It returns the number of good answers, and the failures.
func (c *podClients) stop() (answers int, failures []string) {
	c.cancel()
	c.ended.Wait()
	return int(c.answers.Load()), c.failures
}
