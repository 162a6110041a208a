// Package conformance tests the chart and the gateway in a Kubernetes cluster: with the official suite of the Gateway
// API, and with faults under load.
//
// It is a module of its own, because nothing else needs the libraries of Kubernetes.
// make long SUITE=conformance runs it.
package conformance

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"sluice/test/external/conformance/clustertest"
)

var (
	chart  = flag.String("chart", "../../../deploy/helm/sluice", "the chart to install")
	values = flag.String("set", "", "further values for the chart, such as replicas=1")
	logs   = flag.String("logs", "../../../out/conformance", "the folder for the output of all programs and pods")
)

func TestMain(m *testing.M) {
	if clustertest.Isolated() {
		os.Exit(m.Run())
	}
	variables, err := prepare()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if err := clustertest.Isolate(variables...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// prepare finds the programs, and gets what may need the network: the suite's echo server and the API's definitions.
func prepare() (variables []string, err error) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		return nil, err
	}
	if os.Geteuid() != 0 {
		return nil, errors.New("these tests need root")
	}
	binary := cmp.Or(os.Getenv("SLUICE_TEST_BINARY"), filepath.Join(root, "bin/dev/sluice"))
	path := filepath.Join(root, "bin/env/kubernetes/bin") + ":" + os.Getenv("PATH")
	if err := os.Setenv("PATH", path); err != nil {
		return nil, err
	}
	for _, need := range []struct {
		command  string
		programs []string
	}{
		{"make tested", []string{binary}},
		{".ci/run prepare", []string{"ip", "nft"}},
		{"make env-kubernetes", []string{"etcd", "helm", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-proxy"}},
	} {
		for _, program := range need.programs {
			if _, err := exec.LookPath(program); err != nil {
				return nil, fmt.Errorf("these tests need %s: run %s", program, need.command)
			}
		}
	}
	variables = []string{"SLUICE_TEST_BINARY=" + binary}
	for name, args := range map[string][]string{
		"ECHO_BASIC":  {"tool", "-n", "echo-basic"},
		"GATEWAY_API": {"list", "-m", "-f", "{{.Dir}}", "sigs.k8s.io/gateway-api"},
	} {
		cmd := exec.Command("go", args...)
		cmd.Env, cmd.Stderr = append(os.Environ(), "CGO_ENABLED=0"), os.Stderr // a pod has no libraries
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", cmd, err)
		}
		variables = append(variables, name+"="+strings.TrimSpace(string(out)))
	}
	return variables, nil
}

// install starts a cluster with the Gateway API's definitions of a channel, and installs the chart with these values.
func install(t *testing.T, channel string, set ...string) *clustertest.Cluster {
	images := map[string]string{"sluice": os.Getenv("SLUICE_TEST_BINARY"), "echo-basic": os.Getenv("ECHO_BASIC")}
	c := clustertest.Start(t, images, filepath.Join(*logs, t.Name()))
	definitions, _ := filepath.Glob(filepath.Join(os.Getenv("GATEWAY_API"), "config/crd", channel, "gateway.*.yaml"))
	c.Run("kubectl", "create", "--validate=false", "--filename="+strings.Join(definitions, ","))
	c.Apply(`{apiVersion: v1, kind: Namespace,
  metadata: {name: sluice, labels: {pod-security.kubernetes.io/enforce: restricted}}}`)
	c.Run("helm", "install", "sluice", *chart, "--namespace=sluice", "--set=gatewayAPI.enabled=true",
		"--set="+strings.Join(set, ","), "--set="+*values)
	awaitRollout(c)
	return c
}

// awaitRollout waits until all of the gateway's pods are new and ready.
func awaitRollout(c *clustertest.Cluster) {
	c.Await("the gateway's pods", func(ctx context.Context) error {
		set, err := c.Client.AppsV1().StatefulSets("sluice").Get(ctx, "sluice", metav1.GetOptions{})
		if err != nil {
			return err
		}
		s, all := set.Status, *set.Spec.Replicas
		if s.ObservedGeneration < set.Generation || s.UpdatedReplicas < all || s.ReadyReplicas < all {
			return fmt.Errorf("of %d pods, %d are new and %d are ready", all, s.UpdatedReplicas, s.ReadyReplicas)
		}
		return nil
	})
}
