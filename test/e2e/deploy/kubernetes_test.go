package deploy

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
	"sluice/test/internal/sidebyside"
)

type probe struct {
	Timeout  int `yaml:"timeoutSeconds"`
	Failures int `yaml:"failureThreshold"`
}

// manifest has the fields of deploy/kubernetes/sluice.yaml that the tests read.
type manifest struct {
	Data map[string]string
	Spec struct {
		Replicas int
		Template struct {
			Spec struct {
				Grace      int `yaml:"terminationGracePeriodSeconds"`
				Containers []struct {
					Ready probe `yaml:"readinessProbe"`
					Alive probe `yaml:"livenessProbe"`
				}
			}
		}
	}
}

func readManifest(t *testing.T) (m manifest) {
	t.Helper()
	f, err := os.Open(filepath.Join(testkit.Root(t), "deploy/kubernetes/sluice.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for d := yaml.NewDecoder(f); err == nil; {
		err = d.Decode(&m) // all objects into one: a field stays if the next object lacks it
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return m
}

// podVariables returns the environment variables that the manifest gives to a pod.
func podVariables(address string) []string {
	return []string{
		"POD_IP=" + address, "SLUICE_ADMIN_TOKEN=" + rand.Text(),
		"SLUICE_GOSSIP_KEY=" + base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())[:32]),
	}
}

// onlyLacksAdminTLS reports whether the one problem is the warning of an admin API in plain HTTP. A deployment that is
// a fixed file cannot bring a certificate.
func onlyLacksAdminTLS(problems conf.Problems) bool {
	return len(problems) == 1 && problems.Err() == nil && strings.Contains(problems[0].Message, "in plain HTTP")
}

// TestKubernetesManifest loads the configuration of the manifest with IPv4 and IPv6 addresses. It compares the
// time-outs of Kubernetes with those of the gateway.
func TestKubernetesManifest(t *testing.T) {
	m := readManifest(t)
	path := filepath.Join(t.TempDir(), "sluice.yaml")
	if err := os.WriteFile(path, []byte(m.Data["sluice.yaml"]), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{"10.0.0.1", "fd00:10:244::5"} {
		for _, variable := range podVariables(address) {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv(name, value)
		}
		doc, problems := conf.Load(path)
		if !onlyLacksAdminTLS(problems) {
			t.Fatalf("%s: %v", address, problems)
		}
		if doc.Cluster.Nodes != m.Spec.Replicas {
			t.Errorf("%d replicas, cluster.nodes %d", m.Spec.Replicas, doc.Cluster.Nodes)
		}
		if logs := doc.Logs.Security.MaxSize + doc.Logs.Payload.MaxSize; logs > 512<<20 {
			t.Errorf("the logs may take %v of a volume of 1 GiB", logs)
		}
		grace := time.Duration(m.Spec.Template.Spec.Grace) * time.Second
		needs := doc.Node.DrainDelay.Std() + doc.Node.DrainTimeout.Std()
		if doc.Node.DrainDelay == 0 || grace < needs+5*time.Second {
			t.Errorf("a pod has %v to stop, but needs up to %v", grace, needs)
		}
	}
	for _, c := range m.Spec.Template.Spec.Containers {
		for _, p := range []probe{c.Ready, c.Alive} { // the defaults are one second, and three
			if p.Timeout < 2 || p.Failures < 3 {
				t.Errorf("one or two slow answers make a pod fail its probe: %+v", p)
			}
		}
	}
}

// ingress forwards requests as ingress-nginx does by default (its template nginx.tmpl). It is also the service behind
// the gateway.
const ingress = `
daemon off; pid nginx.pid; error_log stderr; user root; events {}
http {
  access_log off; ` + sidebyside.NginxTempPaths + `
  server { listen 127.0.0.1:8000; return 200 "client $http_x_forwarded_for"; }
  server {
    listen 80;
    location / {
      proxy_pass http://[fd00:10:244::5]:8080;
      proxy_set_header Host $http_host;
      proxy_set_header X-Real-IP $remote_addr;
      proxy_set_header X-Forwarded-For $remote_addr;
      proxy_set_header X-Forwarded-Host $http_host;
      proxy_set_header X-Forwarded-Port $server_port;
      proxy_set_header X-Forwarded-Proto $scheme;
      proxy_set_header X-Forwarded-Scheme $scheme;
      proxy_set_header X-Scheme $scheme;
    }
  }
}
`

// TestPod runs one gateway of the manifest as a pod of a cluster that uses IPv6 and has an ingress. The gateway is killed
// once and starts again.
func TestPod(t *testing.T) {
	t.Parallel()
	const address = "fd00:10:244::5"
	config := strings.Replace(readManifest(t).Data["sluice.yaml"], "nodes: 3", "nodes: 1", 1)
	network := startPodNetwork(t, ingress, address)
	pod := network.newPod("sluice-0", config, "127.0.0.1 items\n"+address+" sluice-gossip\n")
	for _, end := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		pod.start(address)
		pod.awaitReady()
		for _, client := range []string{"127.0.0.2", "127.0.0.3"} { // each client has its own quota of 600
			answer := network.get(client, "http://127.0.0.1/")
			err := errors.Join(expect.Contains(answer, "X-RateLimit-Remaining: 599"), expect.Contains(answer, "client "+client))
			if err != nil {
				t.Error(err)
			}
		}
		pod.signal(end)
		if code := pod.Wait(testkit.Timeout); end == syscall.SIGTERM && code != 0 {
			t.Errorf("exit code %d", code)
		}
	}
}

// service forwards each connection to one of the pods, and tries no other when that fails.
func service(pods ...*pod) string {
	var endpoints string
	for _, p := range pods {
		endpoints += "server [" + p.address + "]:8080 max_fails=0; "
	}
	return `
daemon off; pid nginx.pid; error_log stderr; user root; events {}
http {
  access_log off; ` + sidebyside.NginxTempPaths + `
  server { listen 127.0.0.1:8000; return 200 "client $http_x_forwarded_for"; }
  upstream pods { ` + endpoints + `}
  server {
    listen unix:service.sock;
    add_header X-Endpoints ` + strconv.Itoa(len(pods)) + ` always;
    location / { proxy_pass http://pods; proxy_next_upstream off; }
  }
}
`
}

// TestRollingUpdate runs the three pods of the manifest. While clients send requests, the ConfigMap changes, and a pod is
// replaced by one with its name and volume, and another address.
func TestRollingUpdate(t *testing.T) {
	t.Parallel()
	config := readManifest(t).Data["sluice.yaml"]
	config = replaceOnce(t, config, ":8080", "${POD_IP}:8080") // all pods are in one network namespace here
	addresses := []string{"fd00:10:244::5", "fd00:10:244::6", "fd00:10:244::7", "fd00:10:244::8"}
	hosts := func(addresses ...string) string {
		return "127.0.0.1 items\n" + strings.Join(addresses, " sluice-gossip\n") + " sluice-gossip\n"
	}
	network := startPodNetwork(t, service(&pod{address: addresses[0]}), addresses...)
	var pods []*pod
	for i, address := range addresses[:3] {
		p := network.newPod(fmt.Sprintf("sluice-%d", i), config, hosts(addresses[:3]...))
		p.start(address)
		pods = append(pods, p)
	}
	together := func() {
		t.Helper()
		for _, p := range pods {
			p.awaitReady()
			p.Eventually(testkit.Timeout, func() error {
				if n := p.metric(`sluice_cluster_members{state="alive"}`); n != "3" {
					return fmt.Errorf("%s sees %s members", p.name, n)
				}
				return nil
			})
		}
	}
	together()
	clients := startPodClients(network)
	clients.use(pods...)

	// A change of the ConfigMap applies without a restart.
	for _, p := range pods {
		p.configure(replaceOnce(t, config, "requests: 600", "requests: 601"))
	}
	for _, p := range pods {
		p.Eventually(testkit.Timeout, func() error {
			return expect.Contains(network.get(p.address, "http://["+p.address+"]:8080/"), "X-RateLimit-Limit: 601")
		})
	}

	// Kubernetes tells the pod to stop, and at the same time begins to take it out of the service.
	last := pods[2]
	stopping := time.Now()
	last.signal(syscall.SIGTERM)
	last.WaitOutput("connections are still accepted", testkit.Timeout)
	clients.await(50)
	clients.use(pods[:2]...)
	inTime := time.Since(stopping) < 4*time.Second // less than node.drain_delay
	if code := last.Wait(testkit.Timeout); code != 0 {
		t.Errorf("exit code %d", code)
	}
	for _, p := range pods {
		p.resolve(hosts(addresses[0], addresses[1], addresses[3]))
	}
	last.start(addresses[3])
	together()
	clients.use(pods...)
	clients.await(50)
	answers, failures := clients.stop()
	t.Logf("%d requests, the pod was taken out in time: %t", answers+len(failures), inTime)
	if inTime && len(failures) > 0 {
		t.Errorf("%d requests failed, the first with %s", len(failures), failures[0])
	}
}

func replaceOnce(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if strings.Count(text, old) != 1 {
		t.Fatalf("%q is not there once in:\n%s", old, text)
	}
	return strings.Replace(text, old, replacement, 1)
}
