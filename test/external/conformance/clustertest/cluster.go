// Package clustertest runs a Kubernetes cluster for tests, without containers' images and without a network.
//
// The API server, etcd, the controller manager and kube-proxy are the real programs. This package adds what a machine
// and a cloud would: a kubelet that runs programs of this machine as pods, DNS, and addresses of load balancers.
//
// # Invariants
//
//  1. [Start] works only in the namespaces that [Isolate] makes. Nothing in them reaches another network, and all
//     their processes end with the test.
//  2. Each pod has its own network namespace and root folder. It finds the API server as in any cluster, with the
//     rights of its service account.
//
// There are three nodes, but only the first has a kube-proxy. Resources, volumes that change and restarts of
// containers do not exist: a container that ends by itself fails the test.
package clustertest

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Patience is how long anything may take that should take seconds.
const Patience = 3 * time.Minute

// Cluster is a running cluster.
type Cluster struct {
	Config *rest.Config // an administrator's
	Client kubernetes.Interface

	t         *testing.T
	dir, logs string
	apiServer *exec.Cmd
	objects   informers.SharedInformerFactory
	tasks     sync.WaitGroup // all end with the test's context
}

// Start starts a cluster that ends with the test, and sets KUBECONFIG. images has the program for the last part of
// an image's name, such as "sluice". The output of all programs and pods is written to the folder logs.
func Start(t *testing.T, images map[string]string, logs string) *Cluster {
	require.True(t, Isolated(), "a cluster changes the network, so it needs namespaces of its own")
	dir, err := os.MkdirTemp("/run", "cluster")
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(logs))
	require.NoError(t, os.MkdirAll(logs, 0o755))
	c := &Cluster{t: t, dir: dir, logs: logs}
	t.Cleanup(c.tasks.Wait)
	c.writeCredentials()

	c.start("etcd", "--data-dir=etcd")
	c.StartAPIServer()
	c.start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0",
		"--root-ca-file=certs/apiserver.crt", "--kube-api-qps=200", "--kube-api-burst=200",
		"--controllers=deployment,replicaset,statefulset,endpointslice,garbagecollector,namespace,serviceaccount,"+
			"root-ca-cert-publisher")

	c.objects = informers.NewSharedInformerFactory(c.Client, 0)
	c.startKubelet(images)
	c.startBalancer()
	c.startDNS()
	c.objects.Start(t.Context().Done())
	t.Cleanup(c.objects.Shutdown)

	// The zeros keep kube-proxy from changing settings that the whole machine has.
	c.start("kube-proxy", "--kubeconfig=kubeconfig", "--proxy-mode=nftables", "--hostname-override="+Nodes[0],
		"--cluster-cidr="+podNetwork, "--oom-score-adj=0", "--conntrack-max-per-core=0",
		"--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
	return c
}

// writeCredentials writes the key that signs tokens of service accounts, and the administrator's token.
func (c *Cluster) writeCredentials() {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(c.t, err)
	token := rand.Text()
	signer := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	for name, text := range map[string]string{
		"accounts.key": string(signer),
		"tokens.csv":   token + ",admin,1,system:masters\n",
		"kubeconfig": fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
users: [{name: admin, user: {token: %s}}]
clusters: [{name: test, cluster: {server: "https://%s:6443", certificate-authority: certs/apiserver.crt}}]
`, token, NodeAddress),
	} {
		require.NoError(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600))
	}
	c.t.Setenv("KUBECONFIG", filepath.Join(c.dir, "kubeconfig"))
}

// StartAPIServer starts the API server, and waits until it is ready.
func (c *Cluster) StartAPIServer() {
	c.apiServer = c.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=certs",
		"--advertise-address="+NodeAddress, "--service-cluster-ip-range="+serviceNetwork,
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
		"--service-account-issuer=https://kubernetes.default.svc", "--token-auth-file=tokens.csv",
		"--authorization-mode=RBAC", "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
		"--kubelet-preferred-address-types=InternalIP")
	c.Await("the API server", func(ctx context.Context) error {
		if c.Client == nil { // the server writes its certificate when it starts
			config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
			if err != nil {
				return err
			}
			config.QPS = -1
			client, err := kubernetes.NewForConfig(config)
			if err != nil {
				return err
			}
			c.Config, c.Client = config, client
		}
		return c.Client.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
	})
}

// KillAPIServer ends the API server without a warning.
func (c *Cluster) KillAPIServer() {
	require.NoError(c.t, c.apiServer.Process.Kill())
}

// start runs a program until the test ends.
func (c *Cluster) start(program string, args ...string) *exec.Cmd {
	log, err := c.openLog(program)
	require.NoError(c.t, err)
	defer log.Close()
	cmd := exec.CommandContext(c.t.Context(), program, args...)
	cmd.Dir = c.dir
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(c.t, cmd.Start())
	c.tasks.Go(func() {
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			c.t.Errorf("%s has ended (%v): see %s", program, err, log.Name())
		}
	})
	return cmd
}

func (c *Cluster) openLog(name string) (*os.File, error) {
	return os.OpenFile(filepath.Join(c.logs, name+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
}

// Try runs a program such as kubectl or helm with an input, and returns its output.
func (c *Cluster) Try(input, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), program, args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Env = append(os.Environ(), "KUBECACHEDIR="+filepath.Join(c.dir, "cache"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// Run is Try for a program without input that must succeed.
func (c *Cluster) Run(program string, args ...string) string {
	c.t.Helper()
	out, err := c.Try("", program, args...)
	require.NoError(c.t, err)
	return out
}

// Apply applies objects in YAML.
func (c *Cluster) Apply(objects string) {
	c.t.Helper()
	objects = "---\n" + objects // or kubectl takes a text that begins with a brace for JSON
	_, err := c.Try(objects, "kubectl", "apply", "--server-side", "--filename=-")
	require.NoError(c.t, err)
}

// Await repeats a step until it succeeds. It fails the test with the last error when that takes too long.
func (c *Cluster) Await(what string, step func(context.Context) error) {
	c.t.Helper()
	require.NoError(c.t, retry(c.t.Context(), step), "waiting for %s; the logs are in %s", what, c.logs)
}

func retry(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for {
		err := step(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// background runs a task that fails the test with its error, unless the test has ended.
func (c *Cluster) background(what string, task func(context.Context) error) {
	ctx := c.t.Context()
	c.tasks.Go(func() {
		if err := task(ctx); err != nil && ctx.Err() == nil {
			c.t.Errorf("%s: %v", what, err)
		}
	})
}
